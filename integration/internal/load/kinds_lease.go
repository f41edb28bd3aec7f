package load

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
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
			return porcupine.LinearizationInfo{}, checkLeases(clock.forLeases(), ops)
		},
	}
}

// A lease is all the replies that carried one token.
type lease struct {
	token       int64
	owner       string
	firstReturn int64 // the grant happened before this
	lastCall    int64 // the last renewal happened after this
}

func checkLeases(clock *Clock, ops []porcupine.Operation) error {
	byToken := map[int64]*lease{}
	for _, op := range ops {
		owner, out := op.Input.([]string)[2], op.Output.(outcome)
		switch {
		case out.unknown, out.reply.Kind == resp.NullKind:
		case out.reply.Kind != resp.IntKind:
			return fmt.Errorf("LOCK answered %s", describe(out))
		default:
			l := byToken[out.reply.Int]
			if l == nil {
				l = &lease{token: out.reply.Int, owner: owner, firstReturn: op.Return}
				byToken[l.token] = l
			}
			if l.owner != owner {
				return fmt.Errorf("token %d was given to %s and to %s", l.token, l.owner, owner)
			}
			l.firstReturn = min(l.firstReturn, op.Return)
			l.lastCall = max(l.lastCall, op.Call)
		}
	}
	grants := make([]*lease, 0, len(byToken))
	for _, l := range byToken {
		grants = append(grants, l)
	}
	sort.Slice(grants, func(i, j int) bool { return grants[i].token < grants[j].token })
	return errors.Join(checkExclusion(clock, grants), checkExpiry(clock, ops))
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

// checkExpiry requires a recent grant or renewal for each reply that shows the lock as held: a
// refusal, or a token that was returned before. A request with an unknown outcome accounts for one TTL.
func checkExpiry(clock *Clock, ops []porcupine.Operation) error {
	ops = slices.SortedFunc(slices.Values(ops), func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	var unknownCalls []int64
	mayHold := map[int]span{} // by the index of the request
	for i, op := range ops {
		if out := op.Output.(outcome); out.unknown {
			unknownCalls = append(unknownCalls, op.Call)
		} else if out.reply.Kind == resp.IntKind {
			mayHold[i] = span{op.Call, clock.latest(op.Return, int64(leaseTTL))}
		}
	}
	slices.Sort(unknownCalls)
	seen := map[int64]bool{} // tokens
	for i, op := range ops {
		out := op.Output.(outcome)
		if out.unknown {
			continue
		}
		wasHeld := out.reply.Kind == resp.NullKind || seen[out.reply.Int]
		seen[out.reply.Int] = true
		if !wasHeld || overlapsAnother(mayHold, i, span{op.Call, op.Return}) {
			continue
		}
		if len(unknownCalls) == 0 || unknownCalls[0] > op.Return {
			return fmt.Errorf("the lock had to end before %v, when %s got %s%s",
				time.Duration(op.Call), op.Input.([]string)[2], describe(out), clock.explain(op.Call, leaseTTL))
		}
		mayHold[i] = span{unknownCalls[0], clock.latest(op.Return, int64(leaseTTL))}
		unknownCalls = unknownCalls[1:]
	}
	return nil
}

func overlapsAnother(spans map[int]span, except int, with span) bool {
	for i, s := range spans {
		if i != except && s.from <= with.to && s.to >= with.from {
			return true
		}
	}
	return false
}
