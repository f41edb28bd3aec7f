package raftfsm

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// A removal has three steps. The leader of the meta group checks that a quorum would
// remain and writes a tombstone to the registry. Each group's leader then drops the
// node from its configuration. Finally the node learns that it has left (removed.go).

// ErrUnknownNode says that no node of that id belongs to the cluster.
var ErrUnknownNode = errors.New("unknown node")

// ErrQuorumLoss is wrapped by the error of a removal that was refused because too few
// live voters would remain. Nothing has changed.
var ErrQuorumLoss = errors.New("removing the node would lose the quorum")

// Remove takes a node out of the cluster permanently. It returns nil once every group
// has committed a configuration without the node, which can then be stopped. If ctx
// ends first the removal may still complete; calling Remove again waits for it. To remove
// this node, use Leave.
func (n *Node) Remove(ctx context.Context, id string) error {
	if _, err := n.Group(MetaGroup).ReadIndex(ctx); err != nil { // the local registry may lag
		return err
	}
	_, registered := n.registry.list(nodePrefix)[id]
	// One of the first voters may have been lost before it registered.
	if !registered && !n.Group(MetaGroup).includes(id) && !n.hasTombstone(id) {
		return fmt.Errorf("%w %s", ErrUnknownNode, id)
	}
	if id == n.id {
		return errors.New("a node cannot remove itself; ask another one")
	}
	if err := n.requestRemoval(ctx, id); err != nil {
		return err
	}
	return n.retry(ctx, func() error { return n.confirmLeft(ctx, id) })
}

// Leave is Remove for this node. It returns nil once no group needs the node's vote.
func (n *Node) Leave(ctx context.Context) error {
	if err := n.requestRemoval(ctx, n.id); err != nil {
		return err
	}
	select {
	case <-n.left:
		return nil
	case <-n.ctx.Done():
		return errStopping
	case <-ctx.Done():
		return fmt.Errorf("node %s has not left all groups yet; keep it running", n.id)
	}
}

// hasTombstone reports whether the local registry marks a node as removed.
func (n *Node) hasTombstone(id string) bool { return n.registry.has(gonePrefix + id) }

// includes reports whether a node is in the latest configuration, committed or not.
func (g *Group) includes(id string) bool {
	return slices.ContainsFunc(g.raft.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return string(s.ID) == id })
}

// inDataGroup reports whether any group but the meta group may include a node.
func (n *Node) inDataGroup(id string) bool {
	for _, r := range n.requiredRoutes()[1:] {
		if servers := r.Servers(); hasServer(servers, id) || len(servers) == 0 && r.local() == nil {
			return true
		}
	}
	return false
}

// requestRemoval has the meta group's leader write a node's tombstone.
func (n *Node) requestRemoval(ctx context.Context, id string) error {
	return n.retry(ctx, func() error {
		if n.hasTombstone(id) {
			return nil
		}
		return n.onMetaLeader(ctx, verbRemove, id, n.admitRemoval)
	})
}

// admitRemoval writes a node's tombstone unless its removal would lose a quorum, or make
// a drained node lead.
func (n *Node) admitRemoval(ctx context.Context, id string) error {
	check := func() error {
		if err := n.checkRemoval(id); err != nil || n.IsDrained(id) || len(n.registry.list(drainPrefix)) == 0 {
			return err
		}
		if alive, _ := n.reaches(ctx, id); !alive {
			return nil
		}
		for _, r := range n.requiredRoutes() {
			if err := r.checkOtherLeader(id); err != nil && !r.canHandOver(id, r.stayingVoters()) {
				return err
			}
		}
		return nil
	}
	return n.admit(ctx, gonePrefix+id, check, change{Name: nodePrefix + id}, change{Name: drainPrefix + id}, change{Name: zonePrefix + id})
}

// checkRemoval checks every group as it will be after the removals already under way.
func (n *Node) checkRemoval(id string) error {
	for _, r := range n.requiredRoutes() {
		if len(r.Servers()) == 0 {
			return fmt.Errorf("group %d: %w", r.ID, ErrUnavailable)
		}
		voters := r.stayingVoters()
		err := r.checkQuorumWithout(id, voters)
		if err == nil || r.canHandOver(id, voters) {
			continue
		}
		if pending := len(votersOf(r.Servers())) > len(voters); !pending || len(voters) == 1 {
			return err
		}
		// Pending removals may be waiting for several dead voters to be removed, one by one.
		target := voters[slices.IndexFunc(voters, func(m Member) bool { return m.ID == id })]
		if r.responds(target) {
			return err
		}
	}
	return nil
}

