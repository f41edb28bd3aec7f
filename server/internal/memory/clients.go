package memory

// The heap that a connection keeps, and what it keeps in addition while it is blocked.
const (
	connectionHeap = 4900
	blockedHeap    = 3900
)

// ConnectionHeap estimates the heap of a node's connections. It does not count against maxmemory, or
// consumers that wait would make the node refuse their producers.
func ConnectionHeap(open, blocked int) int64 { return int64(open*connectionHeap + blocked*blockedHeap) }

// MaxConnections returns how many blocked connections, with their stacks and garbage, fill half of a container.
func MaxConnections(container int64, tls bool) int64 {
	const blockedBytes, blockedTLSBytes = 32 << 10, 56 << 10
	if tls {
		return container / 2 / blockedTLSBytes
	}
	return container / 2 / blockedBytes
}
