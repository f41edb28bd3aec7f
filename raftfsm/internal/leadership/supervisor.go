package leadership

import (
	"context"
	"slices"
	"sync"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
)

const checkInterval = 500 * time.Millisecond

// Supervisor replaces this node as the leader where it sends heartbeats but serves badly: it
// cannot replicate to a majority, or its process is starved of CPU.
type Supervisor struct {
	Monitor *monitor.Monitor
	Groups  func() []*Group
}

// Run returns when ctx ends.
func (s Supervisor) Run(ctx context.Context) {
	var nextHandover time.Time
	for wait.Sleep(ctx, wait.UntilTick(checkInterval)) {
		var actions sync.WaitGroup
		starved := s.Monitor.CPU.Starved() && time.Now().After(nextHandover)
		for _, g := range s.Groups() {
			term := g.Term()
			if stalled := s.blockers(g); len(stalled) > 0 {
				actions.Go(func() { s.stepDown(g, term, stalled) })
			} else if starved && g.Leads() {
				actions.Go(func() { s.handOver(g) })
			}
		}
		actions.Wait()
		if starved {
			nextHandover = time.Now().Add(transferPause)
		}
	}
}

// blockers returns the stalled voters, if this node has no majority without them.
func (s Supervisor) blockers(g *Group) (stalled []cluster.Member) {
	followers := g.Stalls.update(g, s.Monitor.Unanswered)
	if len(followers) == 0 {
		return nil
	}
	quorum := len(g.Voters())/2 + 1
	live := slices.DeleteFunc(g.Voters(), func(m cluster.Member) bool { return followers[m.ID].term == 0 })
	for _, m := range live {
		limit := stepDownAfter
		if len(live) < quorum && !s.Monitor.Unanswered(m.ID) {
			limit *= 3 // it may only be slow, and no other majority is known
		}
		if g.Stalls.length(m.ID) >= limit {
			stalled = append(stalled, m)
		}
	}
	if 1+len(live)-len(stalled) >= quorum {
		return nil
	}
	return stalled
}

// stepDown does so unless the followers report faults of their own, which a new leader would not fix.
func (s Supervisor) stepDown(g *Group, term uint64, stalled []cluster.Member) {
	if slices.ContainsFunc(stalled, func(m cluster.Member) bool { return s.Monitor.Unanswered(m.ID) || g.Progress(g.ID, m).Err == nil }) {
		g.Env.Log.Warn("giving up leadership because only heartbeats reach the other voters; check the network's MTU", "group", g.ID)
		g.Transport.StepDown(term, func() bool { return g.Progress(g.ID, cluster.Member{ID: g.Env.NodeID}).CutOff })
	}
}

// handOver transfers a group to a voter with CPU time to spare, if there is one.
func (s Supervisor) handOver(g *Group) {
	survey := s.Monitor.Latest()
	if survey == nil {
		return
	}
	spare := slices.DeleteFunc(g.eligibleVoters(), func(m cluster.Member) bool { return (*survey)[m.ID].CPU != monitor.CPUSpare })
	for i := range spare {
		if next := spare[(i+int(g.ID))%len(spare)]; g.canTakeOver(next) {
			g.Env.Log.Warn("handing over leadership because this process is starved of CPU", "group", g.ID, "to", next.PeerAddr)
			s.Monitor.CPU.HoldDown()
			g.logFailure(g.Transfer(next))
			return
		}
	}
}
