package load

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sort"
	"strconv"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

const (
	leaseTTL   = 300 * time.Millisecond
	clockGrain = 2 * time.Millisecond // log time counts whole milliseconds
	leaseSlack = time.Second          // a refusal may come this long after a lease must have ended
)

// Leases end by log time alone. A model would have to know that time, so the
// history is judged by what must hold of any clock that is not ahead of ours.
func Leases(clock *Clock) Kind {
	return Kind{
		Name: "lease",
		next: func(_ *rand.Rand, key, owner, _ string) []string {
			return []string{"LOCK", key, owner, strconv.FormatInt(leaseTTL.Milliseconds(), 10)}
		},
		check: func(ops []porcupine.Operation, _ time.Duration) (porcupine.LinearizationInfo, error) {
			return porcupine.LinearizationInfo{}, checkLeases(clock.withOutages(ops), ops)
		},
	}
}

// A lease is all the replies that carried one token.
type lease struct {
	token       int64
	owner       string
	firstReturn int64 // the grant happened before this
	lastCall    int64 // the last renewal happened after this
	firstCall   int64
	lastReturn  int64
}

func checkLeases(clock *Clock, ops []porcupine.Operation) error {
	byToken := map[int64]*lease{}
	var unsure, refused []porcupine.Operation
	for _, op := range ops {
		owner, out := op.Input.([]string)[2], op.Output.(outcome)
		switch {
		case out.unknown:
			unsure = append(unsure, op)
		case out.reply.Kind == resp.NullKind:
			refused = append(refused, op)
		case out.reply.Kind != resp.IntKind:
			return fmt.Errorf("LOCK answered %s", describe(out))
		default:
			l := byToken[out.reply.Int]
			if l == nil {
				l = &lease{token: out.reply.Int, owner: owner, firstReturn: op.Return, firstCall: op.Call}
				byToken[l.token] = l
			}
			if l.owner != owner {
				return fmt.Errorf("token %d was given to %s and to %s", l.token, l.owner, owner)
			}
			l.firstReturn, l.firstCall = min(l.firstReturn, op.Return), min(l.firstCall, op.Call)
			l.lastCall, l.lastReturn = max(l.lastCall, op.Call), max(l.lastReturn, op.Return)
		}
	}
	grants := make([]*lease, 0, len(byToken))
	for _, l := range byToken {
		grants = append(grants, l)
	}
	sort.Slice(grants, func(i, j int) bool { return grants[i].token < grants[j].token })
	return errors.Join(checkExclusion(clock, grants), checkRefusals(clock, grants, unsure, refused))
}

// checkExclusion: a later token's first reply cannot come before the earlier
// lease, counted from the call of its last renewal, must still be running.
// That orders the tokens in time too.
func checkExclusion(clock *Clock, grants []*lease) error {
	for i := 1; i < len(grants); i++ {
		a, b := grants[i-1], grants[i]
		if until := clock.earliest(a.lastCall, leaseTTL.Nanoseconds()); b.firstReturn+clockGrain.Nanoseconds() < until {
			return fmt.Errorf("%s held token %d at least until %v, and %s had token %d at %v", a.owner, a.token,
				time.Duration(until), b.owner, b.token, time.Duration(b.firstReturn))
		}
	}
	return nil
}

// checkRefusals: nobody is refused unless somebody may have held the lease.
func checkRefusals(clock *Clock, grants []*lease, unsure, refused []porcupine.Operation) error {
	for _, op := range refused {
		excused := false
		for _, l := range grants {
			excused = excused || l.firstCall <= op.Return && clock.latest(l.lastReturn, leaseTTL.Nanoseconds()) >= op.Call
		}
		for _, u := range unsure {
			excused = excused || u.Call <= op.Return
		}
		if !excused {
			return fmt.Errorf("%s was refused at %v, when no lease can have been alive", op.Input.([]string)[2], time.Duration(op.Return))
		}
	}
	return nil
}
