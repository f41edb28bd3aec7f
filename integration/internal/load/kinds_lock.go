package load

import (
	"math/rand/v2"

	"coordd/resp"
)

// heldLock is a lock's state. token 0 with an owner means that the grant's
// reply was lost: the token is known only to be larger than max.
type heldLock struct {
	owner string
	token int64
	max   int64 // the largest token surely granted so far
}

// lockWait is for how long clients wait for a lock, in ms. Somebody else always
// holds a lock for which one has waited in vain.
const lockWait = "100"

// Locks are taken for much longer than a run lasts, so that only UNLOCK frees
// them; leases are where time does.
func Locks() Kind {
	return linearizable("lock", "EXISTS", heldLock{}, func(state any, args []string, out outcome) (bool, any) {
		l := state.(heldLock)
		switch args[0] {
		case "EXISTS":
			return out.is(resp.Int(int64(min(len(l.owner), 1)))), l
		case "UNLOCK":
			if l.owner != args[2] {
				return out.is(resp.Int(0)), l
			}
			if l.token == 0 {
				l.max++ // whatever the lost token was, it was at least this
			}
			return out.is(resp.Int(1)), heldLock{max: l.max}
		case "LOCK":
			return stepLock(l, args[2], out)
		}
		panic(args[0])
	}, func(r *rand.Rand, key, owner, _ string) []string {
		switch n := r.IntN(10); {
		case n < 3:
			return []string{"LOCK", key, owner, "3600000"}
		case n < 5:
			return []string{"LOCK", key, owner, "3600000", "WAIT", lockWait}
		case n < 9:
			return []string{"UNLOCK", key, owner}
		}
		return []string{"EXISTS", key}
	})
}

func stepLock(l heldLock, owner string, out outcome) (bool, any) {
	switch {
	case l.owner != "" && l.owner != owner:
		return out.is(resp.Null), l
	case out.unknown && l.owner == owner:
		return true, l
	case out.unknown:
		return true, heldLock{owner: owner, max: l.max}
	case out.reply.Kind != resp.IntKind:
		return false, l
	case l.owner == owner && l.token != 0:
		return out.reply.Int == l.token, l
	}
	token := out.reply.Int // a new grant, or the renewal that tells a lost token
	return token > l.max, heldLock{owner: owner, token: token, max: token}
}
