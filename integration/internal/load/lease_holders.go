package load

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"coordd/integration/internal/check/changefeed"
	"coordd/resp"
)

const (
	leaseHolders  = 6
	holderTTL     = time.Second
	longestHold   = 3 * time.Second // for which a lease is renewed
	endedPerOwner = 20              // ended leases that a holder keeps probing
)

// holderCrew is clients that each take one lease after another through its life.
type holderCrew struct {
	holders []*leaseHolder
}

// LeaseHolders returns the crew that checks LEASE.
func LeaseHolders() Crew { return &holderCrew{} }

func (*holderCrew) name() string { return "LEASE request" }

func (h *holderCrew) join(w *Workload) {
	for i := range leaseHolders {
		c := &leaseHolder{worker: w.recruit(i%len(w.addrs), 1<<49)}
		h.holders = append(h.holders, c)
		w.wg.Go(func() { c.run(c.step) })
	}
}

func (h *holderCrew) finish() (requests int) {
	for _, c := range h.holders {
		requests += c.requests
	}
	return requests
}

func (h *holderCrew) keepLast() {
	for _, c := range h.holders {
		if c.current != nil {
			c.keep(c.current)
		}
	}
}

// A heldLease is a lease with its history.
type heldLease struct {
	id          string
	ops         []leaseOp
	unattached  []*attachment
	attachments []*attachment
	cursor      string // of the change feed, from before the grant
	events      []changefeed.Event

	renewAt, releaseAt int64
	revoke             bool // at releaseAt; otherwise the lease expires
	probes             int  // answered so far; selects the next target
	absences           int  // consecutive probes that found nothing
}

// A leaseHolder attaches things to a lease, renews it for a while, and revokes or abandons
// it. Throughout, it probes the lease and its attachments in turn.
type leaseHolder struct {
	*worker
	current  *heldLease
	ended    []*heldLease
	requests int
	failed   bool
}

func (c *leaseHolder) step() {
	switch l, now := c.current, c.now(); {
	case c.failed:
	case l == nil:
		c.grant()
	case l.absences > len(l.attachments):
		c.readEvents(l)
	case now < l.releaseAt && now >= l.renewAt:
		l.renewAt = now + int64(holderTTL/3)
		c.request(l, leaseOp{action: renewLease}, "LEASE", "RENEW", l.id)
	case now >= l.releaseAt && l.revoke:
		l.revoke = c.request(l, leaseOp{action: revokeLease}, "LEASE", "REVOKE", l.id) == unknown
	case len(l.unattached) > 0 && c.rand.IntN(3) == 0:
		c.attach(l)
	case len(c.ended) > 0 && c.rand.IntN(10) == 0:
		c.probe(c.ended[c.rand.IntN(len(c.ended))])
	default:
		c.probe(l)
	}
	if c.rand.IntN(50) == 0 {
		c.home = c.rand.IntN(len(c.addrs))
	}
}

func (c *leaseHolder) grant() {
	cursor, _, ok := c.readChanges(leasedPrefix, "$")
	if !ok {
		return
	}
	call := c.now()
	reply, f := c.exec([]string{"LEASE", "GRANT", millis(holderTTL)})
	if f != answered {
		return
	}
	c.current = &heldLease{
		id: reply.Str, cursor: cursor, unattached: newAttachments(c.rand, reply.Str),
		ops:     []leaseOp{{call: call, ret: c.now(), action: renewLease, result: present}},
		renewAt: call + int64(holderTTL/3), releaseAt: call + c.rand.Int64N(int64(longestHold)), revoke: c.rand.IntN(3) == 0,
	}
}

func (c *leaseHolder) attach(l *heldLease) {
	a := l.unattached[0]
	l.unattached = l.unattached[1:]
	if a.isQueue {
		if _, f := c.exec([]string{"LPUSH", a.key, "item"}); f != answered {
			return
		}
	}
	l.attachments, l.absences = append(l.attachments, a), 0
	op := leaseOp{action: attach, target: a.key, tag: a.tag}
	a.acked = c.request(l, op, append([]string{"LEASE", "DO", l.id}, a.create...)...) == present
}

