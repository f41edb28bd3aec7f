package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/resp"
)

// redis-benchmark sends one command again and again. What takes several, each
// built from the reply to the one before, and what must not be done twice to one
// key, is sent by the loop here, the same for every server that speaks Redis's
// protocol.

// operation is one turn of one client.
type operation struct {
	client int // 0, 1, ...: no two clients use one name
	number int // 0, 1, ... over all clients
}

// step makes one command of an operation. last is the reply to the step before.
type step func(op operation, last resp.Reply) []string

// atMost is a channel that is closed after d, or when stop is called.
func atMost(d time.Duration) (over chan struct{}, stop func()) {
	over = make(chan struct{})
	once := sync.OnceFunc(func() { close(over) })
	timer := time.AfterFunc(d, once)
	return over, func() { timer.Stop(); once() }
}

// load is what is sent: requests operations by some clients, each of which has
// depth of them under way at once, in step. When over is closed none begins any
// more; nil is never.
type load struct {
	clients, depth, requests int
	steps                    []step
	over                     <-chan struct{}
	waitAOF                  bool // each step's pipeline ends with WAITAOF
}

// run connects, sends everything and returns how fast it went. A latency is that
// of depth operations together, as redis-benchmark measures it with -P.
func (l load) run(ctx context.Context, addr string) (sample, error) {
	conns, closeAll, err := dialAll(ctx, addr, l.clients)
	defer closeAll()
	if err != nil {
		return sample{}, err
	}
	var taken atomic.Int64
	took := make([][]time.Duration, l.clients)
	began := time.Now()
	err = eachClient(conns, func(client int, c *resp.Client) (err error) {
		took[client], err = l.send(c, client, &taken)
		return err
	})
	elapsed := time.Since(began)
	switch {
	case ctx.Err() != nil:
		return sample{}, errors.New("took too long")
	case err != nil:
		return sample{}, err
	}
	return summarize(took, min(int(taken.Load()), l.requests), elapsed), nil
}

// dialAll opens connections that end with ctx, or when closeAll is called.
func dialAll(ctx context.Context, addr string, n int) (conns []*resp.Client, closeAll func(), err error) {
	closeAll = func() {
		for _, c := range conns {
			c.Close()
		}
	}
	for range n {
		c, err := resp.Dial(ctx, addr)
		if err != nil {
			return conns, closeAll, err
		}
		context.AfterFunc(ctx, func() { c.Close() })
		conns = append(conns, c)
	}
	return conns, closeAll, nil
}

// eachClient runs f for all connections at once and returns the first error.
func eachClient(conns []*resp.Client, f func(client int, c *resp.Client) error) error {
	errs := make(chan error, len(conns))
	for client, c := range conns {
		go func() { errs <- f(client, c) }() // f ends by itself, or with its connection
	}
	var first error
	for range conns {
		if err := <-errs; err != nil && first == nil {
			first = err
			for _, c := range conns {
				c.Close() // the others may be waiting for this one
			}
		}
	}
	return first
}

// send is one client: it takes operations until there are none left.
func (l load) send(c *resp.Client, client int, taken *atomic.Int64) (took []time.Duration, err error) {
	replies := make([]resp.Reply, l.depth)
	for {
		select {
		case <-l.over:
			return took, nil
		default:
		}
		first := int(taken.Add(int64(l.depth))) - l.depth
		n := min(l.depth, l.requests-first)
		if n <= 0 {
			return took, nil
		}
		began := time.Now()
		for _, step := range l.steps {
			if err := l.pipeline(c, step, operation{client, first}, replies[:n]); err != nil {
				return nil, err
			}
		}
		took = append(took, time.Since(began))
	}
}

// pipeline does one step of consecutive operations. It replaces the replies to the step before.
func (l load) pipeline(c *resp.Client, step step, first operation, replies []resp.Reply) (err error) {
	for i, last := range replies {
		if err := c.Send(step(operation{first.client, first.number + i}, last)...); err != nil {
			return err
		}
	}
	if l.waitAOF {
		if err := c.Send(waitAOF...); err != nil {
			return err
		}
	}
	for i := range replies {
		if replies[i], err = receive(c); err != nil {
			return err
		}
	}
	if l.waitAOF {
		return receiveWaitAOF(c)
	}
	return nil
}

// receive takes a reply that says that something was done. An error, nil or 0
// would be a command that only looks fast.
func receive(c *resp.Client) (resp.Reply, error) {
	r, err := c.Receive()
	switch {
	case err != nil:
		return r, err
	case r.IsError():
		return r, errors.New(r.Str)
	case r.Kind == resp.NullKind, r.Kind == resp.NullArrayKind, r.Kind == resp.IntKind && r.Int == 0:
		return r, fmt.Errorf("nothing was done: the reply is nil or 0")
	}
	return r, nil
}

// summarize makes a sample of single times.
func summarize(took [][]time.Duration, operations int, elapsed time.Duration) sample {
	all := slices.Sorted(slices.Values(slices.Concat(took...)))
	s := sample{
		perSecond: float64(operations) / elapsed.Seconds(),
		p50Millis: millis(atPercent(all, 0.5)),
		p99Millis: millis(atPercent(all, 0.99)),

		operations: operations,
	}
	for i, q := range quantiles {
		s.quantileMillis[i] = millis(atPercent(all, q))
	}
	return s
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
