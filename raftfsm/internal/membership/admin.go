package membership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"coordd/internal/longlock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

const (
	retryInterval = 50 * time.Millisecond
	// refusalGrace delays a refusal, for a node that has just restarted or is about to be promoted.
	refusalGrace = 3 * cluster.MembershipInterval
)

// Admin removes and drains nodes. Both have three steps: the meta group's leader checks the change
// and records it in the registry, the groups act on it, and the caller waits for the result.
type Admin struct {
	*View
	departure *Departure
	syncDrain func(context.Context) error // see leadership.Drain.Sync
	leadsMeta func() bool
	admitting longlock.Mutex // held from the check of a change until it is in the registry
}

// NewAdmin returns an Admin that answers other nodes through s. leadsMeta reports whether this
// node serves as the meta group's leader.
func NewAdmin(v *View, d *Departure, syncDrain func(context.Context) error, leadsMeta func() bool, s *rpc.Server) *Admin {
	a := &Admin{View: v, departure: d, syncDrain: syncDrain, leadsMeta: leadsMeta}
	s.Handle(rpc.Remove, a.serveAdmission(a.admitRemoval))
	s.Handle(rpc.Drain, a.serveAdmission(a.admitDrain))
	s.Handle(rpc.SyncDrain, a.serveQuestion(a.knowsAsLeader))
	s.Handle(rpc.Reaches, a.serveQuestion(func(_ context.Context, id string) (bool, error) { return v.reaches(id), nil }))
	return a
}

// Remove implements raftfsm.Node.Remove.
func (a *Admin) Remove(ctx context.Context, id string) error {
	if err := a.Registry.Sync(ctx); err != nil {
		return err
	}
	if a.isUnknown(id) {
		return fmt.Errorf("%w %s", ErrUnknownNode, id)
	}
	if id == a.Self.ID {
		return errors.New("a node cannot remove itself; ask another one")
	}
	if err := a.RequestRemoval(ctx, id); err != nil {
		return err
	}
	return a.retry(ctx, func() error { return a.confirmLeft(ctx, id) })
}

func isRefusal(err error) bool {
	return errors.Is(err, ErrQuorumLoss) || errors.Is(err, ErrNoEligibleLeader)
}

// RequestRemoval returns once a node has a tombstone.
func (a *Admin) RequestRemoval(ctx context.Context, id string) error {
	return a.retry(ctx, func() error {
		if a.Registry.IsRemoved(id) {
			return nil
		}
		return a.onMetaLeader(ctx, rpc.Remove, id, a.admitRemoval)
	})
}

func (a *Admin) admitRemoval(ctx context.Context, id string) error {
	return a.admit(ctx, id, a.Registry.IsRemoved, a.checkRemoval, a.Registry.MarkRemoved)
}

// Drain implements raftfsm.Node.Drain.
func (a *Admin) Drain(ctx context.Context, id string) error {
	if err := a.checkMember(ctx, id); err != nil {
		return err
	}
	if err := a.retry(ctx, func() error { return a.onMetaLeader(ctx, rpc.Drain, id, a.admitDrain) }); err != nil {
		return err
	}
	return a.retry(ctx, func() error {
		if a.anyPeer(rpc.SyncDrain, id) {
			return fmt.Errorf("node %s is marked as drained, but has not handed over all groups yet", id)
		}
		return a.confirmLeadsNothing(ctx, id)
	})
}

// Undrain implements raftfsm.Node.Undrain.
func (a *Admin) Undrain(ctx context.Context, id string) error {
	if err := a.checkMember(ctx, id); err != nil {
		return err
	}
	if err := a.Registry.SetDrained(ctx, id, false); err != nil {
		return err
	}
	a.anyPeer(rpc.SyncDrain, id) // so that a failover right afterwards can choose the node
	return a.syncDrain(ctx)
}

func (a *Admin) checkMember(ctx context.Context, id string) error {
	if err := a.Registry.Sync(ctx); err != nil {
		return err
	}
	if _, known := a.Groups.Nodes()[id]; !known || a.Registry.IsRemoved(id) {
		return fmt.Errorf("%w %s", ErrUnknownNode, id)
	}
	return nil
}

func (a *Admin) admitDrain(ctx context.Context, id string) error {
	return a.admit(ctx, id, a.Registry.IsDrained, a.checkDrain, func(ctx context.Context, id string) error {
		return a.Registry.SetDrained(ctx, id, true)
	})
}

