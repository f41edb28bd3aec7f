// Package membership adds, drains, removes and replaces nodes, and moves replicas.
//
// The registry says what should be. Admin checks and records changes to it, on the meta group's
// leader. Each group's leader runs a Reconciler, which moves its Raft configuration toward the
// registry one change at a time. Only a tombstone or an up-to-date placement removes a node from
// a configuration, so a registry that lags never does.
package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/rpc"
)

// Errors that leave everything unchanged. Package raftfsm documents them.
var (
	ErrUnknownNode      = errors.New("unknown node")
	ErrQuorumLoss       = rpc.NewError("removing the node would lose the quorum")
	ErrNoEligibleLeader = rpc.NewError("no other node could lead")
)

var errLastMember = fmt.Errorf("%w: it is the last live member", ErrQuorumLoss)

// Groups is a node's view of the groups; see route.Table.
type Groups interface {
	Required() []uint32
	Hosts(group uint32) bool
	Leader(group uint32) (_ cluster.Member, term uint64)
	Servers(group uint32) []cluster.Server
	Nodes() map[string]cluster.Member
	Placed() bool
	ConfirmQuorum(ctx context.Context, group uint32) error
	HasLeft(ctx context.Context, group uint32, id string) bool
}

// Health tells how other nodes are doing; see monitor.Monitor.
type Health interface {
	Progress(group uint32, node cluster.Member) monitor.Progress
	Silent(id string) time.Duration
}

// View is the cluster as one node sees it. Its methods answer questions and change nothing.
type View struct {
	Context  context.Context // ends when the node stops
	Self     cluster.Member
	Join     []string
	Registry *registry.Client
	Groups   Groups
	Health   Health
	Peers    rpc.Client
	Log      *slog.Logger
}

const meta = cluster.MetaGroup

func (v *View) metaLeader() cluster.Member {
	leader, _ := v.Groups.Leader(meta)
	return leader
}

func (v *View) inMetaGroup(id string) bool { return cluster.HasServer(v.Groups.Servers(meta), id) }

// isUnknown reports whether this node's registry has no trace of a node. If the registry is up to
// date and the node has belonged to the cluster, its tombstone has been pruned.
func (v *View) isUnknown(id string) bool {
	_, registered := v.Registry.Member(id)
	return !registered && !v.inMetaGroup(id) && !v.Registry.IsRemoved(id) // an initial voter may not have registered
}

// inDataGroup reports whether any data group may include a node.
func (v *View) inDataGroup(id string) bool {
	return slices.ContainsFunc(v.Groups.Required()[1:], func(group uint32) bool {
		servers := v.Groups.Servers(group)
		return cluster.HasServer(servers, id) || len(servers) == 0 && !v.Groups.Hosts(group)
	})
}

// knownAddresses returns all addresses at which other members may be. The members have no IDs.
func (v *View) knownAddresses() (nodes []cluster.Member) {
	for _, addr := range cluster.Addresses(v.Groups.Servers(meta), v.Self.PeerAddr, v.Join) {
		if addr != v.Self.PeerAddr {
			nodes = append(nodes, cluster.Member{PeerAddr: addr})
		}
	}
	return nodes
}

// liveMembers returns the members that have answered recently.
func (v *View) liveMembers() []cluster.Member {
	return slices.DeleteFunc(v.Registry.Members(), func(m cluster.Member) bool { return v.Health.Silent(m.ID) > monitor.DownAfter })
}

// responds reports whether a node is up and has a replica of a group.
func (v *View) responds(group uint32, m cluster.Member) bool {
	return v.Health.Progress(group, m).Err == nil
}

func (v *View) probe(group uint32, nodes []cluster.Member) <-chan monitor.Progress {
	return rpc.FanOut(nodes, func(m cluster.Member) monitor.Progress { return v.Health.Progress(group, m) })
}

// reaches reports whether a member answers this node. It may do so on an established
// connection although its name now resolves to another machine.
func (v *View) reaches(id string) bool {
	m, known := v.Groups.Nodes()[id]
	if !known || id == v.Self.ID {
		return known
	}
	_, err := v.Peers.Call(m, rpc.Hello, nil, monitor.ProbeTimeout)
	return err == nil
}

// checkQuorumWithout returns ErrQuorumLoss if taking id out of voters leaves no live
// majority. It probes the voters, because one may have died only just now.
func (v *View) checkQuorumWithout(group uint32, id string, voters []cluster.Member) error {
	remaining := cluster.Without(voters, id)
	switch len(remaining) {
	case len(voters):
		return nil
	case 0:
		return fmt.Errorf("%w: it is the last voter", ErrQuorumLoss)
	}
	var down []string
	live, results := 0, v.probe(group, remaining)
	for range remaining {
		if p := <-results; p.Err != nil {
			down = append(down, fmt.Sprintf("node %s (%s) is down", p.ID, p.PeerAddr))
		} else if live++; live > len(remaining)/2 {
			return nil
		}
	}
	slices.Sort(down)
	return fmt.Errorf("%w: %s, leaving %d of %d voters; restart or forget the nodes that are down first",
		ErrQuorumLoss, strings.Join(down, ", "), live, len(remaining))
}

