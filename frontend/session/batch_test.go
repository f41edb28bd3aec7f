package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/testnode"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// batchClient is a session whose connection records how its pipeline ended.
type batchClient struct {
	*Session
	out   *memoryWire
	ended chan func() // nil from Complete
}

func (c *batchClient) Complete()          { c.ended <- nil }
func (c *batchClient) Resume(rest func()) { c.ended <- rest }

// result waits for the replies. They start with "resumed " if the connection's goroutine was needed.
func (c *batchClient) result() (replies string) {
	if rest := <-c.ended; rest != nil {
		rest()
		replies = "resumed "
	}
	return replies + strings.ReplaceAll(string(c.out.out), "\r\n", "|")
}

func (r *rig) batchClient() *batchClient {
	c := &batchClient{out: &memoryWire{gone: make(chan struct{})}, ended: make(chan func(), 1)}
	c.Session = r.handler.open(c.out, core.NewClient(core.ClientConfig{ID: rigID + 1, Authenticated: true}))
	c.handoff.conn = c
	return c
}

func commandsOf(pipeline string) (cmds []resp.Command) {
	for line := range strings.Lines(pipeline) {
		cmds = append(cmds, resp.Command{Args: strings.Fields(line)})
	}
	return cmds
}

// submit puts the pipelines of new clients into one batch.
func (r *rig) submit(t *testing.T, pipelines ...string) (clients []*batchClient) {
	t.Helper()
	b := r.handler.NewBatch()
	defer b.Close()
	for _, p := range pipelines {
		c := r.batchClient()
		if !b.Add(c.Session, commandsOf(p)) {
			t.Fatalf("%q was declined", p)
		}
		clients = append(clients, c)
	}
	b.Submit()
	return clients
}

func expectResults(t *testing.T, clients []*batchClient, want ...string) {
	t.Helper()
	for i, c := range clients {
		if got := c.result(); got != want[i] {
			t.Errorf("client %d: got %.200s, want %.200s", i, got, want[i])
		}
	}
}

// keyIn returns a key that a group owns.
func (r *rig) keyIn(group int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("k", i); r.owner(key) == group {
			return key
		}
	}
}

func TestBatchMakesOneRequestPerGroup(t *testing.T) {
	r := newRig(t, 2)
	a, b := r.keyIn(0), r.keyIn(1)
	expectResults(t, r.submit(t, "INCR "+a, "INCR "+a+"\nINCR "+b+"\nGET "+a, "SET "+b+" x\nINCR "+b),
		":1|", ":2|:1|$1|2|", "+OK|-ERR value is not an integer or out of range|")
	expectResults(t, r.submit(t, "GET "+a, "GET "+b+"\nGET "+a), "$1|2|", "$1|x|$1|2|")
	for g, log := range r.logs {
		if !slices.Equal(log.Proposed, []int{3}) || log.Reads != 1 {
			t.Errorf("group %d: proposals of %v commands and %d reads, want [3] and 1", g, log.Proposed, log.Reads)
		}
	}
	expectResults(t, r.submit(t, "DEL "+a+" "+b), "resumed :2|")
}

type stuckEvictor struct{ noEviction }

func (stuckEvictor) Stuck() bool { return true }

func TestBatchDeclinesWhatMayWait(t *testing.T) {
	const plain = "SET a 1"
	for name, c := range map[string]struct {
		pipeline string
		prepare  func(r *rig)
	}{
		"local command":   {pipeline: plain + "\nPING"},
		"unknown command": {pipeline: "NOSUCH a"},
		"no key":          {pipeline: "DBSIZE"},
		"slow read":       {pipeline: "MGET a b"},
		"new command":     {pipeline: "NOVEL a"},
		"long pipeline":   {pipeline: strings.Repeat(plain+"\n", maxBatchedCommands+1)},
		"transaction":     {plain, func(r *rig) { r.serve("MULTI") }},
		"tracking":        {plain, func(r *rig) { r.state.Tracking.On = true }},
		"eviction":        {plain, func(r *rig) { r.node.Evictor = stuckEvictor{} }},
		"pause":           {plain, func(r *rig) { r.node.Pauses.Pause(time.Hour, false) }},
	} {
		r := newRigOf(t, 1, "", novelCommand())
		if c.prepare != nil {
			c.prepare(r)
		}
		if before := r.number; r.handler.NewBatch().Add(r.Session, commandsOf(c.pipeline)) || r.number != before {
			t.Errorf("%s: the batch has taken commands", name)
		}
	}
}

func TestBatchDoesNotWaitForAnotherGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2)
		r.logs[0].Hang = true
		down, up, began := r.keyIn(0), r.keyIn(1), time.Now()
		clients := r.submit(t, "INCR "+down+"\nINCR "+up, "GET "+down, "INCR "+up)
		if expectResults(t, clients[2:], ":2|"); time.Since(began) > 0 {
			t.Errorf("a healthy group answered after %v", time.Since(began))
		}
		expectResults(t, clients[1:2], "resumed -"+NoLeader(r.node.RequestTimeout, &testnode.State{})+"|")
		if took := time.Since(began); took != r.node.RequestTimeout {
			t.Errorf("the read failed after %v, want %v", took, r.node.RequestTimeout)
		}
		expectResults(t, clients[:1], "resumed -"+failure.UnknownOutcome+"|:1|")
	})
}

func TestBatchLeavesLongRepliesToTheConnection(t *testing.T) {
	r := newRig(t, 1)
	r.expect(t, fmt.Sprint("SETRANGE big ", output.SendAt-1, " x"), fmt.Sprint(":", output.SendAt, "|"))
	expectResults(t, r.submit(t, "GET big", "GET none"), fmt.Sprint("resumed $", output.SendAt, "|", strings.Repeat("\x00", output.SendAt-1), "x|"), "$-1|")
}

func TestBatchReroutesOnTheConnection(t *testing.T) {
	m := newMovingRig(t, 1)
	m.release(slots.Range(0, slots.Count-1), 2)
	expectResults(t, m.submit(t, "INCR a\nINCR a"), "resumed :1|:2|")
}

// A member that may no longer write is left out of the proposal, and gets nobody else's reply.
func TestBatchChecksRulesAgain(t *testing.T) {
	r := newRig(t, 1)
	var revoked *core.Client
	revoke := func() { revoked.SetJudge(&guest{}) }
	r.setLog(0, laterLog{r.logs[0], revoke})
	r.host.OnConfirm = func() error { revoke(); return nil }
	for _, c := range [][2]string{{"INCR my", ":1|"}, {"GET my", "$1|1|"}} {
		b, clients := r.handler.NewBatch(), []*batchClient{r.batchClient(), r.batchClient()}
		revoked = clients[0].client
		for _, client := range clients {
			b.Add(client.Session, commandsOf(c[0]))
		}
		b.Submit()
		b.Close()
		expectResults(t, clients, "-"+failure.RulesChanged+"|", c[1])
	}
}

func TestBatchConfinesAPanic(t *testing.T) {
	r := newRigOf(t, 1, "", core.Group{Name: "faults", Specs: []core.Spec{{
		Name: "boom", Arity: 2, Flags: core.Read | core.Fast, Keys: core.Keys{First: 1, Last: 1, Step: 1},
		Since: "1.0.0", Summary: "Panics.", Data: func(*store.Tx, []string) resp.Reply { panic("the cause") },
	}}})
	clients := r.submit(t, "BOOM a", "GET a")
	expectResults(t, clients[1:], "$-1|")
	defer func() {
		if v := fmt.Sprint(recover()); !strings.Contains(v, "the cause") {
			t.Errorf("the connection's goroutine got the panic %q", v)
		}
	}()
	clients[0].result()
}
