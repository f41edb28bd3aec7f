package load

import (
	"time"

	"coordd/resp"
)

// A Waiter is a client that waits until another one sends a command.
type Waiter struct {
	waiting, other *Conn
	trigger        []string
	block          func()                // begins to wait
	finish         func(resp.Reply) bool // prepares the next wait, and reports whether the reply was right
}

// Wake lets the client wait for a time, and then wakes it. It returns the delay from sending the
// command until the waiter has its reply.
func (w Waiter) Wake(after time.Duration) time.Duration {
	w.block()
	time.Sleep(after)
	began := time.Now()
	w.other.Send(w.trigger)
	reply := w.waiting.Receive()
	took := time.Since(began)
	w.other.Receive()
	if !w.finish(reply) {
		w.waiting.b.Fatalf("the waiter got %q", reply.Append(nil, resp.Wire))
	}
	return took
}

// Subscriber waits for PUBLISH.
func Subscriber(waiting, other *Conn) Waiter {
	waiting.Do("SUBSCRIBE", "news")
	return Waiter{
		waiting: waiting,
		other:   other,
		trigger: []string{"PUBLISH", "news", "hello"},
		block:   func() {},
		finish:  func(r resp.Reply) bool { return len(r.Elems) == 3 && r.Elems[2].Str == "hello" },
	}
}

// LockWaiter waits for the holder's UNLOCK.
func LockWaiter(waiting, other *Conn) Waiter {
	return Waiter{
		waiting: waiting,
		other:   other,
		trigger: []string{"UNLOCK", "lock", "holder"},
		block: func() {
			other.Exchange([]string{"LOCK", "lock", "holder", "60000"})
			waiting.Send([]string{"LOCK", "lock", "waiter", "60000", "WAIT", "60000"})
		},
		finish: func(token resp.Reply) bool {
			released := waiting.Do("UNLOCK", "lock", "waiter")
			return token.Int > 0 && released.Int > 0
		},
	}
}

// BlockedPop waits for LPUSH.
func BlockedPop(waiting, other *Conn) Waiter {
	return Waiter{
		waiting: waiting,
		other:   other,
		trigger: []string{"LPUSH", "jobs", "job"},
		block:   func() { waiting.Send([]string{"BLPOP", "jobs", "0"}) },
		finish:  func(r resp.Reply) bool { return len(r.Elems) == 2 },
	}
}
