package client

import (
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/redis/go-redis/v9"
)

// maxExchanges is how many of a worker's shared requests are under way at most. Later jobs join the next one.
// With more, the jobs split into many small requests. With one, a job would often wait for a whole round trip.
const maxExchanges = 2

// exchange settles a worker's jobs and takes the next ones in the same round trip. Jobs that end together share
// one ACK and one RESERVE. That never blocks, so no ACK waits for a later job.
type exchange struct {
	*worker

	mu      sync.Mutex // guards all below
	ended   []*settlement
	senders int
}

// settlement is the part of one job in a shared request.
type settlement struct {
	command   []any // ACK, NACK or DEADLETTER
	wantsNext bool

	done   chan struct{} // closed when the two below are set
	result *redis.Cmd
	next   *reservation // may be nil
}

// submit adds a command to the next request. working is the context of Work.
func (x *exchange) submit(working context.Context, command []any, wantsNext bool) *settlement {
	s := &settlement{command: command, wantsNext: wantsNext, done: make(chan struct{})}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ended = append(x.ended, s)
	if len(x.ended) == 1 && x.senders < maxExchanges {
		x.senders++
		go x.sendAll(working)
	}
	return s
}

// sendAll returns when no job is left to settle.
func (x *exchange) sendAll(working context.Context) {
	for batch := x.take(); len(batch) > 0; batch = x.take() {
		x.send(working, batch)
	}
}

// take lets the goroutines run that are about to end their jobs too. If there are no jobs, the sender must end.
func (x *exchange) take() (batch []*settlement) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for seen := 0; seen < len(x.ended); {
		seen = len(x.ended)
		x.mu.Unlock()
		runtime.Gosched()
		x.mu.Lock()
	}
	batch, x.ended = x.ended, nil
	if len(batch) == 0 {
		x.senders--
	}
	return batch
}

func (x *exchange) send(working context.Context, batch []*settlement) {
	var acked, others, free []*settlement
	var commands [][]any
	ack := []any{"ACK", x.list}
	for _, s := range batch {
		if s.command[0] == "ACK" {
			acked, ack = append(acked, s), append(ack, s.command[2])
		} else {
			others, commands = append(others, s), append(commands, s.command)
		}
		if s.wantsNext {
			free = append(free, s)
		}
	}
	if len(acked) > 0 {
		commands = append(commands, ack)
	}
	var request reserveRequest
	if len(free) > 0 && working.Err() == nil {
		request = x.newRequest(min(len(free), int(x.most.Load())), 0)
		commands = append(commands, request.args)
	}

	results := doTogether(context.WithoutCancel(working), x.db, x.list, commands)
	for i, s := range others {
		s.result = results[i]
	}
	if len(acked) > 0 {
		shareAck(results[len(others)], acked)
	}
	if request.count > 0 {
		items, err := x.read(request, results[len(results)-1])
		x.dropMaxTries(request, err)
		if errors.Is(err, ErrUnknownOutcome) { // the next wait meets any other error again
			x.cfg.OnError(err)
		}
		for i, r := range items[:min(len(items), len(free))] {
			free[i].next = r
		}
	}
	for _, s := range batch {
		close(s.done)
	}
}

// shareAck gives each job a reply of its own. The server only says how many of the tickets were valid.
func shareAck(cmd *redis.Cmd, jobs []*settlement) {
	valid, err := cmd.Int64()
	for i, s := range jobs {
		switch {
		case err != nil:
			s.result = cmd
		case int64(i) < valid:
			s.result = redis.NewCmdResult(int64(1), nil)
		default:
			s.result = redis.NewCmdResult(int64(0), nil)
		}
	}
}