// checkOtherLeader returns ErrNoEligibleLeader unless a group has a live voter other than id
// that is not drained.
func (v *View) checkOtherLeader(group uint32, id string) error {
	servers := v.Groups.Servers(group)
	if v.Groups.Placed() && !cluster.HasServer(servers, id) {
		return nil
	}
	voters := cluster.Without(v.Registry.Staying(servers), id)
	if len(voters) == 0 {
		return fmt.Errorf("%w: it is the only voter", ErrNoEligibleLeader)
	}
	var reasons []string
	results := v.probe(group, voters)
	for range voters {
		p, state := <-results, "down"
		if v.Registry.IsDrained(p.ID) {
			state = "drained"
		} else if p.Err == nil {
			return nil
		}
		reasons = append(reasons, fmt.Sprintf("node %s (%s) is %s", p.ID, p.PeerAddr, state))
	}
	slices.Sort(reasons)
	return fmt.Errorf("%w: it is the last eligible node, as %s", ErrNoEligibleLeader, strings.Join(reasons, ", "))
}

// checkRemoval refuses a removal that would lose a quorum, or make a drained node lead. It checks
// every group as it will be after the removals already under way.
func (v *View) checkRemoval(id string) error {
	err := checkGroups(v.Groups.Required(), func(group uint32) error { return v.checkRemovalFrom(group, id) })
	if err != nil {
		return err
	}
	if v.Registry.IsDrained(id) || !v.Registry.AnyDrained() || !v.reaches(id) {
		return nil
	}
	return checkGroups(v.Groups.Required(), func(group uint32) error {
		if err := v.checkOtherLeader(group, id); err != nil && !v.canHandOver(group, id) {
			return err
		}
		return nil
	})
}

// checkRemovalFrom refuses a removal that would lose one group's quorum.
func (v *View) checkRemovalFrom(group uint32, id string) error {
	servers := v.Groups.Servers(group)
	if len(servers) == 0 {
		return fmt.Errorf("group %d: %w", group, cluster.ErrUnavailable)
	}
	voters := v.Registry.Staying(servers)
	if len(voters) == 0 && !v.hasSuccessor(id) { // all voters are waiting to hand the group over
		return errLastMember
	}
	err := v.checkQuorumWithout(group, id, voters)
	if err == nil || v.canHandOver(group, id) {
		return nil
	}
	// Pending removals may be waiting for several dead voters to be removed, one by one.
	if pending := len(cluster.Voters(servers)) > len(voters); !pending || len(voters) == 1 || v.responds(group, voters[cluster.Index(voters, id)]) {
		return err
	}
	return nil
}

// canHandOver reports whether id is a group's only voter and can copy it to another node.
func (v *View) canHandOver(group uint32, id string) bool {
	voters := v.Registry.Staying(v.Groups.Servers(group))
	return v.Registry.Placement().Replicas[group] != nil && len(voters) == 1 && voters[0].ID == id && v.responds(group, voters[0]) &&
		v.hasSuccessor(id)
}

// hasSuccessor reports whether a member other than id is up and is to stay.
func (v *View) hasSuccessor(id string) bool {
	return slices.ContainsFunc(cluster.Without(v.liveMembers(), id), func(m cluster.Member) bool { return v.responds(meta, m) })
}

// checkDrain refuses a drain unless every group has another node that could lead, or can get one.
func (v *View) checkDrain(id string) error {
	return checkGroups(v.Groups.Required(), func(group uint32) error {
		if err := v.checkOtherLeader(group, id); err != nil && !v.canRelocate(group, id) {
			return err
		}
		return nil
	})
}

// canRelocate reports whether draining id leaves a placed group with only drained nodes
// while another is up. The application then has to assign the group elsewhere.
func (v *View) canRelocate(group uint32, id string) bool {
	candidate := func(other string) bool { return other != id && v.Registry.MayLead(other) }
	assigned := v.Registry.Placement().Replicas[group]
	return assigned != nil && !slices.ContainsFunc(assigned, candidate) &&
		slices.ContainsFunc(v.Registry.Members(), func(m cluster.Member) bool { return candidate(m.ID) && v.reaches(m.ID) })
}

// confirmLeft returns nil if every group has committed a configuration without a node.
func (v *View) confirmLeft(ctx context.Context, id string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // so that unfinished checks do not pile up over retries
	return checkGroups(v.Groups.Required(), func(group uint32) error {
		if !v.Groups.HasLeft(ctx, group, id) {
			return fmt.Errorf("node %s has not left group %d yet; keep it running", id, group)
		}
		return nil
	})
}

// Departed returns the removed nodes that have left the meta group, which is the last step.
func (v *View) Departed() []string { return slices.DeleteFunc(v.Registry.Removed(), v.inMetaGroup) }
