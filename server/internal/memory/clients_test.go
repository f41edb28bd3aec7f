package memory

import "testing"

func TestConnectionsDoNotFillTheNode(t *testing.T) {
	const limit = 64 << 20
	l, h := fakeLimiter()
	open, blocked := 0, 0
	l.Exclude(func() uint64 { return uint64(ConnectionHeap(open, blocked)) })
	l.SetLimit(limit)
	use := func(bytes uint64) {
		h.inUse, h.heap = bytes, heap{live: bytes, all: bytes}
		l.check()
	}

	open, blocked = 9000, 9000
	use(limit + 9000*(connectionHeap+blockedHeap))
	requireFull(t, l, false, "with many connections")
	open, blocked = 1, 0
	l.Refresh()
	requireFull(t, l, false, "between their end and the next GC")

	use(limit + 1<<20)
	requireFull(t, l, true, "with too much data")
}

func TestFewerTLSConnectionsFit(t *testing.T) {
	if plain, tls := MaxConnections(256<<20, false), MaxConnections(256<<20, true); plain != 4096 || tls != 2340 {
		t.Errorf("%d plain connections, %d with TLS", plain, tls)
	}
}
