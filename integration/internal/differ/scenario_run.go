package differ

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Run plays the scenario on both servers, which it flushes first, and returns the first
// difference with the actions that led to it. After each action Redis settles, and coordd
// has until the timeout to reach the same state on every connection.
func (s Scenario) Run(redisAddr, coorddAddr string, timeout time.Duration) error {
	return s.run(redisAddr, coorddAddr, false, timeout)
}

// RunSharded is Run for a coordd with several groups.
func (s Scenario) RunSharded(redisAddr, coorddAddr string, timeout time.Duration) error {
	return s.run(redisAddr, coorddAddr, true, timeout)
}

func (s Scenario) run(redisAddr, coorddAddr string, sharded bool, timeout time.Duration) (err error) {
	redis, coordd := &target{addr: redisAddr, timeout: timeout, byKey: sharded}, &target{addr: coorddAddr, timeout: timeout, byKey: sharded}
	defer func() {
		redis.close()
		coordd.close()
		err = errors.Join(err, redis.err, coordd.err)
	}()
	redis.open()
	coordd.open()
	var history strings.Builder
	for _, a := range s {
		if redis.err != nil || coordd.err != nil {
			return fmt.Errorf("a server failed after:\n%s", &history)
		}
		if redis.conns[a.Conn].isPending() && a.Pipeline != reconnect {
			continue
		}
		if sharded && redis.racesAcrossGroups(a) {
			continue
		}
		fmt.Fprintf(&history, "  %d> %s\n", a.Conn, a.Pipeline)
		redis.perform(a)
		redis.settle()
		want := redis.observe(a, true)
		coordd.perform(a)
		if coordd.poll(func() bool { return coordd.observe(a, false) == want }) {
			coordd.settle()
		}
		if got := coordd.observe(a, true); got != want {
			return fmt.Errorf("%sRedis:\n%scoordd:\n%s", &history, want, got)
		}
	}
	return nil
}

// target is one server's side of a scenario.
type target struct {
	addr    string
	timeout time.Duration
	byKey   bool    // invalidations are compared key by key, since each group sends its own
	control *server // inspects the server
	conns   [scenarioClients + 1]*scenarioConn
	last    [scenarioClients + 1]Action // of each connection
	err     error                       // the first failure, after which nothing more is sent
}

func (t *target) fail(err error) {
	if t.err == nil && err != nil {
		t.err = fmt.Errorf("%s: %w", t.addr, err)
	}
}

func (t *target) open() {
	t.control, t.err = dial(t.addr)
	t.ask("CLIENT", "UNPAUSE")
	t.ask("FLUSHALL")
	t.ask("CLIENT", "TRACKING", "ON") // see catchUp
	t.catchUp()
	for i := range t.conns {
		t.connect(i)
	}
}

func (t *target) close() {
	for i := range t.conns {
		t.disconnect(i)
	}
	if t.control != nil {
		t.control.nc.Close()
	}
}

func (t *target) connect(i int) {
	c, err := dialScenarioConn(t.addr)
	if t.fail(err); err == nil {
		t.conns[i] = c
	}
}

// disconnect closes a connection and waits until the server has dropped it.
func (t *target) disconnect(i int) {
	if c := t.conns[i]; c != nil {
		c.nc.Close()
		t.await("a closed connection to leave CLIENT LIST", func() bool { return t.ask("CLIENT", "LIST", "ID", c.id) == "" })
		t.ask("PUBSUB", "NUMPAT") // waits for the subscriber counts
	}
}

// ask runs a command on the control connection and returns the text of its reply.
func (t *target) ask(args ...string) string {
	if t.err != nil {
		return ""
	}
	replies, err := t.control.ask([][]string{args})
	if t.fail(err); err != nil {
		return ""
	}
	return parseNode(replies[0]).Text
}

// catchUp returns when the node has applied all acknowledged writes and sent their
// invalidations, as it must before it answers a tracking client's read.
func (t *target) catchUp() { t.ask("DBSIZE") }

// racesAcrossGroups reports whether an action could compete for an element with a client that waits
// on several groups. Such a client has no place in the order of service; see commands.Differences.
func (t *target) racesAcrossGroups(a Action) bool {
	for i, c := range t.conns {
		if !c.isPending() {
			continue
		}
		if keys := t.last[i].waitsOn(); keys > 0 && a.waitsOn() > 1 || keys > 1 && (a.waitsOn() > 0 || a.takesBack()) {
			return true
		}
	}
	return false
}

func (t *target) perform(a Action) {
	t.last[a.Conn] = a
	if a.Pipeline == reconnect {
		t.disconnect(a.Conn)
		t.connect(a.Conn)
		return
	}
	var cmds [][]string
	for command := range strings.SplitSeq(a.Pipeline, ";") {
		args := strings.Fields(command)
		for i, arg := range args {
			if arg[0] == '@' {
				args[i] = t.conns[arg[1]-'0'].id
			}
		}
		cmds = append(cmds, args)
	}
	t.fail(t.conns[a.Conn].send(cmds))
}

// settle waits until every connection is either blocked or has received all its output.
func (t *target) settle() {
	t.await("unanswered clients to count in blocked_clients", t.quiescent)
	t.catchUp()
	for _, c := range t.conns {
		if !c.isPending() {
			t.fail(c.send(nil))
		}
	}
	t.await("idle clients to answer PING", t.quiescent)
}

func (t *target) quiescent() bool {
	pending := 0
	for _, c := range t.conns {
		if c.isPending() {
			pending++
		}
	}
	return strings.Contains(t.ask("INFO", "clients"), "\nblocked_clients:"+itoa(pending)+"\r")
}

// observe describes all connections. A blocked one cannot be pinged to show that its
// output is complete, so that output is compared once it is unblocked.
func (t *target) observe(a Action, consume bool) string {
	var text strings.Builder
	for i, c := range t.conns {
		fmt.Fprintf(&text, "  %d< %s\n", i, c.observe(i == a.Conn, t.byKey, consume))
	}
	return text.String()
}

func (t *target) await(what string, ok func() bool) {
	if !t.poll(ok) {
		t.fail(errors.New("timed out waiting for " + what))
	}
}

func (t *target) poll(ok func() bool) bool {
	for deadline := time.Now().Add(t.timeout); t.err == nil && time.Now().Before(deadline); time.Sleep(50 * time.Microsecond) {
		if ok() {
			return true
		}
	}
	return false
}
