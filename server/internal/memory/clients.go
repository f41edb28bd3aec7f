package memory

// What a connection keeps, with its goroutine's stack, and what it keeps in addition while it is
// blocked. Both have the part that is on the heap beside them. See bench/COSTS.md.
const (
	connectionBytes, connectionHeap = 10 << 10, 4900
	blockedBytes, blockedHeap       = 16 << 10, 3900
)

const (
	// clientShares is how many request budgets connections may use beside maxmemory.
	clientShares = 4
	// So many are always admitted, so that workers and operators are not locked out by idle connections.
	minBlocked, minConnections = 256, 1000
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

// AdmitsConnection goes by the memory that is in use, since TLS and names make connections differ.
func (c *Clients) AdmitsConnection() bool {
	open, _ := c.Count()
	return open <= minConnections || !c.Limiter.exceedsBy(c.allowance()*7/4)
}
