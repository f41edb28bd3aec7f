package block

// checkAdmission serves callers that limit blocked clients as release 0.5.0 documented; see Node.Cluster.
func (b *Blocker) checkAdmission(s *sleeper) {
	limited, ok := b.node.Cluster.(interface{ AdmitsBlocked() bool })
	if !ok || limited.AdmitsBlocked() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(s.unblock) == 0 {
		s.refusal = "OOM this node has no memory for another blocked client; raise 'maxmemory' or use another node"
		s.end(forbidden)
	}
}
