package session

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"coordd/commands/core"
	"coordd/frontend/session/internal/output"
	"coordd/resp"
)

var (
	_ resp.Handler = (*Handler)(nil)
	_ resp.Session = (*Session)(nil)
)

// dial opens a connection to a server that uses the rig's handler.
func (r *rig) dial(t *testing.T) *resp.Client {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := resp.NewServer(ln, resp.Limits{}, r.handler)
	served := make(chan error, 1)
	go func() { served <- server.Serve() }()
	t.Cleanup(func() {
		server.Close()
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := resp.Dial(ctx, ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c.Timeout = time.Minute
	t.Cleanup(func() { c.Close() })
	return c
}

// A pipeline over a real connection.
func TestOverTheNetwork(t *testing.T) {
	r := newRig(t, 3)
	c := r.dial(t)
	const n = 1000
	for i := range n {
		if err := c.Send("SET", fmt.Sprint("k", i), fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
		if err := c.Send("GET", fmt.Sprint("k", i)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range n {
		for _, want := range []string{"OK", fmt.Sprint(i)} {
			if reply, err := c.Receive(); err != nil || reply.Str != want {
				t.Fatalf("command pair %d: %v %v, want %s", i, reply, err, want)
			}
		}
	}
	if got := len(r.node.Clients.All()); got != 2 { // the rig's own session is the other
		t.Errorf("%d clients are registered, want 2", got)
	}
	if reply, err := c.Do("quit", "now"); err != nil || reply.Str != "OK" {
		t.Errorf("QUIT: %v %v", reply, err)
	}
	if _, err := c.Do("PING"); err == nil {
		t.Error("the connection is open after QUIT")
	}
}

// Without a password the tight limits that hold before AUTH are lifted at
// once; with one, by AUTH.
func TestLimitsBeforeAuthentication(t *testing.T) {
	args := append([]string{"PING"}, strings.Fields(strings.Repeat("x ", 100))...)
	if reply, err := newRig(t, 1).dial(t).Do(args...); err != nil || reply.Str != "PONG" {
		t.Errorf("no password: %v %v", reply, err)
	}
	c := newRigOf(t, 1, "sesame").dial(t)
	if reply, err := c.Do("auth", "sesame"); err != nil || reply.Str != "OK" {
		t.Fatalf("AUTH: %v %v", reply, err)
	}
	if reply, err := c.Do(args...); err != nil || reply.Str != "PONG" {
		t.Errorf("after AUTH: %v %v", reply, err)
	}
	c = newRigOf(t, 1, "sesame").dial(t)
	if reply, err := c.Do(args...); err == nil && !strings.Contains(reply.Str, "unauthenticated") {
		t.Errorf("before AUTH: %v %v", reply, err)
	}
}

// What still comes for a client that says RESET is in the protocol that it speaks
// until then.
func TestResetLeavesFirst(t *testing.T) {
	r := newRig(t, 1)
	var spoken []resp.Proto
	r.node.PubSub = leaveSpy{left: func(c *core.Client) { spoken = append(spoken, c.State().Proto) }}
	r.expect(t, "PROTO 3\n RESET", "+OK|+RESET|")
	if len(spoken) != 1 || spoken[0] != resp.RESP3 {
		t.Errorf("subscriptions ended in protocol %v", spoken)
	}
}

// oldCluster refuses every command of a later feature version.
type oldCluster struct {
	Replication
	asked func()
}

func (n oldCluster) RequireFeatureVersion(int) error {
	n.asked()
	return errors.New("is too new for this cluster")
}

// Refusals are answered as they come, and do not pile up.
func TestRefusalsAreSentOnTheWay(t *testing.T) {
	r := newRigOf(t, 1, "", novelCommand())
	answered := 0 // bytes, when the last command was looked at
	r.node.Replication = oldCluster{r.host, func() { answered = len(r.wire.out) }}
	const refusal = "-ERR 'novel' is too new for this cluster|"
	r.expect(t, strings.Repeat("NOVEL a\n", 3*maxOps), strings.Repeat(refusal, 3*maxOps))
	if waited := len(r.wire.out) - answered; waited > maxOps*(len(refusal)+1)+output.SendAt {
		t.Errorf("%d bytes of refusals waited at once", waited)
	}
}

type leaveSpy struct {
	noSubscribers
	left func(*core.Client)
}

func (s leaveSpy) Leave(c *core.Client, _ bool) { s.left(c) }
