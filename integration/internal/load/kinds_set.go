package load

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"coordd/resp"
)

// setUniverse is how many members a set may have: few, so that clients meet.
const setUniverse = 5

// Sets have few members that come and go. The state is the members in order, each
// followed by a comma.
func Sets() Kind {
	return linearizable("set", "SISMEMBER SCARD SMEMBERS", "", func(state any, args []string, out outcome) (bool, any) {
		members := strings.FieldsFunc(state.(string), func(r rune) bool { return r == ',' })
		switch args[0] {
		case "SCARD":
			return out.is(resp.Int(int64(len(members)))), state
		case "SMEMBERS":
			return out.unknown || slices.Equal(membersOf(out.reply), members), state
		}
		at, in := slices.BinarySearch(members, args[2])
		switch args[0] {
		case "SISMEMBER":
			return out.is(truth(in)), state
		case "SADD":
			if !in {
				members = slices.Insert(members, at, args[2])
			}
			in = !in
		case "SREM":
			if in {
				members = slices.Delete(members, at, at+1)
			}
		}
		state = ""
		if len(members) > 0 {
			state = strings.Join(members, ",") + ","
		}
		return out.is(truth(in)), state
	}, func(r *rand.Rand, key, _, _ string) []string {
		member := fmt.Sprint("m", r.IntN(setUniverse))
		switch n := r.IntN(10); {
		case n < 3:
			return []string{"SADD", key, member}
		case n < 6:
			return []string{"SREM", key, member}
		case n < 8:
			return []string{"SISMEMBER", key, member}
		case n < 9:
			return []string{"SCARD", key}
		}
		return []string{"SMEMBERS", key}
	})
}

// membersOf reads the reply to SMEMBERS, in order.
func membersOf(reply resp.Reply) []string {
	var members []string
	for _, e := range reply.Elems {
		members = append(members, e.Str)
	}
	slices.Sort(members)
	return members
}

func truth(b bool) resp.Reply {
	if b {
		return resp.Int(1)
	}
	return resp.Int(0)
}
