package load

import (
	"fmt"
	"maps"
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

	severalGroups bool // the cluster had them during the request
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
	c := leaseChecker{
		clock: clock, leases: clock.forLeases(), ttl: ttl,
		existed: map[string]bool{}, underWay: map[string]bool{},
		late: map[string]leaseOp{}, ended: map[string]leaseOp{}, gone: map[string]leaseOp{},
	}
	c.earliest, c.latest = leaseEnd(c.leases, int64(ttl), ops)
	for _, op := range ops {
		if err := c.step(op); err != nil {
			return err
		}
	}
	return nil
}

// leaseChecker has what the requests so far have shown.
//
// Attachments with one hash tag end together, and never before the lease. Others may follow later. The
// exception is a late attachment: one whose DO may have been under way to another group when the lease
// ended. It ends in a step of its own, for which the time counts from its arrival.
type leaseChecker struct {
	clock, leases    *Clock
	ttl              time.Duration
	earliest, latest int64 // see leaseEnd

	existed  map[string]bool    // by target
	underWay map[string]bool    // targets whose DO may have crossed groups, and began before the end
	late     map[string]leaseOp // by target: the request that first showed a late attachment
	ended    map[string]leaseOp // proof of the end, by hash tag; "" for the lease itself
	gone     map[string]leaseOp // the same by target
}

func (c *leaseChecker) step(op leaseOp) error {
	if op.action == attach {
		_, hasEnded := c.ended[""]
		c.underWay[op.target] = op.severalGroups && op.result != absent && !hasEnded && op.call <= c.latest
	}
	switch {
	case op.result == present:
		return c.notePresence(op)
	case showsEnd(op, c.existed):
		return c.noteEnd(op)
	}
	return nil
}

func (c *leaseChecker) notePresence(op leaseOp) error {
	if !c.existed[op.target] && c.underWay[op.target] && c.mayHaveEndedBy(op.ret) {
		c.late[op.target] = op
	}
	c.existed[op.target] = true
	proof, hasEnded := c.ended[op.tag]
	latest := c.latest
	if arrival, isLate := c.late[op.target]; isLate {
		proof, hasEnded = c.gone[op.target]
		latest = max(latest, c.leases.latest(arrival.ret, 0))
	} else { // what has outlasted an attachment's arrival shows that it was in time
		maps.DeleteFunc(c.late, func(_ string, arrival leaseOp) bool { return op.target == "" || op.tag == arrival.tag })
	}
	if hasEnded {
		return fmt.Errorf("it returned after its end: %v, then %v", proof, op)
	}
	if op.call > latest && (op.target == "" || op.call > c.clock.afterCuts(latest)) {
		return fmt.Errorf("it had to end by %v: %v%s", time.Duration(latest), op, c.leases.explain(op.call, c.ttl))
	}
	if op.action == revokeLease {
		c.ended[""] = op
	}
	return nil
}

func (c *leaseChecker) noteEnd(op leaseOp) error {
	if !c.mayHaveEndedBy(op.ret) {
		return fmt.Errorf("it had to last until %v: %v", time.Duration(c.earliest), op)
	}
	c.ended[""] = op
	if op.action == probe {
		c.ended[op.tag], c.gone[op.target] = op, op
	}
	return nil
}

func (c *leaseChecker) mayHaveEndedBy(t int64) bool { return t+int64(clockGrain) >= c.earliest }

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
