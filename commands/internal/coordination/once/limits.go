package once

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// Limits bound a group's sessions.
type Limits struct {
	Retention int64 // seconds for which an idle session is kept
	MaxBytes  int64 // from which new sessions are refused
}

// The default Limits.
const (
	DefaultRetention = 300
	DefaultMaxBytes  = 64 << 20
)

// Command returns the internal command that sets a group's limits.
func (l Limits) Command() []string {
	return []string{logcmd.OnceLimits, strconv.FormatInt(l.Retention, 10), strconv.FormatInt(l.MaxBytes, 10)}
}

// SetLimits is the handler of logcmd.OnceLimits.
func SetLimits(tx *store.Tx, args []string) resp.Reply {
	db := tx.On(store.Once)
	t := loadTotals(db)
	t.Retention, _ = core.ParseInt(args[1])
	t.MaxBytes, _ = core.ParseInt(args[2])
	if t.store(db); Sessions(db) > 0 {
		db.Alarm().Set(tx.Clocks().LeaseTime() + 1) // the retention may be shorter now
	}
	return resp.OK
}

// Usage returns a group's limits, and the bytes that count against them.
func Usage(tx *store.Tx) (l Limits, bytes int64) {
	t := loadTotals(tx.On(store.Once))
	return t.Limits, t.bytes
}

// Sessions returns the number of a group's sessions.
func Sessions(tx *store.Tx) int {
	idle, _ := tx.On(store.Once).ZSet(idleKey)
	return idle.Len()
}

type totals struct {
	Limits
	bytes int64
}

func loadTotals(db *store.Tx) totals {
	t := totals{Limits: Limits{DefaultRetention, DefaultMaxBytes}}
	if text, ok, _ := db.Get(totalsKey); ok {
		for _, field := range [...]*int64{&t.Retention, &t.MaxBytes, &t.bytes} {
			var n uint64
			n, text = handler.MustCutUvarint(text)
			*field = int64(n)
		}
	}
	return t
}

func (t totals) store(db *store.Tx) {
	db.Set(totalsKey, string(varint.AppendUints(nil, uint64(t.Retention), uint64(t.MaxBytes), uint64(t.bytes))))
}

func addBytes(db *store.Tx, bytes int64) {
	if bytes != 0 {
		t := loadTotals(db)
		t.bytes += bytes
		t.store(db)
	}
}

// watch has Expire look at a session one retention after the given time. Alarms are rounded up
// to seconds, so that sessions which end together need one log entry.
func watch(db *store.Tx, key string, used int64) {
	idle, _ := db.MakeZSet(idleKey)
	idle.Put(key, float64(used))
	setAlarm(db, used+loadTotals(db).Retention*1000)
}

func setAlarm(db *store.Tx, at int64) {
	db.Alarm().Set((max(at, db.Clocks().LeaseTime())/1000 + 1) * 1000)
}

// Expire forgets a bounded number of idle sessions. It runs at the start of every entry.
func Expire(tx *store.Tx) {
	const perEntry, interval = 256, 3 // ms
	db := tx.On(store.Once)
	if db.Len() == 0 || db.Alarm().Pending() || Sessions(db) == 0 {
		return
	}
	defer tx.Done()
	idle, _ := db.MakeZSet(idleKey)
	retention := loadTotals(db).Retention * 1000
	for range perEntry {
		if idle.Len() == 0 {
			return
		}
		key, since := idle.At(0)
		if due := int64(since) + retention; due > tx.Clocks().LeaseTime() {
			setAlarm(db, due)
			return
		}
		if s := load(db, key); s.used > int64(since) {
			idle.Put(key, float64(s.used))
		} else {
			addBytes(db, -s.charge(key))
			addUserBytes(db, key, -s.userCharge(key))
			idle.Remove(key)
			db.Delete(key)
		}
	}
	db.Alarm().Set(tx.Clocks().LeaseTime() + interval)
}
