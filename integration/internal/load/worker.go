package load

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// A worker is one client: it works at its home node, and elsewhere while that
// is down.
type worker struct {
	*Workload
	home  int
	owner string
	rand  *rand.Rand
	think time.Duration // if not 0, it replaces ThinkTime
	id    int           // in the history; a new one after each unknown outcome
	// crosses says that transactions across groups hold its keys. A fault of any node may then
	// time its requests out, because that node holds keys for longer.
	crosses bool
	// contention decides whether they may time out without a fault.
	contended bool
	// halfCloses says that it closes its sending side after a request, as nc -N does.
	halfCloses bool

	conn    *cluster.Client
	node    int   // that conn leads to
	dialled sight // of that node
	count   int
}

// run repeats an operation until the workload is halted.
func (c *worker) run(operate func()) {
	defer c.leave()
	for {
		select {
		case <-c.stop:
			return
		case <-time.After(time.Duration(c.rand.Int64N(int64(cmp.Or(c.think, c.ThinkTime))))):
		}
		c.held.RLock()
		if c.connect() {
			operate()
		}
		c.held.RUnlock()
	}
}

// connect makes sure that there is a connection, home if that can be.
func (c *worker) connect() bool {
	if c.conn != nil && c.node != c.home && !c.Board.down(c.home) {
		c.hangUp()
	}
	if c.conn != nil {
		return true
	}
	for i := range c.addrs {
		node := (c.home + i) % len(c.addrs)
		before := c.Board.look(node)
		if c.Board.down(node) {
			continue
		}
		conn, err := c.Dial(c.addrs[node])
		if err == nil {
			c.conn, c.node, c.dialled = conn, node, before
			return true
		}
		if !c.Board.touched(before) {
			c.book.fault("node %d, which nobody hurt, could not be connected to: %v", node+1, err)
		}
	}
	select {
	case <-c.stop:
	case <-time.After(dialPause):
	}
	return false
}

func (c *worker) leave() {
	if c != nil && c.conn != nil {
		c.hangUp()
	}
}

func (c *worker) hangUp() {
	c.conn.Close()
	c.conn = nil
}

// operate does one operation and writes down what came of it.
func (c *worker) operate() {
	tr := c.book.begin(c.rand)
	c.count++
	args := tr.kind.next(c.rand, tr.key, c.owner, fmt.Sprintf("%s.%d", c.owner[len("owner-"):], c.count))
	before := c.Board.look(c.node)
	op := porcupine.Operation{ClientId: c.id, Input: args, Call: int64(time.Since(c.start))}
	reply, err := c.conn.Do(args...)
	op.Return = int64(time.Since(c.start))
	// A connection that an earlier fault has broken is noticed by who uses it next.
	touched := c.Board.touched(before) || err != nil && c.Board.touched(c.dialled)
	out, done := outcome{unknown: true}, true
	switch {
	case err == nil && (!reply.IsError() || isDeadlock(reply)):
		out = outcome{reply: normal(reply)}
		c.done[c.node].Add(1)
	case touched && err == nil && nothingChanged(reply):
		c.book.refused.Add(1)
		if done = isBlockingReserve(args); done {
			out = outcome{refused: true}
		}
	case touched && (err != nil || strings.HasPrefix(reply.Str, "UNKNOWN ")):
		c.book.unknown.Add(1)
		c.id = int(c.nextID.Add(1))
	default:
		c.book.fault("%s at node %d (touched by a fault: %v) after %v: %v %s", strings.Join(args, " "), c.node+1,
			touched, time.Duration(op.Return-op.Call), err, reply.Str)
	}
	if err != nil {
		c.hangUp()
	}
	if tr.kind.learn != nil {
		tr.kind.learn(c.owner, args, out)
	}
	if op.Output = out; !done || (out.unknown || c.StaleReads) && slices.Contains(strings.Fields(tr.kind.reads), args[0]) {
		c.book.drop(tr)
		return
	}
	c.book.end(tr, &op)
}

// nothingChanged knows the errors that say so, which may be answered where a fault
// keeps a node from the majority.
func nothingChanged(r resp.Reply) bool {
	return strings.HasPrefix(r.Str, "CLUSTERDOWN ") || strings.HasPrefix(r.Str, "LOADING ")
}

// normal makes replies comparable: there is one nil, also for who was spared a wait
// in vain.
func normal(r resp.Reply) resp.Reply {
	if r.Kind == resp.NullArrayKind || isDeadlock(r) {
		return resp.Null
	}
	return r
}

func isDeadlock(r resp.Reply) bool { return r.IsError() && strings.HasPrefix(r.Str, "DEADLOCK ") }
