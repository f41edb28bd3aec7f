package session

import (
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
)

// markLifetime is how long the mark of another node's replica is used. An older one would be just as correct, but
// reads would be repeated for writes that were made long before them.
const markLifetime = 20 * time.Millisecond

// remoteMarks has the latest mark of each group that this node does not host. The reply to ordered reads brings
// a new one, so a busy node needs no round trip for them. It is safe for concurrent use.
type remoteMarks struct {
	byGroup [ring.MaxGroups]atomic.Pointer[receivedMark]
}

// remoteReplica is the state of a segment of ordered reads that another node answers.
type remoteReplica struct {
	used      bool
	mark      commands.RemoteMark
	unchanged int // of the first ops, as that node has reported
}

type receivedMark struct {
	commands.RemoteMark
	at time.Time
}

// recent returns the zero mark and false if there is none.
func (r *remoteMarks) recent(group int) (_ commands.RemoteMark, ok bool) {
	m := r.byGroup[group].Load()
	if m == nil || time.Since(m.at) > markLifetime {
		return commands.RemoteMark{}, false
	}
	return m.RemoteMark, true
}

// accept takes a group's reply to commands.RemoteMark.Check.
func (r *remoteMarks) accept(group int, reply resp.Reply) commands.MarkCheck {
	check, ok := commands.ParseMarkCheck(reply)
	if ok {
		r.byGroup[group].Store(&receivedMark{check.Now, time.Now()})
	}
	return check
}

// fetchMarks marks the replicas of segments at other nodes. One that does not answer soon keeps the zero mark, so all
// its keys count as changed.
func (x *executor) fetchMarks(segments []*segment) {
	ctx := x.backend.firstRead(false, false)
	var groups sync.WaitGroup
	for _, s := range segments {
		groups.Go(func() {
			replies, err := x.router.Cluster.Group(s.group).View(ctx, [][]byte{s.remote.mark.Check(nil)})
			if err == nil {
				s.remote.mark = x.backend.remoteMarks.accept(s.group, replies[0]).Now
			}
		})
	}
	groups.Wait()
}

// checkMark returns the read that follows the ordered reads of a segment at another node.
func (x *executor) checkMark(s *segment, ops []*op) []byte {
	names := make([]string, 0, len(ops))
	for _, o := range ops {
		names = x.node.Table.AppendMarkedNames(names, o.call.spec, o.call.args)
	}
	return s.remote.mark.Check(names)
}

// countUnchanged returns how many of the first ops the reply to checkMark shows to be unchanged.
func (x *executor) countUnchanged(ops []*op, check commands.MarkCheck) int {
	if check.Idle {
		return len(ops)
	}
	var names []string
	for n, o := range ops {
		names = x.node.Table.AppendMarkedNames(names, o.call.spec, o.call.args)
		if len(names) > check.Unchanged {
			return n
		}
	}
	return len(ops)
}
