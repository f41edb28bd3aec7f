package load

import (
	"fmt"
	"math"
	"time"
)

// A leaseOp is one request about a lease or one of its attachments.
type leaseOp struct {
	call, ret int64
	action    leaseAction
	target    string // the attachment, or "" for the lease itself
	tag       string // the attachment's hash tag
	result    leaseResult
}

type leaseAction string

const (
	renewLease  leaseAction = "renew" // or grant
	revokeLease leaseAction = "revoke"
	attach      leaseAction = "attach"
	probe       leaseAction = "probe"
)

type leaseResult string

const (
	present leaseResult = "present" // the target existed, or the command succeeded
	absent  leaseResult = "absent"
	unknown leaseResult = "unknown" // the command may take effect at any later time
)

func (op leaseOp) String() string {
	target := op.target
	if target == "" {
		target = "lease"
	}
	return fmt.Sprintf("%s of %s from %v to %v: %s", op.action, target, time.Duration(op.call), time.Duration(op.ret), op.result)
}

// checkLeaseHistory checks the requests of one client about one lease. They do not
// overlap, and the first is the grant.
func checkLeaseHistory(clock *Clock, ttl time.Duration, ops []leaseOp) error {
	leases := clock.forLeases()
	earliest, latest := leaseEnd(leases, int64(ttl), ops)
	existed := map[string]bool{}
	ended := map[string]leaseOp{} // proof of the end, by hash tag; "" for the lease itself
	for _, op := range ops {
		switch {
		case op.result == present:
			if proof, ok := ended[op.tag]; ok {
				return fmt.Errorf("it returned after its end: %v, then %v", proof, op)
			}
			if op.call > latest && (op.target == "" || op.call > clock.afterCuts(latest)) {
				return fmt.Errorf("it had to end by %v: %v%s", time.Duration(latest), op, leases.explain(op.call, ttl))
			}
			existed[op.target] = true
			if op.action == revokeLease {
				ended[""] = op
			}
		case showsEnd(op, existed):
			if op.ret+int64(clockGrain) < earliest {
				return fmt.Errorf("it had to last until %v: %v", time.Duration(earliest), op)
			}
			// Keys with one hash tag end together, and never before the lease. Others may follow later.
			if ended[""] = op; op.action == probe {
				ended[op.tag] = op
			}
		}
	}
	return nil
}

// showsEnd reports whether op proves that the lease has ended. An attachment that was
// never seen may be absent because its command was lost.
func showsEnd(op leaseOp, existed map[string]bool) bool {
	return op.result == absent && (op.action == attach || existed[op.target])
}

// leaseEnd returns the time before which nothing may end, and the time by which everything must.
func leaseEnd(clock *Clock, ttl int64, ops []leaseOp) (earliest, latest int64) {
	revoked, noticed, pending := int64(math.MaxInt64), int64(math.MaxInt64), 0
	for _, op := range ops {
		switch {
		case op.action == renewLease && op.result == present:
			earliest, latest = max(earliest, clock.earliest(op.call, ttl)), max(latest, clock.latest(op.ret, ttl))
		case op.action == renewLease && op.result == unknown:
			pending++
		case op.action == revokeLease && op.result != absent:
			revoked = min(revoked, op.call)
		}
		if op.target == "" && (op.result == absent || op.action == revokeLease && op.result == present) {
			noticed = min(noticed, clock.latest(op.ret, 0))
		}
	}
	// Each renewal with an unknown outcome may arrive at the last moment.
	for ; pending > 0 && latest != math.MaxInt64; pending-- {
		latest = clock.latest(latest, ttl)
	}
	return min(earliest, revoked), min(latest, noticed)
}
