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
// That includes names that a transaction finds only as it runs (claim).
type combiner struct {
	// run ends each member, or returns it for the next transaction. It returns all of them only after claim has failed.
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
	yields  bool     // claim has failed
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
	if c.follow(m) {
		return nil
	}
	return c.begin([]*member{m}, 1)
}

// follow has members wait for a transaction that has a name of the first, if there is one. c.mu is held.
func (c *combiner) follow(members ...*member) bool {
	for _, name := range c.names(members[0]) {
		if f := c.running[name]; f != nil {
			f.waiting = append(f.waiting, members...)
			return true
		}
	}
	return false
}

// claim adds keys or channels that were not declared to the transaction that m is the first member of. It reports
// false if another one has any of them, and the members should follow that. A member yields only once.
func (c *combiner) claim(m *member, names []string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		if c.take(m.followers, name) || m.yielded {
			continue
		}
		m.keys = append(m.keys, name)
		m.yielded = true
		m.followers.yields = true
		return false
	}
	return true
}

// take gives a transaction a name, unless another has it. c.mu is held.
func (c *combiner) take(f *followers, name string) bool {
	if other := c.running[name]; other != nil {
		return other == f
	}
	name = strings.Clone(name)
	c.running[name] = f
	f.names = append(f.names, name)
	return true
}

// begin makes a transaction of the first members. Those that have yielded have few keys in common, which are
// held needlessly if the transaction ends early. So it ends with the last of a window of them. c.mu is held.
func (c *combiner) begin(all []*member, window int) (run func()) {
	f, n := &followers{}, 0
	for commands, bytes := 0, 0; n < len(all) && window > 0 && commands < c.maxCommands && bytes < maxBatchBytes; n++ {
		commands, bytes = commands+len(all[n].calls), bytes+all[n].bytes
		if all[n].yielded {
			window--
		}
		for _, name := range c.names(all[n]) {
			c.take(f, name)
		}
	}
	f.waiting = all[n:]
	all[0].followers = f
	return func() {
		if c.maxWait > 0 {
			defer time.AfterFunc(c.maxWait, func() { c.advance(f, nil, 0) }).Stop()
		}
		again := c.run(all[:n:n])
		if n-len(again) > 1 && n == len(all) {
			time.Sleep(gatherTime)
		}
		c.advance(f, again, n-len(again))
	}
}

// advance starts the next transaction, of again and the followers. The last one has ended some members.
func (c *combiner) advance(f *followers, again []*member, ended int) {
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
	yields := f.yields
	*f = followers{}
	switch {
	case len(next) == 0:
	case yields && c.follow(next...):
	default:
		go c.begin(next, max(1, 2*ended))() // ends with its timeouts
	}
}
