package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"coordd/commands/session"
	"coordd/store"
)

// maxExports bounds the backups and exports that a node runs at once. Each pins the old
// version of every key that is written meanwhile.
const maxExports = 4

// frozenGroup is an immutable view of one data group.
type frozenGroup struct {
	id   int
	view *store.Frozen
}

// freezeGroups returns views that contain every write acknowledged before the call, in
// group order. The caller must call release. The text of an error is a RESP error reply.
func (n *Node) freezeGroups(ctx context.Context) (groups []frozenGroup, release func(), err error) {
	if n.exports.Add(1) > maxExports {
		n.exports.Add(-1)
		return nil, nil, fmt.Errorf("ERR %d backups or exports are already running on this node; try again later", maxExports)
	}
	release = func() {
		for _, g := range groups {
			g.view.Release()
		}
		n.exports.Add(-1)
	}
	ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
	defer cancel()
	for id := firstGroup; id <= n.groups; id++ {
		if _, err := n.raft.Group(uint32(id)).ReadIndex(ctx); err != nil {
			release()
			return nil, nil, errors.New(session.NoLeader(n.settings.RequestTimeout))
		}
	}
	for id := firstGroup; id <= n.groups; id++ { // a second loop keeps the views close in time
		groups = append(groups, frozenGroup{id, n.engines[id].Freeze()})
	}
	return groups, release, nil
}

// While the node is busy, an export works for exportSlice and then sleeps exportSleepFactor
// times as long, which protects client latency on machines with few cores.
const (
	exportSlice       = 250 * time.Microsecond
	exportSleepFactor = 15
)

// pacedWriter slows the goroutine that writes to it while the node has other work, and
// fails once the node stops.
type pacedWriter struct {
	w     io.Writer
	node  *Node
	seen  uint64    // the node's activity after the last slice
	began time.Time // start of this slice
}

func (n *Node) paced(w io.Writer) io.Writer {
	return &pacedWriter{w: w, node: n, seen: n.workDone(), began: time.Now()}
}

// Write implements io.Writer.
func (p *pacedWriter) Write(b []byte) (int, error) {
	if worked := time.Since(p.began); worked >= exportSlice {
		if err := p.node.running.Err(); err != nil {
			return 0, fmt.Errorf("the node is stopping: %w", err)
		}
		if activity := p.node.workDone(); activity != p.seen {
			p.seen = activity
			time.Sleep(exportSleepFactor * min(worked, 4*exportSlice)) // anything longer was I/O
		}
		p.began = time.Now()
	}
	return p.w.Write(b)
}

// workDone changes when the node answers commands or applies entries. Unlike Activity it
// does no I/O.
func (n *Node) workDone() uint64 {
	total := n.handler.Stats().Commands
	for _, e := range n.engines[firstGroup:] {
		total += uint64(e.LogTime())
	}
	return total
}
