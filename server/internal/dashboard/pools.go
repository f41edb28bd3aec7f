package dashboard

import (
	"cmp"
	"math"
	"slices"

	"coordd/internal/resputil"
	"coordd/resp"
)

// pools pages through the pools, with the number of members in each state.
func (cfg Config) pools(r request) (any, error) {
	include := cfg.dnsPools(r.db)
	if r.FormValue("all") != "" {
		include = []string{"INCLUDE", ""}
	}
	found, cursor, err := r.collectKeys(func(cursor, match, count string) (resp.Reply, error) {
		return r.do(slices.Concat([]string{"POOLSCAN", cursor, "MATCH", match, "COUNT", count, "FULL"}, include)...)
	})
	if err != nil {
		return nil, err
	}
	p := page{[]any{}, cursor}
	for _, pool := range found {
		key, item := resputil.Field(pool, "name").Str, toObject(pool)
		if cfg.DNS != nil && r.db == 0 {
			if name, queries := cfg.DNS.Usage(key); name != "" {
				item["dns"] = map[string]any{"name": display(name), "queries": queries}
			}
		}
		item["states"] = listedStates(pool)
		p.Items = append(p.Items, item)
	}
	return p, nil
}

// dnsPools returns the option with which POOLSCAN includes the pools that DNS serves.
func (cfg Config) dnsPools(db int) []string {
	if db != 0 || cfg.PoolPrefix == "" {
		return nil
	}
	return []string{"INCLUDE", cfg.PoolPrefix}
}

// listedStates takes a pool of POOLSCAN FULL.
func listedStates(pool resp.Reply) map[string]int64 {
	states := map[string]int64{}
	for state, always := range map[string]bool{"up": true, "down": true, "drained": true, "failed": false, "expired": false} {
		if n := resputil.Field(pool, state).Int; always || n > 0 {
			states[state] = n
		}
	}
	return states
}

// poolMembers pages through a pool by name, first the absent members and then the others that get no traffic.
// A member's target is its share of the eligible weight, and actual its share of the picks, if there are any.
func poolMembers(r request) (any, error) {
	pool, err := r.key()
	if err != nil {
		return nil, err
	}
	from, to, err := r.window()
	if err != nil {
		return nil, err
	}
	info, err := r.do("PICKINFO", pool, "FULL")
	if err != nil {
		return nil, err
	}
	members := slices.SortedFunc(slices.Chunk(info.Elems, 2), func(a, b []resp.Reply) int {
		return cmp.Or(cmp.Compare(rank(a[1]), rank(b[1])), cmp.Compare(a[0].Str, b[0].Str))
	})
	var weights, picks float64
	for _, m := range members {
		weights += eligibleWeight(m[1])
		picks += float64(resputil.Field(m[1], "picks").Int)
	}
	p := page{[]any{}, offsetCursor(to, len(members))}
	for _, m := range members[min(from, len(members)):min(to, len(members))] {
		item := toObject(m[1])
		item["name"] = display(m[0].Str)
		for _, reason := range []string{"reason", "health-reason"} {
			item[reason] = escape(resputil.Field(m[1], reason).Str) // the server has cut it
		}
		item["target"] = fraction(eligibleWeight(m[1]), weights)
		if picks > 0 {
			item["actual"] = fraction(float64(resputil.Field(m[1], "picks").Int), picks)
		}
		p.Items = append(p.Items, item)
	}
	return p, nil
}

func rank(member resp.Reply) int {
	const absentTTL = -2
	switch weight := eligibleWeight(member); {
	case resputil.Field(member, "ttl").Int == absentTTL:
		return 0
	case weight == 0, math.IsInf(weight, 1):
		return 1
	}
	return 2
}

func eligibleWeight(member resp.Reply) float64 {
	if resputil.Field(member, "state").Str != "up" {
		return 0
	}
	return resputil.Field(member, "weight").Float
}

// fraction avoids NaN, which JSON cannot hold.
func fraction(part, total float64) float64 {
	if total == 0 || math.IsInf(total, 0) {
		return 0
	}
	return part / total
}
