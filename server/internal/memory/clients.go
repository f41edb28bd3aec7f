package memory

// What a connection keeps, with its goroutine's stack, and what it keeps in addition while it is
// blocked. Both have the part that is on the heap beside them.
const (
	connectionBytes, connectionHeap = 10 << 10, 4900
	blockedBytes, blockedHeap       = 16 << 10, 3900
	// busyBytes is all that a connection takes while a command runs, with the deepest stack.
	busyBytes = 28 << 10
)

const (
	// clientShares is how many request budgets connections may use beside maxmemory.
	clientShares = 4
	// minBlocked are always admitted, so that idle connections do not lock workers out.
	minBlocked = 256
)

// Clients bounds the memory of a node's connections. Up to an allowance it does not count against
// maxmemory, or consumers that wait would make the node refuse their producers.
type Clients struct {
	Budget  *Budget
	Limiter *Limiter
	Count   func() (open, blocked int)
}

func (c *Clients) allowance() int64 { return clientShares * c.Budget.headroom.Load() }

// Heap estimates the part of the heap that does not count against maxmemory.
func (c *Clients) Heap() uint64 {
	open, blocked := c.Count()
	return uint64(min(int64(open*connectionHeap+blocked*blockedHeap), c.allowance()))
}

// AdmitsBlocked reports whether the blocked clients, which include the newest, fit in the allowance and
// half of the unused maxmemory.
func (c *Clients) AdmitsBlocked() bool {
	open, blocked := c.Count()
	needs := int64(open*connectionBytes + blocked*blockedBytes)
	return blocked <= minBlocked || needs <= c.allowance() || needs <= c.allowance()+c.Limiter.unused()/2
}

// AdmitsConnection reports whether all connections could run a command at once. What TLS and subscriptions
// add counts against maxmemory.
func (c *Clients) AdmitsConnection() bool {
	open, _ := c.Count()
	needs := int64(open * busyBytes)
	return needs <= c.allowance() || needs <= 2*c.allowance()+c.Limiter.unused()
}
