package membership

import (
	"context"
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

	unreachable map[string]time.Duration // by node ID
	warned      time.Time
}

// Run returns when the node stops.
func (r *Reaper) Run() {
	if r.After == 0 {
		return
	}
	wait.Every(r.Context, monitor.SurveyInterval, func() {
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

// observe adds one interval for each node that did not answer. Time without a leader does not
// count, since it may be this node that is cut off.
func (r *Reaper) observe(s monitor.Survey) {
	var elapsed time.Duration
	if r.metaLeader().ID != "" {
		elapsed = monitor.SurveyInterval
	}
	next := map[string]time.Duration{}
	for id, answer := range s {
		if answer.Supported == 0 && !r.Registry.IsRemoved(id) {
			next[id] = r.unreachable[id] + elapsed
		}
	}
	r.unreachable = next
}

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
	if r.isAlive(id) {
		delete(r.unreachable, id)
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context, cluster.ChangeTimeout)
	defer cancel()
	for _, group := range r.Groups.Required() { // it may have the only copy of committed entries
		if cluster.HasVoter(r.Groups.Servers(group), id) && r.Groups.ConfirmQuorum(ctx, group) != nil {
			return fmt.Errorf("group %d has no quorum", group)
		}
	}
	if err := r.admitRemoval(ctx, id); err != nil {
		return err
	}
	r.Log.Warn("removing an unreachable node from the cluster", "node", id, "unreachable", r.unreachable[id])
	return nil
}

// isAlive reports whether a node that misses the surveys is only slow, or cut off only from this one.
func (r *Reaper) isAlive(id string) bool {
	tracked := r.Groups.Placed() || cluster.HasVoter(r.Groups.Servers(meta), id)
	return tracked && r.Health.Silent(id) < monitor.DownAfter || r.reaches(id) || r.anyPeer(rpc.Reaches, id)
}
