package load

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

const (
	resenderCount = 4
	// attemptTimeout is short, so that attempts at one request are alive on several nodes.
	attemptTimeout = time.Second
	// longestAttempt is what it doubles up to for requests across groups. An attempt that its client has
	// left still queues for the keys, so without a backoff the repeats alone would keep the queues full.
	longestAttempt = 8 * attemptTimeout
	// answerWithin is how long a request may stay unanswered after the faults have ended.
	answerWithin = time.Minute
)

// resenders send everything with ONCE, and repeat it on any node until it is answered. They have
// keys of their own, so their histories have no unknown outcome to hide a lost or repeated write.
type resenders struct {
	w    *Workload
	book *book
}

// Resenders makes the crew.
func Resenders() Crew { return &resenders{} }

func (*resenders) name() string { return "request sent with ONCE" }

func (n *resenders) join(w *Workload) {
	kinds := append(Lasting(), Locks())
	for i := range kinds {
		kinds[i].Name = "once " + kinds[i].Name
	}
	n.w, n.book = w, newBook(w.book.artifacts, kinds)
	n.book.run = w.book.run
	for i := range resenderCount {
		c := w.newResender(i % len(w.addrs))
		c.own = n.book
		w.wg.Go(func() { c.run(c.operate) })
	}
}

func (n *resenders) finish() (judged int) {
	for _, fault := range n.book.finish() {
		n.w.Fault("%s", fault)
	}
	for _, count := range n.book.judged {
		judged += count
	}
	return judged
}

func (n *resenders) keepLast() { n.book.keepLast() }

// resender is one client. Its owner name is also its session.
type resender struct {
	*worker
	own *book // for operate
}

func (w *Workload) newResender(home int) *resender {
	c := &resender{worker: w.recruit(home, 1<<47)}
	c.owner = fmt.Sprint("once-", c.id)
	return c
}

// withOnce wraps the last of commands as the request with number c.count.
func (c *resender) withOnce(commands ...[]string) [][]string {
	last := len(commands) - 1
	once := []string{"ONCE", c.owner, strconv.Itoa(c.count), strconv.Itoa(c.count - 1)}
	return append(commands[:last:last], append(once, commands[last]...))
}

// exactlyOnce is worker.exec for the clients of other crews. Only a fault of the run leaves the outcome open.
func (c *resender) exactlyOnce(commands ...[]string) (resp.Reply, fate) {
	c.held.RUnlock() // as in operate
	defer c.held.RLock()
	c.count++
	request := c.withOnce(commands...)
	reply, _, err := c.untilAnswered(request, longestAttempt)
	if err != nil {
		c.book.fault("%q: %v", request, err)
		return reply, open
	}
	return reply, answered
}

func (c *resender) operate() {
	c.held.RUnlock() // each attempt takes it, because a request may last as long as a fault
	defer c.held.RLock()
	tr := c.own.begin(c.rand)
	c.count++
	args := tr.kind.next(c.rand, tr.key, c.owner, fmt.Sprintf("%s.%d", c.owner, c.count))
	request := c.withOnce(args)
	if !slices.Contains(args, "BLOCK") && !slices.Contains(args, "WAIT") && c.rand.IntN(4) == 0 {
		request = c.withOnce(transaction(args)...)
	}
	op := porcupine.Operation{ClientId: c.id, Input: args, Call: c.now()}
	reply, attempts, err := c.untilAnswered(request, attemptTimeout)
	op.Return = c.now()
	if err == nil && !slices.Contains(strings.Fields(tr.kind.reads), args[0]) && c.rand.IntN(10) == 0 {
		c.moveOn()
		var again resp.Reply
		if again, _, err = c.untilAnswered(request, attemptTimeout); err == nil && describe(outcome{reply: again}) != describe(outcome{reply: reply}) {
			err = fmt.Errorf("the reply was %v, and that of a repeat %v", reply, again)
		}
	}
	if err != nil {
		c.book.fault("%q: %v", request, err)
		c.own.drop(tr)
		return
	}
	if len(request) > 1 {
		reply = normal(reply.Elems[0])
	}
	out := outcome{reply: reply, repeated: attempts > 1}
	if op.Output = out; tr.kind.learn != nil {
		tr.kind.learn(c.owner, args, out)
	}
	c.own.end(tr, &op)
}

// untilAnswered repeats a request at one node after another. Each timeout doubles the next, up to longest.
func (c *resender) untilAnswered(request [][]string, longest time.Duration) (reply resp.Reply, attempts int, err error) {
	stop, deadline, timeout := c.stop, time.Time{}, attemptTimeout
	for attempts = 1; ; attempts++ {
		if reply, err = c.attempt(request, timeout); err == nil && !reply.IsError() {
			return normal(reply), attempts, nil
		}
		switch code, _, _ := strings.Cut(reply.Str, " "); {
		case err == nil && isDeadlock(reply):
			return resp.Null, attempts, nil
		case err == nil && !slices.Contains([]string{"UNKNOWN", "CLUSTERDOWN", "LOADING", "TRYAGAIN"}, code):
			return reply, attempts, fmt.Errorf("attempt %d at node %d: %s", attempts, c.node+1, reply.Str)
		case stop == nil && time.Now().After(deadline):
			return reply, attempts, fmt.Errorf("no outcome at the end of the run: %v %s", err, reply.Str)
		}
		if c.moveOn(); os.IsTimeout(err) {
			timeout = min(2*timeout, longest)
		}
		select {
		case <-stop:
			stop, deadline = nil, time.Now().Add(answerWithin)
		case <-time.After(dialPause):
		}
	}
}

// attempt returns the first error reply to a request, or else its last reply.
func (c *resender) attempt(request [][]string, timeout time.Duration) (_ resp.Reply, err error) {
	c.held.RLock()
	defer c.held.RUnlock()
	if c.conn == nil {
		if c.conn, err = c.Dial(c.addrs[c.home]); err != nil {
			return resp.Reply{}, err
		}
		c.node, c.dialled = c.home, c.Board.look(c.home)
	}
	c.conn.Timeout = timeout
	defer func() { c.conn.Timeout = cluster.OpTimeout }()
	replies, err := c.exchange(request...)
	if err != nil {
		return resp.Reply{}, err
	}
	if i := slices.IndexFunc(replies, resp.Reply.IsError); i >= 0 {
		return replies[i], nil
	}
	return replies[len(replies)-1], nil
}

// moveOn leaves the current node for a random one, whatever its state.
func (c *resender) moveOn() {
	c.leave()
	c.home = c.rand.IntN(len(c.addrs))
}
