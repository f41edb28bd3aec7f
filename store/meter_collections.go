package store

import (
	"math"

	"coordd/store/internal/trie"
)

const (
	shortCollection  = 8       // items
	walkCredit       = 256     // items per change
	longestWalk      = 1 << 17 // items; of more, Measure takes a sample
	frozenWalkFactor = 4       // see walkCost
	minSizeAge       = 1000    // ms
	revisitRate      = 1000    // items per ms; about 1% of the time
)

// collectionSizes has the sizes of the collections that are too long to walk at each change. One is walked again
// once its changes have paid for that, and scaled by its length in between. Scaling and sampling miss an
// element of unusual size, so both are only temporary.
type collectionSizes struct {
	known  map[location]collectionSize
	pruned int // len(known) after the last prune

	scaled     map[location]int // the walkCost of those that have changed since their last walk
	scaledCost int              // the sum of scaled
	revisitAt  int64            // log time at which they are walked again

	sampled map[location]struct{} // they await walkSampled
	walked  []location            // by walkSampled; the trie still caches their samples
}

type location struct {
	db  int
	pos uint64
}

// collectionSize is the result of walking a collection.
type collectionSize struct {
	bytes  int64 // without sideBytes
	state  collectionState
	items  int
	credit int // items paid for by changes since the walk
}

// collectionState tells whether a collection has changed. Consumers, tickets and marks change without its version.
type collectionState struct {
	version   uint64
	nameBytes int64 // from a small sample
}

func (e *entry) collectionState() collectionState {
	return collectionState{e.version, e.obj.nameBytes(shortCollection)}
}

// items counts the elements and names that a walk visits.
func (o *object) items() int { return o.self.Len() + o.names() }

// walkCost returns the work of walking so many items, in items. A walk in a frozen view costs more, because later
// writes must copy what they change.
func walkCost(items int) int {
	if items > longestWalk {
		return frozenWalkFactor * items
	}
	return items
}

// walk measures a collection that is not compact, from up to samples items of each kind.
func (e *entry) walk(samples int) collectionSize {
	bytes := e.memory(LatestFeatureVersion, spreadSample(samples)) - e.obj.sideBytes(LatestFeatureVersion) + e.obj.nameBytes(samples)
	return collectionSize{bytes: bytes, state: e.collectionState(), items: e.obj.items()}
}

// size returns the bytes of a collection that is not compact, without structureBytes, and how many items
// it has visited for that.
func (c *collectionSizes) size(where location, e *entry) (bytes int64, visited int) {
	items := e.obj.items()
	if items <= shortCollection {
		return e.memory(LatestFeatureVersion, spreadSample(shortCollection)) + e.obj.nameBytes(shortCollection), 0
	}
	bytes = e.obj.sideBytes(LatestFeatureVersion)
	size := c.known[where]
	if state := e.collectionState(); size.state != state {
		size, visited = c.update(where, e, state, items)
	}
	return bytes + int64(float64(size.bytes)/float64(size.items)*float64(items)), visited
}

// update takes note of a change to a collection that has so many items now.
func (c *collectionSizes) update(where location, e *entry, state collectionState, items int) (size collectionSize, visited int) {
	if c.known == nil {
		c.known, c.scaled, c.sampled = map[location]collectionSize{}, map[location]int{}, map[location]struct{}{}
	}
	size = c.known[where]
	size.state = state
	size.credit += walkCredit
	c.scaledCost -= c.scaled[where]
	if cost := walkCost(items); size.credit >= cost || max(items-size.items, size.items-items) > cost/8 {
		size, visited = e.walk(longestWalk), min(items, longestWalk)
		delete(c.scaled, where)
		if items > longestWalk {
			c.sampled[where] = struct{}{}
		}
	} else {
		c.scaled[where] = cost
		c.scaledCost += cost
	}
	c.known[where] = size
	return size, visited
}

// invalidate drops the cached sizes that walkSampled has replaced and, if it is time, those that rest on scaling.
func (c *collectionSizes) invalidate(s *Store, now int64) {
	for _, where := range c.walked {
		trie.InvalidateSize(&s.dbs[where.db].keys, where.pos)
	}
	c.walked = nil
	if now < c.revisitAt {
		return
	}
	for where := range c.scaled {
		delete(c.known, where)
		trie.InvalidateSize(&s.dbs[where.db].keys, where.pos)
	}
	c.revisitAt = now + int64(max(minSizeAge, c.scaledCost/revisitRate))
	clear(c.scaled)
	c.scaledCost = 0
}

// walkSampled replaces the samples by the sizes of the whole collections in f.
func (c *collectionSizes) walkSampled(f *Frozen) {
	for where := range c.sampled {
		trie.Ascend(&f.keys[where.db], where.pos, func(pos uint64, e *entry) bool {
			if pos == where.pos && e.kind() != StringType && !e.compact() && e.obj.items() > shortCollection {
				c.known[where] = e.walk(math.MaxInt)
			}
			return pos == where.pos
		})
		c.walked = append(c.walked, where)
	}
	clear(c.sampled)
}

// prune forgets the sizes of deleted collections, once their number may have doubled.
func (c *collectionSizes) prune(s *Store) {
	if len(c.known) <= 2*c.pruned {
		return
	}
	for where := range c.known {
		exists := false
		trie.Ascend(&s.dbs[where.db].keys, where.pos, func(pos uint64, _ *entry) bool {
			exists = pos == where.pos
			return false
		})
		if !exists {
			delete(c.known, where)
		}
	}
	c.pruned = len(c.known)
}
