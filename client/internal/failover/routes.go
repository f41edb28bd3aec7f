package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
	"coordd/internal/slots"
)

// A write that goes straight to its group's leader saves a round trip between nodes. The route is only
// a hint: a node that no longer leads forwards the write, and after any failure it is repeated at the
// client's own node.

const (
	routesFresh  = time.Second      // then the next write has them refreshed
	routesUsable = 10 * time.Second // an idle client must not find a leader that has frozen since
	// unknownRoutesPause is the time between attempts at a server without ROUTES, which may be upgraded.
	unknownRoutesPause = time.Minute
	// How long a leader is not used after a write has failed there, and after its address has failed the check.
	failurePause     = time.Second
	unreachablePause = 30 * time.Second
	// subscriptionPause is how long a subscription change may take to commit. A routed write could publish ahead of it.
	subscriptionPause = time.Second
)

var errOtherProcess = fmt.Errorf("%w: its address no longer reaches the leader", errLeft)

// routes knows the leaders. Nothing that it does makes a command wait.
type routes struct {
	monitor *Monitor
	opt     redis.Options
	table   atomic.Pointer[routeTable] // never nil
	wanted  atomic.Bool                // a write has found the table old

	askAfter time.Time // only the Monitor's goroutine uses these two
	denied   bool
}

// routeTable is a reply to ROUTES. It never changes.
type routeTable struct {
	from    *node // whose reply it is
	at      time.Time
	epoch   int64
	slots   string    // the index into leaders for each slot; empty with one group
	leaders []*leader // nil where writes stay at the client's node
}

// leader is one process that leads some groups.
type leader struct {
	*target
	stop       context.CancelFunc // closes its connections
	verifiedAt atomic.Pointer[time.Time]
	verifyAt   atomic.Pointer[time.Time] // the earliest next check
}

func newRoutes(m *Monitor, opt redis.Options) *routes {
	r := &routes{monitor: m, opt: opt}
	r.table.Store(&routeTable{epoch: -1})
	return r
}

// leaderOf returns where to send a write, or nil for the client's own node.
func (r *routes) leaderOf(args []any) *leader {
	t, now, home := r.table.Load(), time.Now(), r.monitor.current()
	age := now.Sub(t.at)
	if age > routesFresh && !r.wanted.Load() && !r.wanted.Swap(true) {
		r.monitor.probeSoon()
	}
	if age > routesUsable || t.from != home || home.subscribedWithin(subscriptionPause) {
		return nil
	}
	group := 0
	if t.slots != "" {
		if runsScript(withoutOnce(args)) { // it may publish, and messages from several groups keep their order only on one connection
			return nil
		}
		group = int(t.slots[slots.Of(keyOf(args))])
	}
	if l := t.leaders[group]; l != nil && l.usable(now) {
		return l
	}
	return nil
}

// refresh asks the current node for the routes, if a write has wanted them.
func (r *routes) refresh(ctx context.Context, p *probe) {
	if !r.wanted.Load() || r.denied || time.Now().Before(r.askAfter) {
		return
	}
	old := r.table.Load()
	reply, err := p.do(ctx, "ROUTES", old.epoch).Slice()
	if err != nil {
		r.denied = hasPrefix(err, "NOPERM")
		if replied(err) {
			r.askAfter = time.Now().Add(unknownRoutesPause)
		}
		return
	}
	next := r.parse(reply, old)
	r.table.Store(next)
	r.wanted.Store(false)
	for _, l := range old.leaders {
		if l != nil && !slices.Contains(next.leaders, l) {
			time.AfterFunc(failurePause, l.stop) // its writes are normally forwarded by then
		}
	}
}

// parse keeps the leaders of the old table that still lead.
func (r *routes) parse(reply []any, old *routeTable) *routeTable {
	reply = append(reply, nil, nil, nil) // so that a short one means no routes
	t := &routeTable{from: r.monitor.current(), at: time.Now(), slots: old.slots}
	t.epoch, _ = reply[0].(int64)
	if slots, sent := reply[1].(string); sent {
		t.slots = slots
	}
	listed, _ := reply[2].([]any)
	t.leaders = make([]*leader, 1<<8) // for any byte of slots
	for i, entry := range listed[:min(len(listed), len(t.leaders))] {
		fields, _ := entry.([]any)
		if len(fields) < 3 || t.slots != "" && len(t.slots) != slots.Count {
			continue
		}
		addr := net.JoinHostPort(fmt.Sprint(fields[0]), fmt.Sprint(fields[1]))
		process, _ := fields[2].(int64)
		t.leaders[i] = r.findLeader(addr, process, slices.Concat(t.leaders[:i], old.leaders))
	}
	return t
}

