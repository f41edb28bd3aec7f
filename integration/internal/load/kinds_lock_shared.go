package load

import (
	"fmt"
	"math/rand/v2"
	"sort"
	"strconv"
	"strings"

	"coordd/resp"
)

// heldTogether is the state of a lock that several may hold. Of the tokens whose
// grants were lost only that they are larger than some number is known: they stand as
// that number, negative.
type heldTogether struct {
	mode    string // "", SHARED or PERMITS
	holders string // owner, token; ...
	max     int64  // the largest token surely granted so far
}

func (l heldTogether) each() map[string]int64 {
	holders := map[string]int64{}
	for _, h := range strings.FieldsFunc(l.holders, func(r rune) bool { return r == ';' }) {
		owner, token, _ := strings.Cut(h, ",")
		holders[owner], _ = strconv.ParseInt(token, 10, 64)
	}
	return holders
}

func (l heldTogether) with(holders map[string]int64) heldTogether {
	var all []string
	for owner, token := range holders {
		all = append(all, fmt.Sprint(owner, ",", token))
	}
	sort.Strings(all)
	l.holders = strings.Join(all, ";")
	return l
}

// SharedLocks are held by one, by readers, or by permit, and waited for. A
// request that could be granted beside others may yet be refused, since others may
// have come before.
func SharedLocks() Kind {
	return linearizable("shared lock", "EXISTS", heldTogether{}, func(state any, args []string, out outcome) (bool, any) {
		l := state.(heldTogether)
		holders := l.each()
		switch args[0] {
		case "EXISTS":
			return out.is(resp.Int(int64(min(len(holders), 1)))), l
		case "UNLOCK":
			token, holds := holders[args[2]]
			if !holds {
				return out.is(resp.Int(0)), l
			}
			delete(holders, args[2])
			l.max = max(l.max, -token) // a lost token was at least this
			return out.is(resp.Int(1)), l.with(holders)
		case "LOCK":
			return stepShared(l, holders, args, out)
		}
		panic(args[0])
	}, func(r *rand.Rand, key, owner, _ string) []string {
		args := []string{"LOCK", key, owner, "3600000"}
		switch n := r.IntN(20); {
		case n < 2:
		case n < 6:
			args = append(args, "SHARED")
		case n < 10:
			args = append(args, "PERMITS", "2")
		case n < 18:
			return []string{"UNLOCK", key, owner}
		default:
			return []string{"EXISTS", key}
		}
		if r.IntN(2) == 0 {
			args = append(args, "WAIT", lockWait)
		}
		return args
	})
}

func stepShared(l heldTogether, holders map[string]int64, args []string, out outcome) (bool, any) {
	owner, mode := args[2], ""
	if len(args) > 4 && args[4] != "WAIT" {
		mode = args[4]
	}
	token, holds := holders[owner]
	others := len(holders)
	if holds {
		others--
	}
	renews := holds && mode == l.mode
	fits := renews || others == 0 || mode == l.mode && (mode == "SHARED" || mode == "PERMITS" && others < 2)
	granted := !holds || !renews && l.mode != ""
	switch {
	case !out.unknown && out.reply.Kind == resp.NullKind:
		return others > 0 && !renews, l
	case !fits:
		return out.unknown, l
	case out.unknown && granted:
		token = -l.max - 1
	case out.unknown:
	case out.reply.Kind != resp.IntKind:
		return false, l
	case granted && out.reply.Int <= l.max, !granted && token > 0 && out.reply.Int != token, !granted && out.reply.Int <= -token-1:
		return false, l
	default:
		token = out.reply.Int
	}
	l.mode, l.max, holders[owner] = mode, max(l.max, token), token
	return true, l.with(holders)
}
