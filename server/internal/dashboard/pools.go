package dashboard

import (
	"cmp"
	"math"
	"slices"

	"coordd/internal/resputil"
	"coordd/resp"
)

// Below feature version 7, a page of pools reads about maxHealthMembers members to count their states. Each
// pool adds poolCost for its command.
const (
	maxHealthMembers = 20_000
	poolCost         = 100
)

// pools pages through the pools, with the number of members in each state. An older cluster needs PICKINFO
// for that, so it is left out if that is refused, or the page has too many members.
func (cfg Config) pools(r request) (any, error) {
	include := cfg.dnsPools(r.db)
	if r.FormValue("all") != "" {
		include = []string{"INCLUDE", ""}
	}
	found, cursor, err := r.collect(func(cursor, match, count string) (resp.Reply, error) {
		scan := []string{"POOLSCAN", cursor, "MATCH", match, "COUNT", count}
		reply, err := r.do(slices.Concat(scan, include, []string{"FULL"})...)
		if err != nil && lacksOption(reply) {
			return r.doWithOption(scan, include...)
		}
		return reply, err
	})
	if err != nil {
		return nil, err
	}
	p, budget := page{[]any{}, cursor}, int64(maxHealthMembers)
	for _, pool := range found {
		key, item := resputil.Field(pool, "name").Str, toObject(pool)
		if cfg.DNS != nil && r.db == 0 {
			if name, queries := cfg.DNS.Usage(key); name != "" {
				item["dns"] = map[string]any{"name": display(name), "queries": queries}
			}
		}
		if _, counted := item["up"]; counted {
			item["states"] = listedStates(pool)
		} else if cost := resputil.Field(pool, "members").Int + poolCost; cost <= budget {
			budget -= cost
			if info, err := r.do("PICKINFO", key); err == nil {
				item["states"] = countStates(info)
			}
		}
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

func countStates(info resp.Reply) map[string]int {
	states := map[string]int{"up": 0, "down": 0, "drained": 0}
	for member := range slices.Chunk(info.Elems, 2) {
		states[resputil.Field(member[1], "state").Str]++
	}
	return states
}

// poolMembers pages through a pool by name, the absent members first. A member's target is its share of the
// eligible weight, and actual its share of the picks, if there are any.
func poolMembers(r request) (any, error) {
	pool, err := r.key()
	if err != nil {
		return nil, err
	}
	from, to, err := r.window()
	if err != nil {
		return nil, err
	}
	info, err := r.doWithOption([]string{"PICKINFO", pool}, "FULL")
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
	if resputil.Field(member, "ttl").Int == absentTTL {
		return 0
	}
	return 1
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
