package store

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
)

// smallChunkMove copies a store in chunks that end inside values. One replica of the
// destination is restored from snapshots of those half-edited values.
type smallChunkMove struct {
	t        rapid.TB
	exporter *SlotExporter
	replicas [2]*Store
	chunks   int
}

func newSmallChunkMove(t rapid.TB, now int64, ops int) *smallChunkMove {
	c := &smallChunkMove{t: t, exporter: NewSlotExporter(slots.All())}
	c.exporter.limit = ops
	for i := range c.replicas {
		c.replicas[i] = New(testSlot)
		m := c.replicas[i].Begin(1, now).Mover()
		m.Restrict(slots.Set{})
		m.Stage(slots.All())
	}
	return c
}

func (c *smallChunkMove) round(source *Store) {
	c.chunks = 0
	for _, s := range c.replicas {
		s.Begin(1, source.Time()) // the stores' clocks agree
	}
	if err := c.exporter.Export(source.Freeze(), c.load); err != nil {
		c.t.Fatal(err)
	}
}

func (c *smallChunkMove) load(chunk []byte) error {
	for _, s := range c.replicas {
		if err := (Mover{s}).Load(bytes.NewReader(chunk)); err != nil {
			return err
		}
	}
	if c.chunks++; c.chunks > 16 && c.chunks%97 != 0 {
		return nil
	}
	var snapshot bytes.Buffer
	if _, err := c.replicas[1].Freeze().WriteTo(&snapshot); err != nil {
		return err
	}
	_, err := c.replicas[1].ReadFrom(&snapshot)
	return err
}

// finish completes the move. The replicas must have the source's data and expiry indexes.
func (c *smallChunkMove) finish(source *Store) {
	want := contentsOf(source)
	Mover{source}.Restrict(slots.All())
	Mover{source}.Release(slots.All())
	c.round(source)
	for i, s := range c.replicas {
		s.Begin(2, source.Time()).Mover().Activate()
		if got := contentsOf(s); got != want {
			c.t.Fatalf("replica %d has %+v, want %+v", i, got, want)
		}
	}
}

type storeContents struct {
	hash      uint64
	deadlines int
	next      int64
}

func contentsOf(s *Store) storeContents {
	f := s.Freeze()
	c := storeContents{hash: (&Frozen{head: head{feature: features.V2}, keys: f.keys}).Hash(), next: s.NextDeadline()}
	for i := range s.dbs {
		for clock := range numClocks {
			c.deadlines += s.dbs[i].due[clock].Len() + s.dbs[i].lapses[clock].Len()
		}
	}
	return c
}

func TestLockChangesHolderAcrossChunks(t *testing.T) {
	for ops := 1; ops <= 6; ops++ {
		source, c := New(testSlot), newSmallChunkMove(t, 1000, ops)
		tx := source.Begin(1, 1000)
		for i, owner := range []string{"a", "b", "a"} {
			tx.Delete("lock")
			l, _ := tx.MakeLock("lock")
			l.Hold(Holder{Owner: owner, Token: tx.NextToken()})
			tx.SetDeadline("lock", int64(2000+i))
			tx.Done()
			c.round(source)
		}
		c.finish(source)
	}
}

func TestChunksMayEndAnywhere(t *testing.T) {
	short.Skip(t)
	rapid.Check(t, func(t *rapid.T) {
		m := &machine{real: New(testSlot), twin: New(testSlot), model: newModel()}
		m.begin(t, 1000)
		c := newSmallChunkMove(t, 1000, rapid.IntRange(1, 4).Draw(t, "ops"))
		c.round(m.real)
		actions := []func(*rapid.T){
			func(*rapid.T) { c.round(m.real) }, m.entry, m.lockWords, m.memberDeadlines, m.tickets, m.streamWords, m.groupWords,
			m.setWords, m.zsetWords, m.hashWords, m.listWords, m.stringWords, m.keyWords, m.deadline, m.copyKey, m.flush, m.compact,
		}
		for range 80 {
			actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")](t)
		}
		c.finish(m.real)
	})
}
