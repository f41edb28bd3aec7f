package crossgroup

import (
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// A transaction takes no more members once it has that many bytes of arguments.
	maxBatchBytes = 1 << 20
	// gatherTime follows a transaction of several members that had room for more. Their clients can then
	// join the next one, instead of staying divided into two that take turns.
	gatherTime = 3 * time.Millisecond
)

// combiner is group commit for transactions. Members that share a name with a running transaction wait for
// it, and then run as the next one. So a longer queue makes a larger transaction, never more of them.
type combiner struct {
	// run ends each member, or returns it for the next transaction. It never returns all of them.
	run         func([]*member) (again []*member)
	names       func(*member) []string
	maxCommands int           // like maxBatchBytes
	maxWait     time.Duration // unless 0, how long a transaction keeps the next one from starting

	mu      sync.Mutex // guards running and its values
	running map[string]*followers
}

// followers wait for one transaction.
type followers struct {
	waiting []*member
	names   []string // of that transaction
}

// do returns when m has ended.
func (c *combiner) do(m *member) {
	if run := c.add(m); run != nil {
		run()
	}
	<-m.done
}

// add queues a member. If it need not wait, it returns the function that runs it.
func (c *combiner) add(m *member) (run func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range c.names(m) {
		if f := c.running[name]; f != nil {
			f.waiting = append(f.waiting, m)
			return nil
		}
	}
	return c.begin([]*member{m})
}

// begin makes a transaction of the first members. c.mu is held.
func (c *combiner) begin(all []*member) (run func()) {
	f, n := &followers{}, 0
	for commands, bytes := 0, 0; n < len(all) && commands < c.maxCommands && bytes < maxBatchBytes; n++ {
		commands, bytes = commands+len(all[n].calls), bytes+all[n].bytes
		for _, name := range c.names(all[n]) {
			if c.running[name] == nil {
				name = strings.Clone(name)
				c.running[name], f.names = f, append(f.names, name)
			}
		}
	}
	f.waiting = all[n:]
	return func() {
		if c.maxWait > 0 {
			defer time.AfterFunc(c.maxWait, func() { c.advance(f, nil) }).Stop()
		}
		again := c.run(all[:n:n])
		if n-len(again) > 1 && n == len(all) {
			time.Sleep(gatherTime)
		}
		c.advance(f, again)
	}
}

// advance starts the next transaction, of again and the followers.
func (c *combiner) advance(f *followers, again []*member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range f.names {
		delete(c.running, name)
	}
	next := slices.DeleteFunc(slices.Concat(again, f.waiting), func(m *member) bool {
		if !m.expired() {
			return false
		}
		m.end(nil, ErrHeld)
		return true
	})
	if *f = (followers{}); len(next) > 0 {
		go c.begin(next)() // ends with its timeouts
	}
}
