package crossgroup

import (
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxCombinerWait is how long a batch keeps the next one from starting.
	maxCombinerWait = 100 * time.Millisecond
	maxBatchDelay   = 10 * time.Millisecond // see ended
	// A batch takes no more pipelines once it has that many bytes of arguments.
	maxBatchBytes = 1 << 20
)

// combiner is group commit for transactions. Pipelines that share a name with a running batch wait for
// it, and then run as the next batch.
type combiner struct {
	// run ends each pipeline of a batch, or returns it for the next batch.
	run         func(batch []*pipeline) (again []*pipeline)
	names       func(*pipeline) []string
	maxCommands int // like maxBatchBytes

	mu      sync.Mutex // guards running and its values
	running map[string]*followers
}

// followers wait for one batch.
type followers struct {
	waiting []*pipeline
	names   []string // of that batch
	wanted  int      // if not 0, the next batch starts when so many wait
	started bool
}

// do returns when p has ended.
func (c *combiner) do(p *pipeline) {
	if run := c.add([]*pipeline{p}); run != nil {
		run()
	}
	<-p.done
}

// add queues pipelines. If they need not wait, it returns the function that runs the first of them.
func (c *combiner) add(all []*pipeline) (run func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range c.names(all[0]) {
		if f := c.running[name]; f != nil {
			if f.waiting = append(f.waiting, all...); f.wanted > 0 && len(f.waiting) >= f.wanted {
				c.advance(f)
			}
			return nil
		}
	}
	if c.running == nil {
		c.running = map[string]*followers{}
	}
	return c.begin(all)
}

// begin makes a batch of the first pipelines. c.mu is held.
func (c *combiner) begin(all []*pipeline) (run func()) {
	f, n, looping := &followers{}, 0, 0
	for commands, bytes := 0, 0; n < len(all) && commands < c.maxCommands && bytes < maxBatchBytes; n++ {
		if commands, bytes = commands+len(all[n].calls), bytes+all[n].bytes; all[n].ClosedLoop {
			looping++
		}
		for _, name := range c.names(all[n]) {
			if c.running[name] == nil {
				name = strings.Clone(name)
				c.running[name], f.names = f, append(f.names, name)
			}
		}
	}
	if f.waiting = all[n:]; len(f.waiting) > 0 {
		looping = 0 // batches are full anyway
	}
	return func() {
		began := time.Now()
		timeout := time.AfterFunc(maxCombinerWait, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.advance(f)
		})
		again := c.run(all[:n:n])
		if c.ended(f, again, looping-len(again)) {
			timeout.Reset(min(time.Since(began)/2, maxBatchDelay))
		} else {
			timeout.Stop()
		}
	}
}

// ended follows a batch, and reports whether the next one waits for most of its closed-loop clients to return.
// They would otherwise stay divided into two batches that take turns.
func (c *combiner) ended(f *followers, again []*pipeline, looping int) (waits bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.started {
		f, looping = &followers{}, 0
	}
	f.waiting = slices.Concat(again, f.waiting)
	if returning := looping * 3 / 4; returning > 0 {
		f.wanted = len(f.waiting) + returning
		return true
	}
	c.advance(f)
	return false
}

// advance starts the batch of f, unless it has started. c.mu is held.
func (c *combiner) advance(f *followers) {
	if f.started {
		return
	}
	for _, name := range f.names {
		delete(c.running, name)
	}
	if f.started = true; len(f.waiting) > 0 {
		go c.begin(f.waiting)() // ends with its timeouts
	}
}
