package evict

import (
	"math/rand/v2"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/store"
)

const (
	sampleRun  = 8    // adjacent keys per draw; they are in hash order
	sweepRun   = 4096 // keys per view when all keys are examined
	minVictims = 32   // a sample is sized for at least this many
	maxVictims = 8192 // per round
	maxSamples = 64   // Redis's upper limit of maxmemory-samples
)

// keyspace is one database of one group.
type keyspace struct {
	group *group
	db    int
}

type candidate struct {
	store.Candidate
	keyspace
	writeOrder float32 // 0..1; unlike versions, comparable between groups
}

// sample is a set of evictable keys, drawn evenly from all groups and databases.
type sample struct {
	groups   []*group
	settings *Settings
	pools    []string // see Config.PoolPrefixes

	found []candidate
	bytes int64
	whole bool // found holds every evictable key
}

func (e *Evictor) newSample(groups []*group, settings *Settings) *sample {
	s := &sample{groups: groups, settings: settings}
	if e.cfg.PoolPrefixes != nil {
		s.pools = e.cfg.PoolPrefixes()
	}
	return s
}

// spares reports whether a key is a queue or pool that is in use.
func (s *sample) spares(tx *store.Tx, db int, c store.Candidate) bool {
	if c.Type == store.SetType || c.Type == store.ZSetType {
		return db == 0 && slices.ContainsFunc(s.pools, func(prefix string) bool { return strings.HasPrefix(c.Key, prefix) })
	}
	return c.Type == store.ListType && commands.QueueInUse(tx, c.Key)
}

// fill collects candidates until enough returns true or all keys have been examined.
func (s *sample) fill(enough func() bool) {
	var spaces []keyspace
	starts := []int{0} // of each keyspace, in runs
	for _, g := range s.groups {
		g.Engine.Inspect(0, func(tx *store.Tx) {
			for db := range commands.Databases {
				if on := tx.On(db); on.Len() > 0 && (!s.settings.volatileOnly() || on.HasVolatile()) {
					spaces = append(spaces, keyspace{g, db})
					starts = append(starts, starts[len(starts)-1]+(on.Len()+sampleRun-1)/sampleRun)
				}
			}
		})
	}
	// Random draws fail when the keyspace is small or few keys are evictable. A sweep is
	// then cheaper, and finds at most sweepShare times the sample.
	const sweepShare = 4
	runs, drawn := starts[len(spaces)], map[int]bool{}
	for len(drawn) < runs/sweepShare {
		run := rand.IntN(runs)
		if drawn[run] {
			continue
		}
		drawn[run] = true
		i, _ := slices.BinarySearch(starts, run+1)
		s.examine(spaces[i-1], (run-starts[i-1])*sampleRun, sampleRun)
		if enough() {
			return
		}
	}
	s.found, s.bytes, s.whole = s.found[:0], 0, true
	for _, space := range spaces {
		for rank := 0; s.examine(space, rank, sweepRun); {
			rank += sweepRun
		}
	}
}

// examine adds the candidates among n keys, and reports whether more keys follow.
func (s *sample) examine(space keyspace, rank, n int) (more bool) {
	space.group.withMeter(func(m *store.Meter, tx *store.Tx) {
		tx = tx.On(space.db)
		more = rank+n < tx.Len()
		m.Candidates(tx, rank, n, s.settings.volatileOnly(), func(c store.Candidate) {
			if !s.spares(tx, space.db, c) {
				s.found = append(s.found, candidate{c, space, float32(c.Version) / float32(tx.Changes())})
				s.bytes += c.Bytes
			}
		})
	})
	return more
}

// anyEvictable reports whether the policy allows some key to be evicted.
func (e *Evictor) anyEvictable(settings *Settings) bool {
	s := e.newSample(e.hosted(), settings)
	s.fill(func() bool { return len(s.found) > 0 })
	return len(s.found) > 0
}

// chooseVictims returns keys that free excess bytes, or as many as fit in one round. As in
// Redis, maxmemory-samples keys are examined for each victim.
func (s *sample) chooseVictims(excess int64) []candidate {
	per := min(s.settings.Samples, maxSamples)
	s.fill(func() bool {
		return len(s.found) >= maxVictims*per || len(s.found) >= minVictims*per && s.bytes >= excess*int64(per)
	})
	if order := s.settings.order(); order != nil {
		slices.SortFunc(s.found, order)
	} else {
		rand.Shuffle(len(s.found), func(i, j int) { s.found[i], s.found[j] = s.found[j], s.found[i] })
	}
	most := len(s.found) / per
	if s.whole {
		most = min(len(s.found), maxVictims)
	}
	n := 0
	for ; n < most && excess > 0; n++ {
		excess -= s.found[n].Bytes
	}
	return s.found[:n]
}
