package pick

import "coordd/internal/rendezvous"

// rendezvous chooses the same member for a subject on every node and in every version.
func (p *pool) rendezvous(subject string) chooser {
	seed := rendezvous.Seed(subject)
	return func(out []bool) int {
		return p.lowestScore(seed, func(i int) bool { return out != nil && out[i] })
	}
}

// lowestScore returns the winner among the members that are not skipped.
func (p *pool) lowestScore(seed uint64, skip func(i int) bool) int {
	return rendezvous.Choose(seed, p.names, p.hashes, p.weights, skip)
}
