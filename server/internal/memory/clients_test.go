package memory

import "testing"

func TestConnectionsDoNotFillTheNode(t *testing.T) {
	const limit = 64 << 20
	l, h := fakeLimiter()
	open, blocked := 0, 0
	c := &Clients{Budget: NewBudget(1 << 40), Limiter: l, Count: func() (int, int) { return open, blocked }}
	c.Budget.Configure(1<<20, limit) // a low setting takes nothing from the clients
	l.Exclude(c.Heap)
	l.SetLimit(limit)
	use := func(bytes uint64) {
		h.inUse, h.heap = bytes, heap{live: bytes, all: bytes}
		l.check()
	}

	open, blocked = 4500, minBlocked
	use(limit + 4500*connectionHeap/2)
	requireFull(t, l, false, "with many connections")
	if !c.AdmitsConnection() || !c.AdmitsBlocked() {
		t.Error("idle connections lock others out")
	}
	if blocked = 2000; c.AdmitsBlocked() {
		t.Error("a further client may block")
	}
	open, blocked = 1, 0
	l.Refresh()
	requireFull(t, l, false, "between their end and the next GC")

	use(limit + 1<<20)
	requireFull(t, l, true, "with too much data")
	use(3 * limit)
	if !c.AdmitsConnection() {
		t.Error("an operator is locked out")
	}
	if open = 3000; c.AdmitsConnection() {
		t.Error("connections are admitted without memory")
	}
}
