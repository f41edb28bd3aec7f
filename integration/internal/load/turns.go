package load

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/check/turns"
	"coordd/resp"
)

const (
	turnersPerNode = 2

	turnsEach = 600     // requests for one lock
	turnsTTL  = "2000"  // ms of a lease, which is given back soon
	turnsWait = "10000" // ms that one waits in the line, which is much longer than it is
)

// turners are clients that take a lock in turns, and one that looks at the line. Who waits first must be first, over all nodes (promise P6).
type turners struct {
	w *Workload

	mu      sync.Mutex // guards all below
	current *lockTurns
	made    int // locks
	told    int // looks that told of an order
}

// lockTurns are the requests for one lock, and what was seen of its line.
type lockTurns struct {
	number   int
	name     string
	requests []turns.Request
	looks    []turns.Look
	begun    int
	busy     int // clients that are at it
}

// Turns makes the crew.
func Turns() Crew { return &turners{} }

func (*turners) name() string { return "look at a line for a lock" }

func (n *turners) join(w *Workload) {
	n.w, n.current = w, n.fresh()
	for i := range turnersPerNode * len(w.addrs) {
		c := &turner{worker: w.recruit(i%len(w.addrs), 1<<45), crew: n}
		w.wg.Go(func() { c.run(c.take) })
	}
	looker := &turner{worker: w.recruit(0, 1<<46), crew: n}
	w.wg.Go(func() { looker.run(looker.look) })
}

// fresh makes a lock that no run on this cluster has used. The caller holds mu, or
// is alone.
func (n *turners) fresh() *lockTurns {
	n.made++
	return &lockTurns{number: n.made, name: fmt.Sprintf("turns:%d", n.made)}
}

// begin gives a client the lock to work on; requests is how many it will make.
func (n *turners) begin(requests int) *lockTurns {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.current
	l.busy++
	if l.begun += requests; l.begun >= turnsEach {
		n.current = n.fresh()
	}
	return l
}

// leave has all clients turn to another lock.
func (n *turners) leave(l *lockTurns) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l == n.current {
		n.current = n.fresh()
	}
}

// end enters what a client learned, and has the lock judged after the last.
func (n *turners) end(l *lockTurns, requests []turns.Request, looks []turns.Look) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l.busy--
	l.requests, l.looks = append(l.requests, requests...), append(l.looks, looks...)
	if l.busy == 0 && l != n.current {
		n.judge(l)
	}
}

// judge checks the turns of one lock. The caller holds mu.
func (n *turners) judge(l *lockTurns) {
	faults, told := turns.Check(l.requests, l.looks)
	n.told += told
	for _, fault := range faults {
		n.w.book.fault("%s: %s (the requests are in %s)", l.name, fault, n.keep(l))
	}
}

func (n *turners) keep(l *lockTurns) string {
	var text strings.Builder
	for _, r := range l.requests {
		fmt.Fprintf(&text, "%+v\n", r)
	}
	for _, look := range l.looks {
		fmt.Fprintf(&text, "%+v\n", look)
	}
	name := filepath.Join(n.w.book.artifacts(), fmt.Sprintf("turns-%d.txt", l.number))
	if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
		return err.Error()
	}
	return name
}

func (n *turners) keepLast() { n.keep(n.current) }

func (n *turners) finish() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.judge(n.current)
	return n.told
}

// A turner is one client.
type turner struct {
	*worker
	crew *turners
}

// take takes the lock and gives it back. When it does not learn what came of
// that, all turn to another lock: nobody knows who is in the line of this one.
func (c *turner) take() {
	l := c.crew.begin(1)
	owner := fmt.Sprintf("owner-%d", c.id)
	before, r := c.Board.look(c.node), turns.Request{Owner: owner, Call: c.now()}
	reply, f := c.exec([]string{"LOCK", l.name, owner, turnsTTL, "WAIT", turnsWait})
	r.Return, r.Lost, r.Hurt = c.now(), f == open, c.Board.touched(before)
	if f == answered && reply.Kind == resp.IntKind {
		r.Token = reply.Int
		c.pause(c.ThinkTime / time.Duration(len(c.addrs))) // long enough for a queue to form
	} else if f == answered && c.Board.calmSince(before.at) {
		c.Fault("%s: %s has not had its turn within %s ms", l.name, owner, turnsWait)
	}
	if f == answered {
		_, f = c.exec([]string{"UNLOCK", l.name, owner})
	}
	if f != answered {
		c.crew.leave(l)
		c.id = int(c.nextID.Add(1)) // the old name may hold the lock, and wait for no other
	}
	c.crew.end(l, []turns.Request{r}, nil)
}

// look looks at the line.
func (c *turner) look() {
	l := c.crew.begin(0)
	look := turns.Look{Call: c.now()}
	var looks []turns.Look
	if reply, f := c.exec([]string{"LOCKINFO", l.name}); f == answered && reply.Kind == resp.ArrayKind {
		look.Return = c.now()
		for i := 0; i+1 < len(reply.Elems); i += 2 {
			switch value := reply.Elems[i+1]; reply.Elems[i].Str {
			case "token":
				look.Token = value.Int
			case "waiting":
				look.Waiting = int(value.Int)
			case "next":
				look.Next = value.Str
			}
		}
		looks = append(looks, look)
	}
	c.crew.end(l, nil, looks)
}
