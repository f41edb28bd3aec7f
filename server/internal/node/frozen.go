package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/frozen"
)

// maxExports bounds the backups and exports that a node runs at once. Each pins the old
// version of every key that is written meanwhile.
const maxExports = 4

const (
	freezeCall  = "freeze"
	frozenQuery = "frozen"

	refreezePause      = 20 * time.Millisecond
	viewExpiryInterval = 10 * time.Second
)

// frozenCluster is one view per group, such that exactly one serves each slot.
type frozenCluster struct {
	views []frozen.View // from the first group to the last with slots
	ring  ring.Ring
}

func (n *Node) wireFrozen() {
	n.onCall(freezeCall, n.serveFreeze)
	n.background(func(ctx context.Context) {
		every(ctx, viewExpiryInterval, n.lent.Expire)
		n.lent.Close()
	})
}

// freezeGroups returns views that contain every write acknowledged before the call. The
// caller must call endExport. The text of an error is a RESP error reply.
func (n *Node) freezeGroups(ctx context.Context) (cut frozenCluster, err error) {
	defer func() {
		if err != nil {
			n.exports.Add(-1)
		}
	}()
	if n.exports.Add(1) > maxExports {
		return cut, fmt.Errorf("ERR %d backups or exports are already running on this node; try again later", maxExports)
	}
	ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(refreezePause) {
		if cut, err = n.freezeOnce(ctx); err == nil && cut.matchesRing(n.shards.InitialRing()) {
			return cut, nil
		}
		if cut.release(); err != nil {
			return cut, errors.New(n.noLeader().Str)
		}
	}
	return cut, fmt.Errorf("ERR slots have been between two groups for %v; see CLUSTER RESHARD STATUS and try again", n.settings.RequestTimeout)
}

func (n *Node) endExport(cut frozenCluster) {
	cut.release()
	n.exports.Add(-1)
}

func (n *Node) freezeOnce(ctx context.Context) (cut frozenCluster, err error) {
	cut.ring = n.shards.Map().Ring
	cut.views = make([]frozen.View, cut.ring.Groups())
	for i := range cut.views {
		if _, err := n.shard(i + firstGroup).ReadIndex(ctx); err != nil {
			return cut, err
		}
	}
	var calls sync.WaitGroup
	failures := make([]error, len(cut.views))
	for i := range cut.views { // a second loop keeps the views close in time
		if e := n.shard(i + firstGroup).Engine(); e != nil {
			cut.views[i] = frozen.Take(e)
		} else {
			calls.Go(func() { cut.views[i], failures[i] = n.freezeRemote(ctx, i+firstGroup) })
		}
	}
	calls.Wait()
	return cut, cmp.Or(failures...)
}

// matchesRing is false if slots changed their owner while the views were taken.
func (c frozenCluster) matchesRing(initial ring.Ring) bool {
	for i, view := range c.views {
		id, info := i+firstGroup, view.Info()
		if !info.Restricted {
			info.Slots = initial.SlotsOf(id)
		}
		if info.Slots != c.ring.SlotsOf(id) {
			return false
		}
	}
	return true
}

func (c frozenCluster) release() {
	var releases sync.WaitGroup
	for _, view := range c.views {
		if view != nil {
			releases.Go(view.Release)
		}
	}
	releases.Wait()
}

// freezeRemote takes a view at the group's leader. It stays readable if that node loses the
// leadership or the replica.
func (n *Node) freezeRemote(ctx context.Context, id int) (frozen.View, error) {
	reply, err := n.raft.Route(uint32(id)).Call(ctx, freezeCall, nil)
	if err != nil {
		return nil, err
	}
	var handle frozen.Handle
	if err := json.Unmarshal(reply, &handle); err != nil {
		return nil, err
	}
	return frozen.NewRemote(n.running, handle, n.askFrozen), nil
}

func (n *Node) serveFreeze(ctx context.Context, g *raftfsm.Group, _ string, _ []byte) ([]byte, error) {
	if _, err := g.ReadIndex(ctx); err != nil {
		return nil, err
	}
	r, ok := n.replica(int(g.ID))
	if !ok || r.Raft != g {
		return nil, raftfsm.ErrUnavailable
	}
	view := frozen.Take(r.Engine)
	handle := frozen.Handle{Node: n.raft.ID(), ID: rand.Text(), Info: view.Info()}
	n.lent.Add(handle.ID, view, n.paced)
	return json.Marshal(handle)
}

func (n *Node) askFrozen(ctx context.Context, node string, request []byte) ([]byte, error) {
	if node == n.raft.ID() { // the replica has just moved here
		return n.lent.Serve(request)
	}
	return n.queryPeer(ctx, node, frozenQuery, request)
}

func (n *Node) serveFrozen(_ string, request []byte) ([]byte, error) { return n.lent.Serve(request) }
