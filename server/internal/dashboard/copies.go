package dashboard

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/resp"
)

// confirmTimeout outlasts most elections.
const confirmTimeout = time.Second

var errUnconfirmed = errors.New("no leader has answered")

// copies is the cluster for one request. It asks each group for a leader once, all at the same time. Reads of those
// that do not answer then get this node's copy, or fail, without any further wait.
type copies struct {
	shard.Cluster
	unconfirmed core.GroupSet

	served  atomic.Bool   // a copy has been read
	missing atomic.Uint64 // the groups that were needed, and of which this node has no copy
}

func confirmGroups(ctx context.Context, cluster shard.Cluster) *copies {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	groups := cluster.Map().Ring.Groups()
	c := &copies{Cluster: cluster, unconfirmed: 1<<groups - 1}
	confirmed := make(chan core.GroupSet, groups)
	probe := [][]byte{core.EncodeCommand(nil, 0, crossgroupstate.ReadingQuery())} // which waits for no expiry
	for i := range groups {
		go func() {
			var group core.GroupSet
			if _, err := cluster.Group(i).View(ctx, probe); err == nil {
				group = 1 << i
			}
			confirmed <- group
		}()
	}
	for range groups {
		select {
		case group := <-confirmed:
			c.unconfirmed &^= group
		case <-ctx.Done():
			return c
		}
	}
	return c
}

// Group implements shard.Cluster.
func (c *copies) Group(index int) shard.Group {
	if !c.unconfirmed.Has(index) {
		return c.Cluster.Group(index)
	}
	return copyOfGroup{c.Cluster.Group(index), c, index}
}

// use notes that a request depends on a group, and reports whether that can be read.
func (c *copies) use(index int) bool {
	switch {
	case !c.unconfirmed.Has(index):
	case c.Cluster.Group(index).Loaded():
		c.served.Store(true)
	default:
		c.missing.Or(1 << index)
		return false
	}
	return true
}

// useAll is use for all groups.
func (c *copies) useAll() bool {
	for index := range c.Map().Ring.Groups() {
		c.use(index)
	}
	return c.missing.Load() == 0
}

// explain replaces the error of a read that needed a missing copy.
func (c *copies) explain(err error) error {
	if missing := c.missing.Load(); missing != 0 && errorCode(err) == "CLUSTERDOWN" {
		return fmt.Errorf("CLUSTERDOWN this node has no copy of group %d, and no leader of it answers", bits.TrailingZeros64(missing)+1)
	}
	return err
}

// copyOfGroup is a group that has not answered.
type copyOfGroup struct {
	shard.Group
	of    *copies
	index int
}

// Read fails, after which a session in READONLY mode reads the copy, if there is one.
func (g copyOfGroup) Read(context.Context) (int64, error) {
	g.of.use(g.index)
	return 0, errUnconfirmed
}

func (g copyOfGroup) ReadIndex(context.Context) (int64, error) { return 0, errUnconfirmed }

func (g copyOfGroup) View(_ context.Context, cmds [][]byte) ([]resp.Reply, error) {
	engine := g.Engine()
	if !g.of.use(g.index) || engine == nil {
		return nil, errUnconfirmed
	}
	return engine.ViewEncoded(g.Now(), rand.Uint64(), cmds)
}
