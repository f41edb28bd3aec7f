package session

import (
	"context"
	"math"
	"slices"

	"coordd/commands/shard"
)

// A pipeline is gated if it may have to wait before it is proposed: for its turn (package ordering),
// as a runaway script, or for a script to be copied to its group. Usually it need not. So gated
// pipelines share a joint request too, and those that do have to wait leave it.

// gate passes the members that cannot be proposed now to their connections' goroutines.
func (j *jointRequest) gate(g shard.Group) {
	ready := j.members[:0]
	for i, m := range j.members {
		x, stays := &m.s.exec, false
		j.confine(j.members[i:i+1], func() { stays = x.mayJoinScripts(g, m.share) && x.turn.Ready() })
		if !stays {
			m.s.batched.left.Store(0)
			m.s.resume()
			continue
		}
		m.scripts = x.beginScripts(m.share)
		ready = append(ready, m)
	}
	clear(j.members[len(ready):])
	j.members = ready
}

// commit proposes the members' commands. Once they are queued, other connections may follow them.
func (j *jointRequest) commit(ctx context.Context, g shard.Group, cmds [][]byte) ([][]byte, error) {
	if !j.gated {
		return g.Propose(ctx, cmds)
	}
	j.h.order.Flush()
	return g.ProposeNotify(ctx, cmds, func() {
		for _, m := range j.members {
			m.s.turn.Pass(math.MaxUint64)
		}
	})
}

// mayJoinScripts reports whether the scripts of a share, if it has any, need none of the waits in propose.
func (x *executor) mayJoinScripts(g shard.Group, sh *share) bool {
	if sh.scripts == 0 {
		return true
	}
	if g.Engine() == nil || !x.node.Replication.Batches() || x.node.Observer.Monitor() != nil || slices.ContainsFunc(sh.calls, x.isHeld) {
		return false
	}
	return x.router.Sole || x.backend.scripts.Checked(sh.group, x.digests(sh.calls))
}
