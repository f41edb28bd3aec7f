package membership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
)

// DefaultMinLive is Reaper.MinLive for a node that was not told the size of its cluster.
const DefaultMinLive = 3

// Reaper removes members that have been unreachable for too long. Every node measures that time,
// so that a new leader does not start over, but only the meta group's leader acts on it. The
// removal is an ordinary one, which a minority cannot commit.
type Reaper struct {
	*Admin
	After   time.Duration          // 0: never
	MinLive int                    // members that must answer
	Survey  func() *monitor.Survey // see monitor.Monitor.Latest
	Dialer  rpc.Dialer

	unreachable map[string]time.Duration // by node ID
	warned      time.Time
}

// Run returns when the node stops.
func (r *Reaper) Run() {
	if r.After == 0 {
		return
	}
	wait.EveryTick(r.Context, monitor.SurveyInterval, func() {
		if s := r.Survey(); s != nil {
			r.observe(*s)
		}
		for _, id := range slices.Sorted(maps.Keys(r.unreachable)) {
			if r.unreachable[id] <= max(r.After, monitor.DownAfter) || !r.leadsMeta() {
				continue
			}
			if err := r.reap(id); err != nil && time.Since(r.warned) > time.Minute {
				r.Log.Warn("an unreachable node cannot be removed yet", "node", id, "reason", err)
				r.warned = time.Now()
			}
		}
	})
}

// observe adds one interval for each node that did not answer. Time does not count while the meta
// group or one in which the node votes has no leader: it may be this node that is cut off, and
// nodes that went away together tend to return together.
func (r *Reaper) observe(s monitor.Survey) {
	next := map[string]time.Duration{}
	for id, answer := range s {
		if answer.Supported != 0 || r.Registry.IsRemoved(id) {
			continue
		}
		next[id] = r.unreachable[id]
		if !slices.ContainsFunc(r.groupsOf(id), r.lacksLeader) {
			next[id] += monitor.SurveyInterval
		}
	}
	r.unreachable = next
}

// groupsOf returns the meta group and the data groups in which a node votes.
func (r *Reaper) groupsOf(id string) []uint32 {
	return slices.DeleteFunc(r.Groups.Required(), func(group uint32) bool {
		return group != meta && !cluster.HasVoter(r.Groups.Servers(group), id)
	})
}

func (r *Reaper) lacksLeader(group uint32) bool {
	leader, _ := r.Groups.Leader(group)
	return leader.ID == ""
}

var errAlive = errors.New("the node answers")

// reap removes a node, unless it turns out to be alive.
func (r *Reaper) reap(id string) error {
	others := slices.DeleteFunc(r.Registry.Members(), func(m cluster.Member) bool { return r.unreachable[m.ID] > 0 })
	live, results := 0, r.probe(meta, others)
	for range others {
		if p := <-results; p.Err == nil {
			live++
		}
	}
	if live < r.MinLive {
		return fmt.Errorf("%d members are up, and %d must remain", live, r.MinLive)
	}
	ctx, cancel := context.WithTimeout(r.Context, cluster.ChangeTimeout)
	defer cancel()
	if err := r.confirmQuorums(ctx, r.groupsOf(id)); err != nil { // it may have the only copy of committed entries
		return err
	}
	switch err := r.admit(ctx, id, r.Registry.IsRemoved, r.checkRemoval, r.removeIfDead); {
	case err == nil:
		r.Log.Warn("removing an unreachable node from the cluster", "node", id, "unreachable", r.unreachable[id])
	case !errors.Is(err, errAlive):
		return err
	}
	delete(r.unreachable, id)
	return nil
}

// removeIfDead asks for the node after every other check, and does not wait for a new leader, so
// that the answer is still true when the tombstone is written.
func (r *Reaper) removeIfDead(_ context.Context, id string) error {
	if r.isAlive(id) || r.hasJustReturned(id) {
		return errAlive
	}
	ctx, cancel := context.WithTimeout(r.Context, monitor.ProbeTimeout) // the probes may have used up the caller's time
	defer cancel()
	return r.Registry.MarkRemoved(ctx, id)
}

// lastConnectTimeout allows for one round trip only, because a node that returns meanwhile is still removed.
const lastConnectTimeout = 250 * time.Millisecond

// hasJustReturned asks on a new connection. After an outage the shared one waits for a retransmission.
// The handshake takes several round trips, so it gets its time only if the port is reachable.
func (r *Reaper) hasJustReturned(id string) bool {
	node := r.Groups.Nodes()[id]
	ctx, cancel := context.WithTimeout(r.Context, lastConnectTimeout)
	defer cancel()
	conn, err := r.Dialer.Link.Connect(ctx, "tcp", node.PeerAddr)
	if err != nil {
		return false
	}
	conn.Close()
	client := r.Dialer.NewClient()
	defer client.Close()
	_, err = client.Call(node, rpc.Hello, nil, monitor.ProbeTimeout)
	return err == nil
}

// isAlive reports whether a node that misses the surveys is only slow, or cut off only from this one.
func (a *Admin) isAlive(id string) bool {
	if a.reaches(id) || a.anyPeer(rpc.Reaches, id) {
		return true
	}
	tracked := a.Groups.Placed() || cluster.HasVoter(a.Groups.Servers(meta), id)
	return tracked && a.Health.Silent(id) < monitor.DownAfter
}
