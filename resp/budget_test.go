package resp

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const testBudget = 1 << 20

// budgetRig is a server on a simulated clock. It answers each command with its name. WAIT waits for
// resume, BLOCK does so outside the budget, and KEEP retains its argument.
type budgetRig struct {
	t      *testing.T
	server *Server
	ln     *brokenListener
	resume chan struct{}

	mu     sync.Mutex
	served []string
	kept   map[*Conn]int
}

func withBudget(t *testing.T, test func(r *budgetRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &budgetRig{t: t, resume: make(chan struct{}), kept: map[*Conn]int{}}
		r.ln = &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}
		r.server = NewServer(r.ln, Limits{}, &player{serve: r.serve})
		r.server.RequestMemory = func() int { return testBudget }
		t.Cleanup(func() {
			time.Sleep(2 * sweepInterval)
			if b := &r.server.budget; b.pooled != 0 || b.exclusive != nil || b.ahead.Load() != 0 {
				t.Errorf("left in the budget: %d, %v, %d", b.pooled, b.exclusive, b.ahead.Load())
			}
			if n := r.server.crowding.commands.Load(); n != 0 {
				t.Errorf("%d commands are still counted", n)
			}
		})
		runServer(t, r.server)
		defer close(r.resume)
		test(r)
	})
}

func (r *budgetRig) serve(c *Conn, cmds []Command) {
	c.SetAuthenticated(true)
	for _, cmd := range cmds {
		name := cmd.Args[0]
		r.mu.Lock()
		r.served = append(r.served, name)
		if name == "KEEP" {
			if r.kept[c] += len(cmd.Args[1]); !c.Retain(r.kept[c]) {
				name = "FULL"
			}
		}
		r.mu.Unlock()
		switch name {
		case "BLOCK":
			c.ReleaseInput()
			fallthrough
		case "WAIT":
			c.Gone()
			<-r.resume
		}
		c.Write(Simple(name).Append(nil, RESP2))
	}
}

// send opens a connection and writes to it in the background, as far as the server reads.
func (r *budgetRig) send(input ...[]byte) *Client {
	client, server := net.Pipe()
	r.ln.conn <- server
	c := NewClient(client)
	c.Timeout = time.Hour
	r.t.Cleanup(func() { c.Close() })
	if _, err := c.Do("HELLO"); err != nil {
		r.t.Fatal(err)
	}
	client.SetDeadline(time.Time{})
	go client.Write(slices.Concat(input...))
	synctest.Wait()
	return c
}

func (r *budgetRig) requireServed(name string, want int) {
	r.t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Count(fmt.Sprint(r.served), name); got != want {
		r.t.Fatalf("%s was served %d times, want %d", name, got, want)
	}
}

func (r *budgetRig) requireReplies(c *Client, want ...string) {
	r.t.Helper()
	for _, text := range want {
		if reply, err := c.Receive(); err != nil || reply.Str != text {
			r.t.Fatalf("got %q, %v; want %q", reply.Str, err, text)
		}
	}
}

func (r *budgetRig) requireClosed(want uint64) {
	r.t.Helper()
	synctest.Wait()
	if got := r.server.Stats().Overruns; got != want {
		r.t.Fatalf("%d connections were closed, want %d", got, want)
	}
}

func sized(name string, bytes int) []byte {
	return AppendCommand(nil, name, strings.Repeat("x", bytes))
}

func TestARequestOverTheBudgetIsDiscarded(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		large := sized("SET", 2*testBudget)
		c := r.send(sized("FIRST", 1), large[:testBudget])
		r.requireReplies(c, "FIRST")
		synctest.Wait()
		for key := range r.server.conns.Range {
			if n := key.(*Conn).QueryBuffer(); n != 0 {
				t.Errorf("%d bytes are buffered", n)
			}
		}
		manyArgs := AppendCommand(nil, make([]string, testBudget/argCost)...)
		go c.nc.Write(slices.Concat(large[testBudget:], sized("NEXT", 1), manyArgs, sized("FITS", testBudget-1000), sized("LAST", 1)))
		r.requireReplies(c, ErrRequestTooLarge.Error(), "NEXT", ErrRequestTooLarge.Error(), "FITS", "LAST")
	})
}