// probe repeats a target until it is answered.
func (c *leaseHolder) probe(l *heldLease) {
	var result leaseResult
	if i := l.probes % (len(l.attachments) + 1); i == len(l.attachments) {
		result = c.request(l, leaseOp{action: probe}, "LEASE", "INFO", l.id)
	} else {
		result = c.probeAttachment(l, l.attachments[i])
	}
	switch result {
	case present:
		l.probes, l.absences = l.probes+1, 0
	case absent:
		l.probes, l.absences = l.probes+1, l.absences+1
	}
}

func (c *leaseHolder) probeAttachment(l *heldLease, a *attachment) leaseResult {
	op := leaseOp{call: c.now(), action: probe, target: a.key, tag: a.tag, result: absent}
	reply, f := c.exec(a.probe)
	if f != answered {
		return unknown
	}
	exists, err := a.exists(reply)
	if exists {
		op.result = present
	}
	c.report(l, err)
	return c.record(l, op)
}

// request sends a LEASE command and records its result.
func (c *leaseHolder) request(l *heldLease, op leaseOp, args ...string) leaseResult {
	op.call = c.now()
	switch reply, f := c.exec(args); {
	case f == refused:
		return unknown
	case f == open:
		op.result = unknown
	case isNoLease(reply):
		op.result = absent
	default:
		op.result = present
	}
	return c.record(l, op)
}

func isNoLease(r resp.Reply) bool { return r.IsError() && strings.HasPrefix(r.Str, "NOLEASE") }

func (c *leaseHolder) record(l *heldLease, op leaseOp) leaseResult {
	op.ret = c.now()
	op.severalGroups = c.Layout.severalGroups.since(c.start.Add(time.Duration(op.call)))
	l.ops = append(l.ops, op)
	c.requests++
	c.report(l, checkLeaseHistory(c.Clock, holderTTL, l.ops))
	return op.result
}

// readEvents reads the change feed of a lease that is gone, and retires the lease at its end.
func (c *leaseHolder) readEvents(l *heldLease) {
	cursor, events, ok := c.readChanges(leasedPrefix, l.cursor)
	if !ok {
		return
	}
	l.cursor, l.events = cursor, append(l.events, events...)
	if len(events) > 0 {
		return
	}
	for _, a := range l.attachments {
		c.report(l, a.checkEvents(l.events))
	}
	c.current, c.ended = nil, append(c.ended, l)
	if len(c.ended) <= endedPerOwner {
		return
	}
	for _, a := range c.ended[0].attachments {
		if a.isQueue {
			c.exec([]string{"DEL", a.key})
		}
	}
	c.ended = c.ended[1:]
}

func (c *worker) readChanges(prefix, from string) (cursor string, events []changefeed.Event, ok bool) {
	reply, f := c.exec([]string{"CHANGES", "PREFIX", prefix, "FROM", from})
	if f != answered {
		return "", nil, false
	}
	cursor, events, err := changefeed.ParseReply(reply)
	if err != nil {
		c.book.fault("change feed: %v", err)
	}
	return cursor, events, err == nil && !missesIdleGroup(cursor) // such a cursor may get COMPACTED
}

func (c *leaseHolder) report(l *heldLease, err error) {
	if err != nil && !c.failed {
		c.failed = true
		c.book.fault("lease %s: %v (the history is in %s)", l.id, err, c.keep(l))
	}
}

// keep writes the history to a file and returns its name.
func (c *leaseHolder) keep(l *heldLease) string {
	var text strings.Builder
	for _, op := range l.ops {
		fmt.Fprintln(&text, op)
	}
	for _, e := range l.events {
		fmt.Fprintln(&text, e)
	}
	name := filepath.Join(c.book.artifacts(), "lease-"+l.id+".txt")
	if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
		return err.Error()
	}
	return name
}
