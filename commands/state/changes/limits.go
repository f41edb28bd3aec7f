package changes

import (
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The default Limits.
const (
	DefaultRetention = 300
	DefaultMaxBytes  = 32 << 20
)

const (
	maxWatches = 1_000_000 // per group

	limitsKey = "changes.limits" // in store.System
)

// Limits bound the history of one group. They reach it through its log.
type Limits struct {
	Retention int64 // seconds
	MaxBytes  int64
}

func (l Limits) retentionMillis() int64 { return l.Retention * 1000 }

// Command returns the internal command that sets a group's limits.
func (l Limits) Command() []string {
	return []string{logcmd.ChangesLimits, strconv.FormatInt(l.Retention, 10), strconv.FormatInt(l.MaxBytes, 10)}
}

// LimitsOf returns the limits of a replica.
func LimitsOf(e *commands.Engine) (l Limits) {
	e.Inspect(0, func(tx *store.Tx) { l = limitsOf(tx) })
	return l
}

// Usage returns a group's number of watches, and the size of its history as Limits counts it.
func Usage(tx *store.Tx) (watches, bytes int) {
	return tx.Watches().Len(), int(historyOf(tx).bytes())
}

func limitsOf(tx *store.Tx) Limits {
	if text, ok, _ := tx.On(store.System).Get(limitsKey); ok {
		return Limits{int64(numberAt(text, 0)), int64(numberAt(text, 1))}
	}
	return Limits{DefaultRetention, DefaultMaxBytes}
}

func setLimits(tx *store.Tx, args []string) resp.Reply {
	retention, _ := core.ParseInt(args[1])
	bytes, _ := core.ParseInt(args[2])
	if retention <= 0 || bytes <= 0 {
		return resp.Error("ERR the limits of the change history must be positive")
	}
	tx.On(store.System).Set(limitsKey, numbers(uint64(retention), uint64(bytes)))
	if h := historyOf(tx); h.tx.Len() > 0 {
		h.tx.Alarm().Set(tx.Clocks().LeaseTime() + 1)
	}
	return resp.OK
}
