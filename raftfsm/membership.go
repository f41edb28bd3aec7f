package raftfsm

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/peer"
)

// Who belongs to the cluster stands in the registry; each group's leader brings
// its group's Raft configuration to that, one change at a time: a newcomer is
// first a non-voter, then, once it has caught up, a voter. A node that is
// removed leaves a mark, and only that mark or an up-to-date placement removes it
// from a configuration: a registry that lags can never do so.

const (
	memberInterval = 300 * time.Millisecond // between two looks at the membership
	changeTimeout  = 5 * time.Second        // for one change of a configuration
)

// Members are the nodes of the cluster as this node's registry knows them, by id.
func (n *Node) Members() []Member {
	var out []Member
	gone := n.registry.list(gonePrefix)
	for id, text := range n.registry.list(nodePrefix) {
		var m Member
		if _, removed := gone[id]; !removed && json.Unmarshal([]byte(text), &m) == nil { // one may register while it is removed
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Removed are the ids of nodes that were taken out of the cluster for good.
func (n *Node) Removed() []string {
	return slices.Sorted(maps.Keys(n.registry.list(gonePrefix)))
}

func (n *Node) put(ctx context.Context, name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	text := string(b)
	return n.change(ctx, change{Name: name, Value: &text})
}

func (n *Node) change(ctx context.Context, changes ...change) error {
	cmds := make([][]byte, len(changes))
	for i, c := range changes {
		b, err := json.Marshal(c)
		if err != nil {
			return err
		}
		cmds[i] = b
	}
	_, err := n.Group(MetaGroup).Propose(ctx, cmds)
	return err
}

// keepMembership keeps this node's own addresses in the registry.
func (n *Node) keepMembership() {
	t := time.NewTicker(memberInterval)
	defer t.Stop()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-t.C:
		}
		known := slices.Contains(n.Members(), n.self()) && n.Zone(n.id) == n.cfg.Zone
		if _, gone := n.registry.list(gonePrefix)[n.id]; known || gone {
			continue
		}
		if err := n.register(); err != nil {
			n.log.Debug("not registered yet", "error", err)
		}
	}
}

// register puts this node into the registry as it is now. Where it knows no leader it asks
// the others to do so, whoever runs at the addresses that it knows: it may have another one than
// before, and then the leader looks for it at the old one.
func (n *Node) register() error {
	meta := n.Group(MetaGroup).raft
	if _, leader := meta.LeaderWithID(); leader != "" {
		ctx, cancel := context.WithTimeout(n.ctx, changeTimeout)
		defer cancel()
		return n.registerMember(ctx, n.joinRequest())
	}
	body, err := json.Marshal(n.joinRequest())
	if err != nil {
		return err
	}
	servers := meta.GetConfiguration().Configuration().Servers
	for _, addr := range append(others(servers, n.cfg.Join), n.cfg.Join...) { // all may have moved at once
		if addr == n.cfg.PeerAdvertise {
			continue
		}
		if _, err = n.caller.Call(peer.Addressee{Addr: addr}, verbJoin, body, joinTimeout); err == nil {
			return nil
		}
	}
	return err
}

// keepMembers brings the group's configuration to what the registry says, while
// this node leads the group.
func (g *Group) keepMembers() {
	t := time.NewTimer(memberInterval)
	defer t.Stop()
	succession, warned := succession{group: g, attempt: time.Now()}, time.Time{}
	for {
		select {
		case <-g.closed:
			return
		case <-t.C:
			t.Reset(g.node.idle.pollDelay(g.ID, memberInterval))
		}
		if g.ready.Load() == 0 {
			succession.yieldIfReplaying()
			continue
		}
		succession.yieldIfUnreachable()
		changed, err := g.dropRemoved()
		if !changed { // a removal that has to wait must not hold up a replacement
			postponed := err
			changed, err = g.reconcile()
			err = cmp.Or(err, postponed)
		}
		if g.ID == MetaGroup {
			err = cmp.Or(err, g.node.reassignRemoved())
		}
		if err != nil && !leaderChanged(err) && time.Since(warned) > changeTimeout {
			g.node.log.Warn("membership could not be changed", "group", g.ID, "error", err)
			warned = time.Now()
		}
		if !changed && err == nil {
			succession.spread()
		}
	}
}

// leaderChanged reports whether err only means that the next leader has to make the change.
func leaderChanged(err error) bool {
	return errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrLeadershipLost) ||
		errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrRaftShutdown)
}

// updateAddress changes the address of at most one member.
func (g *Group) updateAddress() (changed bool, err error) {
	current := map[string]raft.Server{}
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		current[string(s.ID)] = s
	}
	members := g.node.Members()
	for _, m := range members {
		addr := raft.ServerAddress(m.PeerAddr)
		if s, in := current[m.ID]; in && s.Address != addr {
			if other, found := displaced(current, members, addr); found {
				return true, g.move(other, nowhere+addr)
			}
			return true, g.move(s, addr)
		}
	}
	return false, nil
}

// displaced finds the member that a configuration still has at an address which it has left.
// It has to go from there before another one comes: raft takes no address twice, and two nodes
// may have changed places.
func displaced(current map[string]raft.Server, members []Member, addr raft.ServerAddress) (raft.Server, bool) {
	for _, m := range members {
		if s := current[m.ID]; s.Address == addr && m.PeerAddr != string(addr) {
			return s, true
		}
	}
	return raft.Server{}, false
}

// nowhere begins the address of a displaced member until it has its new one. Nobody can be
// reached there.
const nowhere = "left:"

// move gives a member of the group another address, and leaves it its vote.
func (g *Group) move(s raft.Server, addr raft.ServerAddress) error {
	if s.Suffrage == raft.Voter {
		return g.await(g.raft.AddVoter(s.ID, addr, 0, changeTimeout))
	}
	return g.await(g.raft.AddNonvoter(s.ID, addr, 0, changeTimeout))
}

// voters are the nodes that vote in the group, by id; their client addresses
// are not filled in.
func (g *Group) voters() []Member { return votersOf(g.servers()) }

func votersOf(servers []Server) []Member {
	var voters []Member
	for _, s := range servers {
		if s.Voter {
			voters = append(voters, Member{ID: s.ID, PeerAddr: s.PeerAddr})
		}
	}
	slices.SortFunc(voters, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return voters
}

// changeLimit is changeTimeout, or the time left in ctx if that is less.
func changeLimit(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(changeTimeout, max(time.Until(end), time.Millisecond))
	}
	return changeTimeout
}
