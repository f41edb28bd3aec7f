package failover

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"coordd/internal/slots"
)

// A request of a lock, pool or queue that goes straight to its group's leader saves a round trip between nodes.
// A program's own commands are never routed, because only their node orders them with its pushes and messages.

const (
	routesFresh = time.Second // then the next request has them refreshed
	// routeIdle is how long routes are used, and how long an idle connection to a leader is kept. So a client
	// with rare requests does not connect for each.
	routeIdle = 5 * time.Second
)

// A Route lets a request that does not block go to the leader of its key.
type Route struct {
	Key string
	// Harmless says that a repeat does no harm, however late it arrives, and that its reply does not matter.
	// Other requests are routed only with ONCE.
	Harmless bool
}

type routeKey struct{}

// With returns a context for the request.
func (r *Route) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, routeKey{}, r)
}

// takeRoute returns the Route of a context, or nil, and a context without it. A hook might send commands of its own with that.
func takeRoute(ctx context.Context) (*Route, context.Context) {
	route, _ := ctx.Value(routeKey{}).(*Route)
	if route == nil {
		return nil, ctx
	}
	return route, context.WithValue(ctx, routeKey{}, nil)
}

// routes knows the leaders. Nothing that it does makes a command wait.
type routes struct {
	monitor *Monitor
	db      int
	table   atomic.Pointer[routeTable] // never nil
	wanted  atomic.Bool                // a request has found the table old
	denied  bool                       // only the Monitor's goroutine uses it
}

// routeTable is a reply to ROUTES. It never changes.
type routeTable struct {
	from    *node // whose reply it is
	at      time.Time
	epoch   int64
	slots   string    // the index into leaders for each slot; empty with one group
	leaders []*leader // nil where requests stay at the client's node
}

func newRoutes(m *Monitor, db int) *routes {
	r := &routes{monitor: m, db: db}
	r.table.Store(&routeTable{epoch: -1})
	return r
}

// leaderOf returns the leader of a key, or nil for the client's own node.
func (r *routes) leaderOf(key string) *leader {
	t := r.table.Load()
	age := time.Since(t.at)
	if age > routesFresh && !r.wanted.Load() && !r.wanted.Swap(true) {
		r.monitor.probeSoon()
	}
	switch {
	case age > routeIdle || t.from != r.monitor.current():
		return nil
	case t.slots == "":
		return t.leaders[0]
	}
	return t.leaders[t.slots[slots.Of(key)]]
}

// refresh asks the current node for the routes, if a request has wanted them.
func (r *routes) refresh(ctx context.Context, p *probe) {
	if !r.wanted.Load() || r.denied {
		return
	}
	old := r.table.Load()
	reply, err := p.do(ctx, "ROUTES", old.epoch, "UNORDERED").Slice()
	if err != nil {
		r.denied = denied(err)
		return
	}
	next := r.parse(reply, old)
	r.table.Store(next)
	r.wanted.Store(false)
	for _, l := range old.leaders {
		if l != nil && !slices.Contains(next.leaders, l) {
			l.close()
		}
	}
}

// parse keeps the leaders of the old table that still lead.
func (r *routes) parse(reply []any, old *routeTable) *routeTable {
	reply = append(reply, nil, nil, nil) // so that a short one means no routes
	t := &routeTable{from: r.monitor.current(), at: time.Now(), slots: old.slots}
	t.epoch, _ = reply[0].(int64)
	if groups, sent := reply[1].(string); sent {
		t.slots = groups
	}
	listed, _ := reply[2].([]any)
	if t.slots != "" && len(t.slots) != slots.Count {
		t.slots, listed = "", nil
	}
	t.leaders = make([]*leader, 1<<8) // for any byte of slots
	for i, entry := range listed[:min(len(listed), len(t.leaders))] {
		fields, _ := entry.([]any)
		if len(fields) < 3 {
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
	return newLeader(r.monitor.ctx, r.monitor.cfg, r.db, addr, process)
}
