package store

import (
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/store/stream"
)

// produce adds an entry to a stream and remembers it as a message.
func produce(tx *Tx, key string, m stream.MessageKey) {
	s, _ := tx.MakeStream(key)
	id, _ := s.Last().Next()
	s.Append(id, []string{"f", "v"})
	s.ForgetExpired(tx)
	s.Remember(tx, m, id)
	tx.Done()
}

func TestMessageWindowsMove(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		source, c := New(testSlot), newSmallChunkMove(t, 1000, rapid.IntRange(1, 4).Draw(t, "ops"))
		tx := source.Begin(1, 1000)
		c.round(source)
		name := rapid.SampledFrom([]string{"a", "b", "c"})
		for range 40 {
			key := name.Draw(t, "key")
			switch rapid.IntRange(0, 9).Draw(t, "action") {
			case 0:
				tx.Delete(key)
				_, _ = tx.MakeStream(key)
			case 1:
				tx.CopyTo(tx, key, name.Draw(t, "to"))
			case 2:
				s, _ := tx.MakeStream(key)
				s.SetIdempotencyLimits(stream.IdempotencyLimits{PerProducer: rapid.Int64Range(1, 3).Draw(t, "size")})
			case 3, 4:
				c.round(source)
			default:
				produce(tx, key, stream.MessageKey{Producer: name.Draw(t, "producer"), Name: name.Draw(t, "name")})
			}
			tx.Done()
		}
		c.finish(source)
	})
}

func TestMessageKeepsItsTimeInAMove(t *testing.T) {
	source, c, m := New(testSlot), newSmallChunkMove(t, 500_000, chunkOps), stream.MessageKey{Producer: "p", Name: "a"}
	produce(source.Begin(1, 1000), "s", m)
	Mover{source}.Restrict(c.exporter.slots)
	Mover{source}.Release(c.exporter.slots)
	c.round(source)
	c.replicas[0].Begin(2, 500_000).Mover().Activate()
	for now, want := range map[int64]bool{599_999: true, 600_000: false} {
		tx := c.replicas[0].View(now)
		s, _ := tx.Stream("s")
		if _, got := s.Remembered(tx, m); got != want {
			t.Errorf("at %d: remembered is %v", now, got)
		}
	}
}

// The source can be raised to feature version 3 during a move, before the destination is.
func TestMessagesMoveToAGroupAtFeatureVersion2(t *testing.T) {
	source, c := New(testSlot), newSmallChunkMove(t, 1000, chunkOps)
	for _, s := range c.replicas {
		s.SetFeatureVersion(features.V2)
	}
	produce(source.Begin(1, 1000), "s", stream.MessageKey{Producer: "p", Name: "a"})
	c.round(source)
	c.finish(source)
}

func TestMessageWindowIsHashedAndRolledBack(t *testing.T) {
	s := New(testSlot)
	tx := s.Begin(1, 1000)
	produce(tx, "s", stream.MessageKey{Producer: "p", Name: "a"})
	before, point := s.Hash(), s.Savepoint()
	events, _ := tx.MakeStream("s")
	events.Remember(tx, stream.MessageKey{Producer: "p", Name: "b"}, events.Last())
	tx.Done()
	if s.Hash() == before {
		t.Error("a message does not change the hash")
	}
	if s.Rollback(point); s.Hash() != before {
		t.Error("the message was not rolled back")
	}
}

func TestExpiredMessagesAreHiddenAndFreed(t *testing.T) {
	const messages, size = 200, 1000
	s := New(testSlot)
	key := func(i int) stream.MessageKey {
		return stream.MessageKey{Producer: strconv.Itoa(i), Name: strings.Repeat("x", size)}
	}
	for i := range messages {
		produce(s.Begin(1, 1000), "s", key(i))
	}
	var meter Meter
	if bytes, _ := meter.Measure(s.View(1000)); bytes < messages*size {
		t.Errorf("%d bytes with the messages", bytes)
	}
	tx := s.Begin(2, 101_000)
	produce(tx, "s", key(messages-1)) // expired, and beyond what one write frees
	events, _ := tx.Stream("s")
	if state, _ := events.Idempotency(tx); state.Producers != 1 || state.Messages != 1 {
		t.Errorf("state is %+v", state)
	}
	produce(tx, "s", key(0))
	if bytes, _ := meter.Measure(s.View(101_000)); bytes > messages*size/10 {
		t.Errorf("%d bytes after they expired", bytes)
	}
}
