package once

import (
	"encoding/binary"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

// Stale is the error reply to a request that has been acknowledged.
const Stale = "STALE this seq of the session has been acknowledged; the command was not run again"

var (
	errStale    = resp.Error(Stale)
	errMismatch = resp.Error("ERR this seq of the session has been used for a different command")
	errFull     = resp.Error("OOM ONCE records exceed 'once-max-memory'; the command was not run. Acknowledge replies and reuse sessions")
	errShortage = resp.Error("OOM ONCE takes no new session while memory or disk space is short; the command was not run")
)

// Begin returns the reply to a request that must not run: the recorded one, or an error.
func (r Logged) Begin(tx *store.Tx) (reply resp.Reply, done bool) {
	db := tx.On(store.Once)
	s := load(db, r.key)
	switch record, found := s.find(r.seq); {
	case r.seq <= max(s.acked, r.acked):
		reply = errStale
	case found && record[seqBytes:recordHead] != r.digest:
		reply = errMismatch
	case found:
		reply = resputil.Recorded(record[recordHead:])
	default:
		if reply = admit(db, s, r); !reply.IsError() {
			return reply, false
		}
	}
	if s.exists() {
		r.Acknowledge(tx)
	}
	return reply, true
}

// IsNew reports whether Begin would let the request run. It only reads.
func (r Logged) IsNew(tx *store.Tx) bool {
	db := tx.On(store.Once)
	s := load(db, r.key)
	_, found := s.find(r.seq)
	return !found && r.seq > max(s.acked, r.acked) && !admit(db, s, r).IsError()
}

// admit refuses a request for which there is no memory. At the limit, a session may go on if it
// has no more than an equal share. Only large replies can then reach twice the limit. Neither
// limit applies to a user below its share, so that one cannot lock out the others.
func admit(db *store.Tx, s session, r Logged) resp.Reply {
	if !s.exists() && core.ShortageOf(db).RefuseNewState().IsError() {
		return errShortage
	}
	t := loadTotals(db)
	if t.bytes < t.MaxBytes || belowUserShare(db, r.key, t.MaxBytes) {
		return resp.Reply{}
	}
	kept := s.bytesAfter(r.acked)
	if !s.exists() || kept > t.MaxBytes/int64(Sessions(db)) || t.bytes-s.bytes+kept >= 2*t.MaxBytes {
		return errFull
	}
	return resp.Reply{}
}

// Record keeps the reply to a request, unless that has a record or has been acknowledged.
func (r Logged) Record(tx *store.Tx, reply resp.Reply) {
	record := append(binary.BigEndian.AppendUint64(make([]byte, 0, recordHead+reply.Size()), r.seq), r.digest...)
	update(tx.On(store.Once), r.key, r.acked, tx.Clocks().LeaseTime(), core.UnsafeString(reply.Append(record, resp.Wire)))
}

// Acknowledge drops the records that a request acknowledges, and keeps its session alive.
func (r Logged) Acknowledge(tx *store.Tx) {
	update(tx.On(store.Once), r.key, r.acked, tx.Clocks().LeaseTime())
}
