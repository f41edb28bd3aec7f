package store

import (
	"testing"

	"coordd/store/keyuse"
)

// The last overwritten entry is only a hint: an insertion may have moved it.
func TestNoteWriteStampsTheKeyThatItIsGiven(t *testing.T) {
	s, keys := New(testSlot), []string{"a", "b", "c", "d", "e", "f"}
	for i := range keys {
		now := int64(i+1) * 1000 * keyuse.TickMillis
		tx := s.Begin(uint64(i+1), now)
		for _, overwritten := range keys[:i] {
			before := tx.Changes()
			tx.Set(overwritten, "again")
			tx.Set(keys[i], "new")
			tx.NoteWrite(overwritten, before)
			tx.NoteWrite(keys[i], before)
			tx.Done()
			if idle := s.View(now).Usage(overwritten).Idle; idle != 0 {
				t.Errorf("%s has been idle for %d ms after a write beside %s", overwritten, idle, keys[i])
			}
		}
		tx.Set(keys[i], "new")
		tx.NoteWrite(keys[i], 0)
		tx.Done()
	}
}
