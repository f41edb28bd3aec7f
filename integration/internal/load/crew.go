package load

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// A Crew is clients beside those of the kinds, whose work is judged as a whole
// instead of key by key. It belongs to one workload.
type Crew interface {
	name() string     // of what it counts
	join(w *Workload) // starts its clients, which stop working when w.stop is closed
	finish() int      // judges what is left, when no operation is in flight; counts what was judged in all
	keepLast()        // writes to files what was seen last, after finish
}

// Crews are the basic ones.
func Crews() []Crew { return []Crew{Appends(), Notifications(), Turns()} }

// CrossGroupCrews use keys of several groups at once.
func CrossGroupCrews() []Crew { return []Crew{appendsAcrossGroups(), newBank(), &pipelines{}} }

// OwnerCrews check PICK tickets and SCHEDULE.
func OwnerCrews() []Crew { return []Crew{newTicketHolders(), newSchedulers()} }

// Join adds crews to a workload that runs, each once. The nodes that are not down
// must be well.
func (w *Workload) Join(crews ...Crew) {
	for _, c := range crews {
		w.crews = append(w.crews, c)
		c.join(w)
	}
}

// recruit makes a client of a crew, which is at home at a node. salt keeps its
// choices apart from those of other clients.
func (w *Workload) recruit(home int, salt uint64) *worker {
	id := int(w.nextID.Add(1))
	return &worker{Workload: w, home: home, rand: rand.New(rand.NewPCG(w.seed, salt+uint64(id))), id: id}
}

// now is the time in ns since the workload began.
func (w *Workload) now() int64 { return int64(time.Since(w.start)) }

// do sends one command over a connection of its own.
func (w *Workload) do(addr string, args ...string) (resp.Reply, error) {
	conn, err := w.Dial(addr)
	if err != nil {
		return resp.Reply{}, err
	}
	defer conn.Close()
	return conn.Do(args...)
}

// exchange sends commands in one write and waits for all their replies.
func (c *worker) exchange(commands ...[]string) ([]resp.Reply, error) {
	if err := c.send(commands...); err != nil {
		return nil, err
	}
	return c.receive(len(commands))
}

func (c *worker) send(commands ...[]string) error {
	var raw []byte
	for _, args := range commands {
		raw = cluster.AppendCommand(raw, args...)
	}
	if err := c.conn.Write(raw); err != nil || !c.halfCloses {
		return err
	}
	return c.conn.CloseWrite()
}

func (c *worker) receive(count int) ([]resp.Reply, error) {
	replies := make([]resp.Reply, count)
	for i := range replies {
		var err error
		if replies[i], err = c.conn.Receive(); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// pipeline is exchange that reports an error as a fault, unless some node was hurt or it is an allowed timeout.
// The replies are nil if the connection broke.
func (c *worker) pipeline(commands ...[]string) (replies []resp.Reply, ok bool) {
	before := c.Board.look(c.node)
	replies, err := c.exchange(commands...)
	failed := slices.IndexFunc(replies, resp.Reply.IsError)
	if err == nil && failed < 0 {
		return replies, true
	}
	failure := fmt.Sprint(err)
	allowed := c.Board.anyHurtSince(before.at) || c.Board.touched(before)
	if err != nil {
		allowed = allowed || c.Board.touched(c.dialled)
		c.hangUp()
	} else {
		failure = fmt.Sprintf("%.80q got %s", commands[failed], replies[failed].Str)
		allowed = allowed || c.isAllowedTimeout(before.at, replies[failed])
	}
	if !allowed {
		c.Fault("pipeline of %.80q at node %d (half closed: %v) after %v: %s", commands[0], c.node+1, c.halfCloses, time.Since(before.at), failure)
	}
	return replies, false
}

// another returns a further client at a node, or elsewhere if that is down. It is nil if none answers.
func (c *worker) another(node int) *worker {
	other := c.recruit(node, 1<<53)
	if other.crosses = true; !other.connect() {
		return nil
	}
	return other
}

func (c *worker) anyNode() int { return c.rand.IntN(len(c.addrs)) }

// pause sleeps for a random time up to d.
func (c *worker) pause(d time.Duration) { time.Sleep(time.Duration(c.rand.Int64N(int64(d)))) }

// inAnyForm returns a function that sends a command on one key as it is, in MULTI or in a script.
func (c *worker) inAnyForm() func(args ...string) [][]string {
	form := c.rand.IntN(3)
	return func(args ...string) [][]string {
		switch form {
		case 0:
			return transaction(args)
		case 1:
			return [][]string{slices.Concat([]string{"EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", "1", args[1], args[0]}, args[2:])}
		}
		return [][]string{args}
	}
}

// transaction puts commands between MULTI and EXEC.
func transaction(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

// A fate is what is known of a request beside its reply.
type fate uint8

const (
	answered fate = iota
	refused       // it changed nothing and never will
	open          // it took effect, or will, or never
)

// exec sends commands that belong together and tells what came of them, with the
// last reply, or the first error. Only a client of a node under a fault may learn
// nothing, or be refused; worker.crosses and isAllowedTimeout have the exceptions.
func (c *worker) exec(commands ...[]string) (resp.Reply, fate) {
	before, call := c.Board.look(c.node), c.now()
	replies, err := c.exchange(commands...)
	touched := c.Board.touched(before) || err != nil && c.Board.touched(c.dialled)
	var last resp.Reply
	if err == nil {
		last = replies[len(replies)-1]
		if i := slices.IndexFunc(replies, resp.Reply.IsError); i >= 0 {
			last = replies[i] // which is why those behind it may mean nothing
		}
	}
	allowedTimeout := c.isAllowedTimeout(before.at, last)
	switch {
	case err == nil && (!last.IsError() || isNoLease(last) || isNothingToRename(commands[0], last) || isIdleGroupGap(commands[0], last) ||
		isOverLimit(commands, last)):
		c.done[c.node].Add(1)
		return last, answered
	case touched && err == nil && (nothingChanged(last) || isInterruptedWatch(commands[0], last)),
		c.crosses && nothingChanged(last) && c.Board.anyHurtSince(before.at),
		allowedTimeout && nothingChanged(last):
		c.book.refused.Add(1)
		return last, refused
	case allowedTimeout: // its outcome is open
	case !touched || err == nil && !strings.HasPrefix(last.Str, "UNKNOWN "):
		c.book.fault("%q at node %d (touched by a fault: %v) after %v: %v %s", commands, c.node+1,
			touched, time.Duration(c.now()-call), err, last.Str)
	}
	c.book.unknown.Add(1)
	if err != nil {
		c.hangUp()
	}
	return last, open
}

// insist repeats commands until they are answered, for a while. It is for
// commands that may be done twice.
func (c *worker) insist(limit time.Duration, commands ...[]string) (resp.Reply, bool) {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(dialPause) {
		c.held.RLock()
		if c.connect() {
			if reply, f := c.exec(commands...); f == answered {
				c.held.RUnlock()
				return reply, true
			}
		}
		c.held.RUnlock()
	}
	return resp.Reply{}, false
}
