package load

import (
	"maps"
	"math/rand/v2"

	"coordd/resp"
)

// The pool of the workload, in the order of its sorted set: by weight, then by name.
var poolMembers = []struct {
	name   string
	weight int
}{{"small", 1}, {"tiny", 1}, {"medium", 3}, {"large", 5}}

const poolRound = 10 // picks: the sum of the weights

// smoothRound is one round of smooth weighted round robin: at each pick everybody
// rises by the own weight, and the highest, the first of equals, falls by the sum
// of all.
func smoothRound() []string {
	round := make([]string, poolRound)
	standing := make([]int, len(poolMembers))
	for i := range round {
		best := 0
		for m := range standing {
			standing[m] += poolMembers[m].weight
			if standing[m] > standing[best] {
				best = m
			}
		}
		standing[best] -= poolRound
		round[i] = poolMembers[best].name
	}
	return round
}

// Pools are picked from in turns. Everybody is level again after a round, so
// the whole state of a pool is the number of picks so far, -1 when there is no
// pool; and every window of a round has each member exactly by its weight
// (promise P7).
func Pools() Kind {
	round := smoothRound()
	return linearizable("pool", "PICKINFO", -1, func(state any, args []string, out outcome) (bool, any) {
		n := state.(int)
		switch args[0] {
		case "ZADD": // the same by everybody: whoever is first makes the pool
			if n < 0 {
				return out.is(resp.Int(int64(len(poolMembers)))), 0
			}
			return out.is(resp.Int(0)), n
		case "PICK":
			if n < 0 {
				return out.is(resp.Null), n
			}
			return out.is(resp.Bulk(round[n%poolRound])), n + 1
		case "PICKINFO":
			return out.unknown || maps.Equal(pickCounts(out.reply), picksAfter(n, round)), n
		}
		panic(args[0])
	}, func(r *rand.Rand, key, _, _ string) []string {
		switch n := r.IntN(20); {
		case n < 1:
			return []string{"ZADD", key, "5", "large", "3", "medium", "1", "small", "1", "tiny"}
		case n < 4:
			return []string{"PICKINFO", key}
		case n < 10:
			return []string{"PICK", key, "RR"}
		}
		return []string{"PICK", key}
	})
}

// picksAfter is how often each was picked in the first n picks of a pool.
func picksAfter(n int, round []string) map[string]int64 {
	counts := map[string]int64{}
	if n < 0 {
		return counts
	}
	for _, m := range poolMembers {
		counts[m.name] = int64(n / poolRound * m.weight)
	}
	for _, name := range round[:n%poolRound] {
		counts[name]++
	}
	return counts
}

// pickCounts reads the picks of each member in the reply to PICKINFO.
func pickCounts(reply resp.Reply) map[string]int64 {
	counts := map[string]int64{}
	for i := 0; i+1 < len(reply.Elems); i += 2 {
		of := reply.Elems[i+1].Elems
		for f := 0; f+1 < len(of); f += 2 {
			if of[f].Str == "picks" {
				counts[reply.Elems[i].Str] = of[f+1].Int
			}
		}
	}
	return counts
}
