package session

import (
	"sync"
	"sync/atomic"
)

// maxIdleWorkers bounds the goroutines that wait for a request. They are reused because a
// new one has to grow its stack.
const maxIdleWorkers = 32

// workers run the joint requests of one event loop, each on a goroutine of its own. There
// are never more requests than connections times groups.
type workers struct {
	work chan *jointRequest // unbuffered; closing it stops the idle workers
	idle atomic.Int32

	mu      sync.Mutex  // guards all below
	unsent  []completer // answered, and waiting for the sender
	sending bool
}

// start does not block.
func (w *workers) start(j *jointRequest) {
	select {
	case w.work <- j:
	default:
		go w.run(j)
	}
}

// run serves j and further requests, until work is closed or enough others are idle.
func (w *workers) run(j *jointRequest) {
	for j != nil {
		j.run()
		w.send(j.answered)
		j.recycle()
		if j = nil; w.idle.Add(1) <= maxIdleWorkers {
			j = <-w.work
		}
		w.idle.Add(-1)
	}
}

// send writes the replies of connections, or leaves that to the worker that is already
// sending. A commit ends many requests at once, and their system calls would otherwise
// take every core from the event loop and the log.
func (w *workers) send(conns []completer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sending {
		w.unsent = append(w.unsent, conns...)
		return
	}
	for w.sending = true; len(conns) > 0; conns, w.unsent = w.unsent, nil {
		w.mu.Unlock()
		for _, c := range conns {
			c.Complete()
		}
		w.mu.Lock()
	}
	w.sending = false
}
