package node

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

const snapshotBytesPerStep = 24 << 10

type loggedEntry struct {
	index         uint64
	now           int64
	cmds, replies [][]byte
}

// followers are two more replicas of a group. One never takes a snapshot, and the other restarts from
// its own in each step, or less often if that is large.
type followers struct {
	stores  [2]*store.Store
	engines [2]*commands.Engine
	pending []loggedEntry
	skip    int // steps until the next restart
}

// charge is a request's account after one of its commands.
type charge struct {
	entry                           uint64
	command                         string
	steps, working, stored, effects int
}

type stateSweep struct {
	*simulation
	followers [sweepGroups]followers
	charges   atomic.Pointer[[]charge] // only while a follower applies an entry, and all else waits
}

func newStateSweep(t *testing.T) *stateSweep {
	s := &stateSweep{simulation: newSimulation(t, sweepGroups)}
	for group := range s.followers {
		f := &s.followers[group]
		for i := range f.stores {
			f.stores[i] = s.node.newStore(group+1, sweepGroups)
			f.engines[i] = commands.NewEngine(s.node.table, f.stores[i])
			s.prepare(group, f.engines[i])
		}
		f.engines[0].Listen(0)
		s.cluster.OnEntry(group, func(index uint64, now int64, cmds, replies [][]byte) {
			s.mu.Lock()
			defer s.mu.Unlock()
			f.pending = append(f.pending, loggedEntry{index, now, cloneAll(cmds), cloneAll(replies)})
		})
	}
	for _, container := range s.node.table.All() {
		for _, spec := range append([]*core.Spec{container}, s.node.table.Subs(container.Name)...) {
			s.recordCharges(spec)
		}
	}
	return s
}

func cloneAll(all [][]byte) (clones [][]byte) {
	for _, b := range all {
		clones = append(clones, bytes.Clone(b))
	}
	return clones
}

func (s *stateSweep) recordCharges(spec *core.Spec) {
	handler := spec.Data
	if handler == nil {
		return
	}
	s.Cleanup(func() { spec.Data = handler })
	spec.Data = func(tx *store.Tx, args []string) resp.Reply {
		reply := handler(tx, args)
		if a, list := tx.Account(), s.charges.Load(); list != nil {
			*list = append(*list, charge{tx.Index(), spec.Name, a.Steps, a.Working, a.Stored, a.Effects})
		}
		return reply
	}
}

// check brings the followers up to date, and checks every replica that has changed.
func (s *stateSweep) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for group := range s.followers {
		f := &s.followers[group]
		if len(f.pending) == 0 {
			continue
		}
		f.skip--
		restart := int(f.pending[0].index) % len(f.pending) // often inside a transaction
		for i, e := range f.pending {
			s.follow(f, e)
			if i == restart && f.skip < 0 {
				f.skip = s.reload(f.engines[1]) / snapshotBytesPerStep
				s.compare(f)
			}
		}
		f.pending = nil
		for _, e := range []*commands.Engine{s.cluster.Engine(group), f.engines[0], f.engines[1]} {
			var err error
			e.Inspect(0, func(tx *store.Tx) { err = tx.CheckInvariants() })
			if err != nil {
				s.Fatalf("group %d: %v", group, err)
			}
		}
	}
}

func (s *stateSweep) compare(f *followers) {
	if f.stores[0].Hash() != f.stores[1].Hash() {
		s.Fatal("the reloaded replica has another state")
	}
}

func (s *stateSweep) follow(f *followers, e loggedEntry) {
	var charges [2][]charge
	defer s.charges.Store(nil)
	for i, engine := range f.engines {
		s.charges.Store(&charges[i])
		if replies := engine.Apply(e.index, e.now, e.cmds); !slices.EqualFunc(replies, e.replies, bytes.Equal) {
			s.Fatalf("follower %d answers %.200q differently: %s", i, e.cmds, difference(fmt.Sprintf("%q", replies), fmt.Sprintf("%q", e.replies)))
		}
	}
	if got, want := withoutReplays(charges[1], e.index), withoutReplays(charges[0], e.index); !slices.Equal(got, want) {
		s.Fatalf("the reloaded replica charges differently: %s", difference(fmt.Sprint(got), fmt.Sprint(want)))
	}
}

// withoutReplays drops what a replica has run again to undo a request. How much that is differs between replicas.
func withoutReplays(charges []charge, entry uint64) []charge {
	seen := map[charge]int{}
	return slices.DeleteFunc(charges, func(c charge) bool {
		seen[c]++
		return c.entry != entry || seen[c] > 1
	})
}

// deleteLists lets the registrations of queues expire, which are renewed while their lists exist.
func (s *stateSweep) deleteLists() {
	for group := range sweepGroups {
		var cmds [][]byte
		s.cluster.Engine(group).Inspect(0, func(tx *store.Tx) {
			for db := range 2 {
				tx.On(db).Each(func(key string, kind store.Type) bool {
					if kind == store.ListType {
						cmds = append(cmds, core.EncodeCommand(nil, db, []string{"DEL", key}))
					}
					return true
				})
			}
		})
		if _, err := s.groups.Group(group).Propose(s.Context(), cmds); err != nil {
			s.Fatal(err)
		}
	}
	s.advance(time.Now().Add(8 * 24 * time.Hour)) // an unused queue stays registered for a week
}

func (s *stateSweep) checkEnd() {
	for group, f := range s.followers {
		s.compare(&f)
		e := s.cluster.Engine(group)
		if e.Hash() != f.stores[0].Hash() {
			s.Errorf("group %d: the replica that served reads has another state", group)
		}
		e.Inspect(0, func(tx *store.Tx) {
			if e.NextDeadline() != 0 || tx.Holds().Any() || tx.On(store.Leases).Len() > 0 {
				s.Errorf("group %d is left with deadline %d, holds (%v) and %d keys of leases", group, e.NextDeadline(), tx.Holds().Any(), tx.On(store.Leases).Len())
			}
		})
	}
}

// TestStateSweep runs store.Tx.CheckInvariants on three replicas of six groups after each step. One replica keeps
// restarting from its snapshot, and must have the same replies, charges and state as one that never does.
// At the end every deadline must expire.
func TestStateSweep(t *testing.T) {
	short.Skip(t)
	eachSequence(t, func([]string) bool { return true }, func(t *testing.T, steps []sequenceStep) {
		synctest.Test(t, func(t *testing.T) {
			s, begun := newStateSweep(t), 0
			p := newPlayer(s.simulation)
			defer func() {
				if t.Failed() {
					t.Log(history(steps[:begun]))
				}
			}()
			for _, step := range steps {
				begun++
				p.play(step)
				s.advance(time.Now().Add(stepTime))
				s.check()
				time.Sleep(step.wait) // a jump: the next step meets what is overdue
				synctest.Wait()
			}
			p.expireAll()
			s.check()
			s.deleteLists()
			s.check()
			s.checkEnd()
		})
	})
}
