package memory

// MaxConnections returns how many blocked connections, with their stacks and garbage, fill half of a container.
func MaxConnections(container int64, tls bool) int64 {
	const blockedBytes, blockedTLSBytes = 32 << 10, 56 << 10
	if tls {
		return container / 2 / blockedTLSBytes
	}
	return container / 2 / blockedBytes
}