// stayingVoters are the voters that are not being removed.
func (r *Route) stayingVoters() []Member {
	return slices.DeleteFunc(votersOf(r.Servers()), func(m Member) bool { return r.node.hasTombstone(m.ID) })
}

// checkQuorumWithout returns ErrQuorumLoss if taking id out of voters leaves no live
// majority. It probes the voters, because one may have died only just now.
func (r *Route) checkQuorumWithout(id string, voters []Member) error {
	remaining := without(voters, id)
	switch len(remaining) {
	case len(voters):
		return nil
	case 0:
		return fmt.Errorf("%w: it is the last voter", ErrQuorumLoss)
	}
	var down []string
	live, results := 0, r.askProgress(remaining...)
	for range remaining {
		if p := <-results; p.err != nil {
			down = append(down, fmt.Sprintf("node %s (%s) is down", p.ID, p.PeerAddr))
		} else if live++; live > len(remaining)/2 {
			return nil
		}
	}
	slices.Sort(down)
	return fmt.Errorf("%w: %s, leaving %d of %d voters; restart or forget the nodes that are down first",
		ErrQuorumLoss, strings.Join(down, ", "), live, len(remaining))
}

// dropRemoved takes one node with a tombstone out of the group that this node leads.
// It checks the quorum again: a voter may have died since the tombstone was written, and
// older versions write it unchecked. The node keeps its vote until dropping it is safe.
func (g *Group) dropRemoved() (changed bool, err error) {
	n := g.node
	for _, id := range n.Removed() {
		// The meta group goes last: a node that leads another group needs the registry to
		// learn that it must resign.
		if id == n.id || !g.includes(id) || g.ID == MetaGroup && n.inDataGroup(id) || g.awaitsHandover(id) {
			continue
		}
		if err = g.route.checkQuorumWithout(id, g.voters()); err == nil {
			return true, g.await(g.raft.RemoveServer(raft.ServerID(id), 0, changeTimeout))
		}
		err = fmt.Errorf("node %s keeps its vote for now: %w", id, err)
	}
	if n.hasTombstone(n.id) && !g.awaitsHandover(n.id) {
		err = g.resign()
		return err == nil, err
	}
	return false, err
}

// confirmLeft returns nil if every group has committed a configuration without the node.
func (n *Node) confirmLeft(ctx context.Context, id string) error {
	for _, r := range n.requiredRoutes() {
		if !r.committedWithout(ctx, id) {
			return fmt.Errorf("node %s has not left group %d yet; keep it running", id, r.ID)
		}
	}
	return nil
}

func (r *Route) committedWithout(ctx context.Context, id string) bool {
	if g := r.local(); g != nil {
		return g.committedWithout(ctx, id)
	}
	_, left := r.leftAt(ctx, id)
	return left
}

// leftAt asks the leader for a committed index at which a node is not in the group.
func (r *Route) leftAt(ctx context.Context, id string) (index uint64, left bool) {
	reply, err := r.Call(ctx, callLeftAt, []byte(id))
	index, size := binary.Uvarint(reply)
	return index, err == nil && size > 0
}

func serveLeftAt(ctx context.Context, g *Group, _ string, id []byte) ([]byte, error) {
	if !g.committedWithout(ctx, string(id)) {
		return nil, nil
	}
	return binary.AppendUvarint(nil, g.fsm.applied.value.Load()), nil
}

// committedWithout reports whether a configuration without the node is committed. Raft
// exposes only the latest configuration, and not its index. But after ReadIndex the
// local log is a prefix of the leader's for the rest of the term, so it is enough that
// everything now in the log gets applied within that term.
func (g *Group) committedWithout(ctx context.Context, id string) bool {
	if g.includes(id) {
		return false
	}
	term := g.raft.CurrentTerm()
	if _, err := g.ReadIndex(ctx); err != nil || g.includes(id) {
		return false
	}
	last, err := g.logs.LastIndex()
	if err != nil {
		return false
	}
	for g.fsm.applied.value.Load() < last && g.raft.CurrentTerm() == term {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(readRetry):
		}
	}
	return g.raft.CurrentTerm() == term
}