func TestLargeRequestsTakeTurns(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		var clients []*Client
		for range 3 {
			clients = append(clients, r.send(sized("WAIT", testBudget/2)))
		}
		r.requireReplies(r.send(sized("POOLED", testBudget/8)), "POOLED")
		r.requireReplies(r.send(sized("SMALL", 100)), "SMALL")
		time.Sleep(time.Minute) // neither waiting nor being served is a stall
		for i, c := range clients {
			r.requireServed("WAIT", i+1)
			r.resume <- struct{}{}
			r.requireReplies(c, "WAIT")
		}
	})
}

func TestABlockedCommandHoldsNoBudget(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		r.send(sized("BLOCK", testBudget/2))
		r.send(sized("SET", testBudget/2), sized("BLOCK", 1))
		r.requireServed("SET", 1)
	})
}

func TestAStalledSenderLosesTheBudgetOnlyWhenItIsNeeded(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		request := sized("SLOW", testBudget-1000)
		slow := r.send(request[:readSize])
		time.Sleep(time.Minute)
		r.requireClosed(0)
		waiting := r.send(sized("NEXT", testBudget/2))
		for at := readSize; at < 10*readSize; at += readSize {
			slow.nc.Write(request[at : at+readSize])
			time.Sleep(2 * sweepInterval)
		}
		r.requireClosed(0)
		for i := range 2 * stallSweeps { // a trickle is no progress
			slow.nc.Write(request[10*readSize+i:][:1])
			time.Sleep(sweepInterval)
		}
		r.requireClosed(1)
		r.requireReplies(waiting, "NEXT")
	})
}

func TestRetainedCommandsCountAgainstTheBudget(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		const each = 8 << 10
		keep := func(c *Client, n int) (reply Reply) {
			for range n {
				reply, _ = c.Do("KEEP", strings.Repeat("x", each))
			}
			return reply
		}
		first, second := r.send(), r.send()
		if reply := keep(first, testBudget/each); reply.Str != "KEEP" {
			t.Fatalf("got %q", reply.Str)
		}
		if reply := keep(first, 1); reply.Str != "FULL" {
			t.Fatalf("got %q", reply.Str)
		}
		keep(second, testBudget/poolDivisor/each)
		r.requireClosed(0)
		keep(second, 2) // waits until the idle first one is closed
		r.requireClosed(1)
	})
}

func TestReadingAheadIsBounded(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		pipeline := slices.Repeat(sized("SET", 1000), 4*testBudget/1000)
		r.send(sized("WAIT", 1), pipeline)
		if n := r.server.budget.ahead.Load(); n < testBudget/2 || n > testBudget/2+readSize {
			t.Errorf("%d bytes were read ahead of a waiting command", n)
		}
		r.send(pipeline) // and never reads a reply
		time.Sleep(2 * sweepInterval)
		if n := r.server.budget.ahead.Load(); n < testBudget || n > testBudget+readSize {
			t.Errorf("%d bytes were read ahead in all", n)
		}
		time.Sleep(stallSweeps * sweepInterval)
		r.requireClosed(1)
	})
}

func TestCommandsBehindALargeOneSurviveTheEndOfInput(t *testing.T) {
	s := &clerk{}
	c := NewServer(nil, Limits{}, s).newConn(&tape{})
	c.SetAuthenticated(true)
	large := sized("SET", 2*readSize)
	c.guard.accept(large[:len(large)-1], nil)
	c.guard.accept(append(large[len(large)-1:], sized("NEXT", 1)...), net.ErrClosed)
	c.run()
	if len(s.pipelines) != 2 || s.pipelines[1][0][0] != "NEXT" {
		t.Errorf("served %.20q", s.pipelines)
	}
}