func (r *routes) findLeader(addr string, process int64, known []*leader) *leader {
	for _, l := range known {
		if l != nil && l.addr == addr && l.process == process {
			return l
		}
	}
	ctx, stop := context.WithCancel(r.monitor.ctx)
	l := &leader{target: newTarget(ctx, r.monitor, addr, process, r.opt), stop: stop}
	l.verifyAt.Store(new(time.Time))
	return l
}

// usable reports whether the leader's address has been checked since its last failure. If not, it starts a check when one is due.
func (l *leader) usable(now time.Time) bool {
	verified, failed := l.verifiedAt.Load(), l.failedAt.Load()
	if verified != nil && (failed == nil || verified.After(*failed)) {
		return true
	}
	due := l.verifyAt.Load()
	rested := failed == nil || now.Sub(*failed) > failurePause
	if rested && now.After(*due) && l.verifyAt.CompareAndSwap(due, new(now.Add(unreachablePause))) {
		go l.verify()
	}
	return false
}

// verify checks that the address reaches the leader's process, with the client's credentials and TLS settings.
func (l *leader) verify() {
	ctx, cancel := context.WithTimeout(l.ctx, maxProbeTimeout)
	defer cancel()
	p := &probe{cfg: l.monitor.cfg, addr: l.addr}
	defer p.close()
	began := time.Now()
	if p.do(ctx, "HELLO").Err() == nil && p.conn.process.Load() == l.process {
		l.verifiedAt.Store(&began)
		l.verifyAt.Store(&began)
	}
}

// try sends requests to the leader, and reports whether that attempt stands. If not, they go to the
// client's own node. Without ONCE, one that may have run is left to its caller.
func (l *leader) try(requests []*request, send func(*target) error) (stands bool, err error) {
	err = send(l.target)
	failed := slices.IndexFunc(requests, func(r *request) bool { return failedAtNode(r, err) })
	if failed < 0 {
		return true, err
	}
	l.failedAt.Store(new(time.Now()))
	cause := cmp.Or(requests[failed].err(), err)
	uncertain := len(requests) > 1 || !SafeToRetry(cause) && (!replied(cause) || IsReply(cause, retry.Unknown))
	if uncertain && !requests[0].hasOnce() {
		return true, err
	}
	for _, r := range requests {
		r.mayHaveRun = r.mayHaveRun || uncertain
	}
	return false, err
}

// failedAtNode reports whether a request has an error that another node might not give.
func failedAtNode(r *request, sendErr error) bool {
	switch err := cmp.Or(r.err(), sendErr); {
	case err == nil, errors.Is(err, context.Canceled), ScriptError(r.last()):
		return false
	default:
		return !replied(err) || loginFailed(err) || IsReply(err, retry.Failover)
	}
}

// isRoutable reports whether a single command may go to a leader: it does not wait, and either has ONCE or
// is a release, which its caller repeats.
func isRoutable(ctx context.Context, r *request) bool {
	args := withoutOnce(r.last().Args())
	if !r.hasOnce() {
		return modeOf(ctx) != 0 && isWord(args[0], "unlock", "ack", "nack", "deadletter", "pickdone")
	}
	args = withoutLease(args)
	switch {
	case len(args) < 2, r.kind == spanningWrite, blocks(r.last()):
		return false
	case isWord(args[0], "lock"):
		return !slices.ContainsFunc(args[1:], func(arg any) bool { return isWord(arg, "wait", "token") })
	case isWord(args[0], "reserve"):
		return !slices.ContainsFunc(args[1:], func(arg any) bool { return isWord(arg, "block") })
	}
	return !isWord(args[0], "publish", "spublish")
}

func withoutOnce(args []any) []any {
	const wrapper = 4 // ONCE session seq acked
	if len(args) > wrapper && isWord(args[0], "once") {
		return args[wrapper:]
	}
	return args
}

func withoutLease(args []any) []any {
	const wrapper = 3 // LEASE DO id
	if len(args) > wrapper && isWord(args[0], "lease") && isWord(args[1], "do") {
		return args[wrapper:]
	}
	return args
}

// keyOf returns the first key of most writes. A wrong guess costs a hop.
func keyOf(args []any) string {
	args, at := withoutLease(withoutOnce(args)), 1
	if isWord(args[0], "lease", "xgroup", "bitop", "lmpop", "zmpop") {
		at = 2
	}
	switch key := args[min(at, len(args)-1)].(type) {
	case string:
		return key
	case []byte:
		return string(key)
	default:
		return fmt.Sprint(key)
	}
}
