package handler

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// Expiry is an expiry option and its argument. The zero value means none.
type Expiry struct {
	Option string // EX, PX, EXAT, PXAT or ""
	Arg    string
}

// Absolute reports whether the client gave a Unix time rather than a duration.
func (e Expiry) Absolute() bool { return e.Option == "EXAT" || e.Option == "PXAT" }

// Deadline returns the expiry time (ms) at wall time now, for commands that require
// a positive argument. The reply is zero on success.
func (e Expiry) Deadline(now int64, command string) (int64, resp.Reply) {
	if e.Option == "" {
		return 0, resp.Reply{}
	}
	ms, ok := core.ParseInt(e.Arg)
	if !ok {
		return 0, errs.NotInteger
	}
	seconds := e.Option == "EX" || e.Option == "EXAT"
	if ms <= 0 || seconds && ms > math.MaxInt64/1000 {
		return 0, errExpireTime(command)
	}
	if seconds {
		ms *= 1000
	}
	if !e.Absolute() {
		if ms > math.MaxInt64-now {
			return 0, errExpireTime(command)
		}
		ms += now
	}
	return ms, resp.Reply{}
}

// DeadlineOf parses a number of units (in ms) and adds it to base. The error for an
// overflow names the command.
func DeadlineOf(command, arg string, base, unit int64) (at int64, refusal resp.Reply) {
	at, ok := core.ParseInt(arg)
	if !ok {
		return 0, errs.NotInteger
	}
	if at > math.MaxInt64/unit || at < math.MinInt64/unit {
		return 0, errExpireTime(command)
	}
	at *= unit
	if at > math.MaxInt64-base {
		return 0, errExpireTime(command)
	}
	return at + base, refusal
}

// ExpireAt sets a key's expiry time (ms). As in Redis, a time in the past deletes
// the key.
func ExpireAt(tx *store.Tx, key string, ms int64, absolute bool) {
	if ms <= tx.Now() {
		DeleteKey(tx, key)
		return
	}
	StoreDeadline(tx, key, ms, absolute)
	core.Notify(tx, core.GenericEvents, "expire", key)
}

// StoreDeadline sets a key's deadline, given as a wall time (ms).
func StoreDeadline(tx *store.Tx, key string, ms int64, absolute bool) {
	if absolute {
		tx.SetAbsoluteDeadline(key, ms)
	} else {
		tx.SetDeadline(key, ms)
	}
}

// PersistKey removes a key's TTL and reports whether it had one.
func PersistKey(tx *store.Tx, key string) bool {
	at, exists := tx.Deadline(key)
	if !exists || at == 0 {
		return false
	}
	tx.SetDeadline(key, 0)
	core.Notify(tx, core.GenericEvents, "persist", key)
	return true
}

// TimeLeft returns the time from base to a deadline, rounded to the nearest unit (in
// ms), or -1 if there is no deadline.
func TimeLeft(at, base, unit int64) int64 {
	if at == 0 {
		return -1
	}
	left := max(at-base, 0)
	if unit > 1 {
		left = left/unit + (left%unit+unit/2)/unit
	}
	return left
}
