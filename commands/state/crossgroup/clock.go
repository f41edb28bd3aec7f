package crossgroup

import (
	"strconv"

	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// From feature version 4 a transaction happens at one time. The decider fixes it, and all parts compute their
// deadlines from it. A transaction that would find a deadline passed in one group and not in another starts again.

// MaxSkew is the difference between the clocks of groups, in milliseconds, that a transaction allows for.
const MaxSkew = 1000

// Reading is what one or more groups show of time, in Unix milliseconds.
type Reading struct {
	Now      int64 // up to which keys have expired
	Deadline int64 // the next of the transaction's keys, or 0
}

// ReadingOf returns the Reading of some keys.
func ReadingOf(tx *store.Tx, keys []string) Reading {
	r := Reading{Now: tx.Clocks().AppliedTime()}
	for _, key := range keys {
		r.Add(Reading{Deadline: tx.Clocks().NextDeadlineOf(key)})
	}
	return r
}

// Add merges the Reading of another group or key into r.
func (r *Reading) Add(other Reading) {
	r.Now = max(r.Now, other.Now)
	if r.Deadline == 0 || other.Deadline != 0 && other.Deadline < r.Deadline {
		r.Deadline = other.Deadline
	}
}

// Torn reports whether one group has passed a deadline that another has not.
func (r Reading) Torn() bool { return r.Deadline != 0 && r.Deadline <= r.Now }

// Flushes returns the number of times that a group's keyspace has been held for writing.
func Flushes(tx *store.Tx) uint64 { return recordsOf(tx).counter(flushesKey) }

// ReadingQuery returns the read of ReadingOf and Flushes.
func ReadingQuery(keys ...string) []string { return append([]string{logcmd.TxnReading}, keys...) }

func (m applier) read(keys []string) resp.Reply {
	r := ReadingOf(m.tx, keys)
	return resp.Array(resp.Int(r.Now), resp.Int(r.Deadline), resp.Int(int64(Flushes(m.tx))))
}

// ParseReading decodes the reply to ReadingQuery.
func ParseReading(reply resp.Reply) (r Reading, flushes uint64) {
	if len(reply.Elems) == 0 { // refused, as are the reads beside it
		return r, 0
	}
	return Reading{reply.Elems[0].Int, reply.Elems[1].Int}, uint64(reply.Elems[2].Int)
}

// timed returns a part that runs at a wall time, unless that is 0.
func timed(part []string, wall int64) []string {
	if wall == 0 || len(part) == 0 {
		return part
	}
	return append([]string{logcmd.TxnAt, strconv.FormatInt(wall, 10)}, part...)
}

func (m applier) at(args []string) resp.Reply {
	wall, _ := strconv.ParseInt(args[0], 10, 64)
	defer m.tx.Clocks().SetNow(m.tx.Now())
	m.tx.Clocks().SetNow(min(max(wall, m.tx.Clocks().AppliedTime()), m.tx.Now()+MaxSkew)) // not before the hold, even after a clock step
	return m.table.Run(m.tx, args[1:])
}

func (m applier) pause(args []string) resp.Reply {
	ms, _ := strconv.ParseInt(args[0], 10, 64)
	m.tx.Clocks().PauseLeases(ms)
	return resp.OK
}
