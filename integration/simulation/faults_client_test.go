package simulation

import (
	"context"
	"fmt"
	"strings"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/resp"
)

// clientFaults are what other clients do. None of them is an outage.
func clientFaults() []action {
	return []action{
		{"slow-command", 2, (*episode).slowCommand},
		{"slow-commands", 2, (*episode).slowCommands},
		{"slow-reader", 1, (*episode).slowReader},
		{"careless-client", 1, (*episode).carelessClient},
	}
}

// slowCommand stalls one group for less than the request timeout.
func (e *episode) slowCommand() func() {
	return func() {
		d, key := e.between(300*time.Millisecond, 6*time.Second), fmt.Sprint("slow:", e.IntN(100))
		e.sim.Logf("slow command: %v on %s", d, key)
		e.runSlowly(key, d)
	}
}

// slowCommands keeps one group busy for several short TTLs, with one command after another.
func (e *episode) slowCommands() func() {
	return func() {
		d, key := e.between(300*time.Millisecond, 1500*time.Millisecond), fmt.Sprint("slow:", e.IntN(100))
		rest := e.between(0, 100*time.Millisecond)
		e.sim.Logf("slow commands: %v each on %s, %v apart", d, key, rest)
		for end := time.Now().Add(e.aroundTimeout()); time.Now().Before(end); time.Sleep(rest) {
			e.runSlowly(key, d)
		}
	}
}

// runSlowly announces each proposal of its command. One that meets a hold is repeated, and stalls the group both times.
func (e *episode) runSlowly(key string, d time.Duration) {
	answered, end := context.WithCancel(context.Background())
	stop := e.sim.Observe(func(s sim.Step) {
		if s.Stage == testhook.Proposed && s.Is(sim.Slow(d)) {
			context.AfterFunc(answered, e.load.Clock.SlowCommand(d))
		}
	})
	reply, err := e.anyMember().node.Try("EVAL", "return redis.call('SET', KEYS[1], #ARGV[1])", "1", key, sim.Slow(d))
	stop()
	if err != nil || reply.IsError() { // it may still be running
		e.atEnd(end)
	} else {
		end()
	}
}

// slowReader asks for more than the socket buffers hold, and reads it late. The replies must keep their order.
func (e *episode) slowReader() func() {
	return func() {
		m, key := e.anyMember(), fmt.Sprint("reader:", e.Uint64())
		e.sim.Logf("slow reader: %v", m)
		c, err := m.node.Connect()
		if err != nil {
			return
		}
		defer c.Close()
		const rounds = 20
		request := resp.AppendCommand(nil, "SET", key, strings.Repeat("x", 100_000), "PX", "600000")
		for range rounds {
			request = resp.AppendCommand(resp.AppendCommand(request, "APPEND", key, "y"), "GETEX", key)
		}
		_ = c.Write(request) // Receive fails then
		time.Sleep(e.duration())
		for i := range 1 + 2*rounds {
			reply, err := c.Receive()
			if err != nil || reply.IsError() {
				return
			}
			if i > 0 && i%2 == 0 && e.evicts() && !strings.HasPrefix(reply.Str, "x") {
				return // the key was evicted
			}
			if want := 100_000 + i/2; i > 0 && i%2 == 0 && len(reply.Str) != want {
				e.fail("slow reader: reply %d has %d bytes, want %d", i, len(reply.Str), want)
				return
			}
		}
	}
}

func (e *episode) carelessClient() func() {
	return func() {
		m := e.anyMember()
		e.sim.Logf("careless client: %v", m)
		e.last(e.between(time.Second, 3*time.Second), e.load.Careless(m.index, 1_000_000))
	}
}
