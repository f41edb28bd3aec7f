package core

import (
	"coordd/resp"
	"coordd/store"
)

// runTracked calls Data, counts keyspace hits and misses, and records the use of each key
// once, however often the handler looks it up.
func (s *Spec) runTracked(tx *store.Tx, args []string) (reply resp.Reply) {
	if s.Flags&(Internal|NotKeys) != 0 || s.Keys.First == 0 && s.Keys.Find == nil {
		return s.Data(tx, args)
	}
	touch := true
	switch s.Name {
	case "eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro", // their commands are tracked
		"memory|usage", "restore":
		return s.Data(tx, args)
	case "exists", "type", "ttl", "pttl", "expiretime", "pexpiretime",
		"object|encoding", "object|freq", "object|idletime", "object|refcount":
		touch = false
	case "touch": // overrides CLIENT NO-TOUCH
		defer tx.SetNoTouch(tx.SetNoTouch(false))
	}
	switch {
	case s.Flags&Write != 0:
		s.noteSources(tx, args)
		before := tx.Changes()
		reply = s.Data(tx, args)
		NoteWrites(s, tx, args, before)
		return reply
	case s.Keys.Find == nil && s.Keys.First == s.Keys.Last:
		tx.ExpectRead(true, touch)
		defer tx.ExpectRead(false, false)
		return s.Data(tx, args)
	}
	for i := range s.Keys.In(args) {
		tx.NoteRead(args[i], touch)
	}
	return s.Data(tx, args)
}

// noteSources counts the hits and misses of a write that reads keys.
func (s *Spec) noteSources(tx *store.Tx, args []string) {
	if !s.reportsMisses(args) {
		return
	}
	from, to := missSources(s.Name)
	for i := range s.Keys.In(args) {
		if i >= from && (i <= to || to < 0) {
			tx.NoteRead(args[i], false)
		}
	}
}

// NoteWrites is store.Tx.NoteWrite for each key of a write.
func NoteWrites(s *Spec, tx *store.Tx, args []string, before uint64) {
	for i := range s.Keys.In(args) {
		tx.NoteWrite(args[i], before)
	}
}
