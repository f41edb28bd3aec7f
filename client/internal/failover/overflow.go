package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// While the current node is at maxclients, further connections go to other nodes. The client keeps
// those that it has: the others may have no room for them, and its locks would be lost.

const (
	// fullFor is how long a node counts as full after it has refused a connection.
	fullFor = time.Second
	// avoidFor is how long a node that has failed comes last among the others.
	avoidFor = 30 * time.Second
)

var errFull = errors.New("max number of clients reached")

// fullWithin returns an error if the node has refused a connection in that time.
func (n *node) fullWithin(d time.Duration) error {
	if at := n.fullAt.Load(); at != nil && time.Since(*at) < d {
		return fmt.Errorf("%s: %w", n.addr, errFull)
	}
	return nil
}

// dial opens the connections of the client's own pools.
func (r *redirects) dial(ctx context.Context) (net.Conn, error) {
	current := r.monitor.current()
	if current.fullWithin(fullFor) == nil {
		return r.monitor.dial(ctx)
	}
	for _, other := range r.others(current.addr) {
		if c, err := other.dialOverflow(ctx); err == nil {
			return c, nil
		}
	}
	return r.monitor.dial(ctx)
}

// others returns all nodes but one. Those that have failed or were full come last, the latest at the end.
// The rest are in random order.
func (r *redirects) others(except string) (others []*target) {
	addrs, sinceFailure := *r.monitor.addrs.Load(), map[*target]time.Duration{}
	for _, i := range rand.Perm(len(addrs)) {
		if addrs[i] != except {
			t := r.target(addrs[i])
			others, sinceFailure[t] = append(others, t), t.sinceFailure()
		}
	}
	slices.SortStableFunc(others, func(a, b *target) int { return cmp.Compare(sinceFailure[b], sinceFailure[a]) })
	return others
}

// sinceFailure returns how long ago the target has failed or was full, or at most avoidFor.
func (t *target) sinceFailure() time.Duration {
	since := avoidFor
	for _, at := range []*time.Time{t.failedAt.Load(), t.current().fullAt.Load()} {
		if at != nil {
			since = min(since, time.Since(*at))
		}
	}
	return since
}

// dialOverflow returns a connection that has the target probed until it is closed.
func (t *target) dialOverflow(ctx context.Context) (net.Conn, error) {
	t.waiting.Add(1)
	done := sync.OnceFunc(func() { t.waiting.Add(-1) })
	c, err := t.current().connect(ctx, t.monitor.cfg, t.addr)
	if err != nil {
		done()
		t.failedAt.Store(new(time.Now()))
		return nil, err
	}
	return &overflowConn{c.(*conn), done}, nil
}

type overflowConn struct {
	*conn
	done func()
}

func (c *overflowConn) Close() error {
	c.done()
	return c.conn.Close()
}
