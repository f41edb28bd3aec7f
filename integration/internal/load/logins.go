package load

import (
	"fmt"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

// redialPause is shorter than the time in which a restarted node catches up.
const redialPause = 2 * time.Millisecond

// logins has a client for each node, with a user whose password it keeps changing.
type logins struct{ checked atomic.Int64 }

// Logins returns the crew that checks that a new connection gets access with the current password, and
// never with a revoked one.
func Logins() Crew { return &logins{} }

func (*logins) name() string  { return "login" }
func (l *logins) finish() int { return int(l.checked.Load()) }
func (*logins) keepLast()     {}

func (l *logins) join(w *Workload) {
	for node := range w.addrs {
		c := &loginClient{worker: w.recruit((node+1)%len(w.addrs), 1<<57), crew: l, target: node}
		c.think = time.Second
		w.wg.Go(func() { c.run(c.operate) })
	}
}

type loginClient struct {
	*worker
	crew     *logins
	target   int    // the node at which it logs in
	user     string // "" after a change with an unknown outcome, which may still take effect
	password string
}

func (c *loginClient) operate() {
	revoked := c.password
	began := c.Board.look(c.target)
	missesChange := c.Board.down(c.target)
	if !c.changePassword() {
		return
	}
	if c.Board.down(c.target) && !missesChange {
		return // it will miss the next one, which is the harder case
	}
	if refusal, ok := c.logIn(revoked); ok && refusal == "" {
		c.Fault("revoked password: %s has written at node %d (after a fault: %v)", c.user, c.target+1, c.Board.touched(began))
	}
	before := c.Board.look(c.target)
	refusal, ok := c.logIn(c.password)
	if !ok || c.Board.touched(before) {
		return
	}
	if refusal != "" {
		c.Fault("valid password: %s at node %d: %s", c.user, c.target+1, refusal)
	}
	c.crew.checked.Add(1)
}

// changePassword reports whether every node must know the new password from now on.
func (c *loginClient) changePassword() bool {
	if c.user == "" {
		c.user = fmt.Sprint("login:", c.nextID.Add(1))
	}
	c.password = fmt.Sprint(c.rand.Uint64())
	if c.changeUser("SETUSER", c.user, "on", "resetpass", ">"+c.password, "~login:*", "+@all") {
		return true
	}
	c.user = ""
	return false
}

// logIn connects as soon as the node is up, as client libraries do, and writes. It returns the first
// error, or "" if there is none. ok is false if the workload has halted first.
func (c *loginClient) logIn(password string) (refusal string, ok bool) {
	conn, err := c.Dial(c.addrs[c.target])
	for err != nil {
		c.held.RUnlock() // the node may never start
		time.Sleep(redialPause)
		c.held.RLock()
		if wait.IsClosed(c.stop) {
			return "", false
		}
		conn, err = c.Dial(c.addrs[c.target])
	}
	defer conn.Close()
	for _, args := range [][]string{{"AUTH", c.user, password}, {"SET", c.user, "1"}} {
		if reply, err := conn.Do(args...); err != nil || reply.IsError() {
			return fmt.Sprint(args[0], ": ", reply.Str, err), true
		}
	}
	return "", true
}
