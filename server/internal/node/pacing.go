package node

import (
	"fmt"
	"io"
	"time"
)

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
	for r := range n.hosted() {
		total += uint64(r.Engine.LogTime())
	}
	return total
}