// confirmLeadsNothing returns nil if every group has a working leader other than id.
func (a *Admin) confirmLeadsNothing(ctx context.Context, id string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // so that unfinished checks do not pile up over retries
	err := checkGroups(a.Groups.Required(), func(group uint32) error {
		if servers := a.Groups.Servers(group); len(servers) > 0 && !cluster.HasServer(servers, id) {
			return nil
		}
		if err := a.Groups.ConfirmQuorum(ctx, group); err != nil {
			return err
		}
		if leader, _ := a.Groups.Leader(group); leader.ID == id || leader.ID == "" {
			return fmt.Errorf("node %s is marked as drained, but has not handed over group %d yet", id, group)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.syncDrain(ctx)
}

// knowsAsLeader catches up with the registry, and reports whether id leads any group as far as
// this node knows.
func (a *Admin) knowsAsLeader(ctx context.Context, id string) (bool, error) {
	err := a.syncDrain(ctx)
	return slices.ContainsFunc(a.Groups.Required(), func(group uint32) bool {
		leader, _ := a.Groups.Leader(group)
		return leader.ID == id
	}), err
}

// retry repeats attempt until it succeeds, is refused or runs out of time.
func (a *Admin) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if err == nil || isRefusal(err) || !a.pause(ctx) {
			return err
		}
	}
}

// pause waits between two attempts. It returns false if there should be no more.
func (a *Admin) pause(ctx context.Context) bool {
	select {
	case <-time.After(retryInterval):
		return true
	case <-ctx.Done():
	case <-a.Context.Done():
	case <-a.departure.Left:
	}
	return false
}

// admission checks and records a change to the node with that ID.
type admission func(ctx context.Context, id string) error

// onMetaLeader runs an admission on the meta group's leader, which serves it as v, so that
// concurrent ones see one another.
func (a *Admin) onMetaLeader(ctx context.Context, v peer.Verb, id string, admit admission) error {
	leader := a.metaLeader()
	if leader.ID == "" {
		return cluster.ErrUnavailable
	}
	if leader.ID != a.Self.ID {
		_, err := a.Peers.Call(leader, v, []byte(id), cluster.ChangeLimit(ctx))
		return err
	}
	return admit(ctx, id)
}

func (a *Admin) serveAdmission(admit admission) func(rpc.Request) ([]byte, error) {
	return func(r rpc.Request) ([]byte, error) {
		if !a.leadsMeta() {
			return nil, cluster.ErrNotLeader
		}
		ctx, cancel := context.WithTimeout(a.Context, cluster.ChangeTimeout)
		defer cancel()
		return nil, admit(ctx, string(r.Body))
	}
}

// admit records a change if check passes, unless it is done already.
func (a *Admin) admit(ctx context.Context, id string, done func(id string) bool, check func(id string) error, record admission) error {
	a.admitting.Lock()
	defer a.admitting.Unlock()
	for began := time.Now(); ; {
		if err := a.Registry.Sync(ctx); err != nil || done(id) {
			return err
		}
		last := time.Since(began) > refusalGrace
		switch err := check(id); {
		case err == nil:
			return record(ctx, id)
		case a.Context.Err() != nil:
			return cluster.ErrStopping // the probes failed for that reason; the next leader decides
		case last || !a.pause(ctx):
			return err
		}
	}
}

// anyPeer asks all other nodes a question about node id, waits for them, and reports whether any
// said yes. Nodes that do not answer in time are ignored.
func (a *Admin) anyPeer(v peer.Verb, id string) (yes bool) {
	peers := cluster.Without(slices.Collect(maps.Values(a.Groups.Nodes())), a.Self.ID)
	answers := rpc.FanOut(peers, func(m cluster.Member) bool {
		reply, _ := a.Peers.Call(m, v, []byte(id), monitor.ProbeTimeout)
		return string(reply) == "true"
	})
	for range peers {
		yes = <-answers || yes
	}
	return yes
}

// serveQuestion answers anyPeer.
func (a *Admin) serveQuestion(answer func(ctx context.Context, id string) (bool, error)) func(rpc.Request) ([]byte, error) {
	return func(r rpc.Request) ([]byte, error) {
		if !a.Groups.Hosts(meta) {
			return nil, cluster.ErrStarting
		}
		ctx, cancel := context.WithTimeout(a.Context, monitor.ProbeTimeout)
		defer cancel()
		yes, err := answer(ctx, string(r.Body))
		return strconv.AppendBool(nil, yes), err
	}
}
