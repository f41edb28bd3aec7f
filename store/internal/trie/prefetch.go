package trie

// MaxPrefetch is about the number of cache misses that a core can have outstanding.
const MaxPrefetch = 16

// walk is a lookup in progress; p is pos without the bits that led to the node.
type walk[V any, P Named[V]] struct {
	at  *node[V, P]
	p   uint64
	pos uint64
}

// Prefetch loads the items at up to MaxPrefetch positions, and their names, into the CPU cache.
// It advances all lookups one level at a time, so that their cache misses overlap.
// The result only keeps the compiler from removing the loads.
func Prefetch[V any, P Named[V]](t *Trie[V, P], positions []uint64) (touched byte) {
	var buf [MaxPrefetch]walk[V, P]
	walks := buf[:len(positions)]
	for i, pos := range positions {
		walks[i] = walk[V, P]{t.root, pos << rootShift, pos}
	}
	for more := true; more; {
		more = false
		for i := range walks {
			if w := &walks[i]; w.at != nil && w.at.children != nil {
				w.at, w.p = w.at.children[childIndex(w.at, w.p)], w.p<<branchBits(w.at)
				more = true
			}
		}
	}
	var guesses [MaxPrefetch]int
	var guessed [MaxPrefetch]uint64 // their positions, loaded before any branch depends on them
	for i, w := range walks {
		if w.at != nil && len(w.at.items) > 0 {
			guesses[i] = guess(w.at, w.p)
			guessed[i] = w.at.items[guesses[i]].pos
		}
	}
	var names [MaxPrefetch]string
	for i, w := range walks {
		if w.at == nil || len(w.at.items) == 0 || len(w.at.items) > leafMax {
			continue
		}
		at := guesses[i]
		if guessed[i] != w.pos {
			at = min(seek(w.at, at, w.pos), len(w.at.items)-1)
		}
		names[i] = P(&w.at.items[at].v).Name()
	}
	for i := range walks {
		if len(names[i]) > 0 {
			touched += names[i][0]
		}
	}
	return touched
}
