package crossgroup

import (
	"errors"
	"strconv"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/stall"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/store"
)

// From feature version 4 a transaction happens at one time. The decider fixes it, and all parts compute their
// deadlines from it. A transaction that would find a deadline passed in one group and not in another starts again.
const ()

// errExpiring ends an attempt whose groups disagree on what has expired.
var errExpiring = errors.New("crossgroup: a key is expiring")

// expiryRetries bounds those attempts, since some key of many may always be expiring.
const expiryRetries = 5

// maxSkew is the difference between the clocks of groups, in milliseconds, that a transaction allows for.
const maxSkew = 1000

// reading is what one or more groups show of time, in Unix milliseconds.
type reading struct {
	Now      int64 // up to which keys have expired
	Deadline int64 // the next of the transaction's keys, or 0
}

func readingOf(tx *store.Tx, keys []string) reading {
	r := reading{Now: tx.AppliedTime()}
	for _, key := range keys {
		r.add(reading{Deadline: tx.NextDeadlineOf(key)})
	}
	return r
}

func (r *reading) add(other reading) {
	if r.Now = max(r.Now, other.Now); r.Deadline == 0 || other.Deadline != 0 && other.Deadline < r.Deadline {
		r.Deadline = other.Deadline
	}
}

func (r reading) torn() bool { return r.Deadline != 0 && r.Deadline <= r.Now }

// read replies with a reading, and the number of times that the keyspace has been held for writing.
func (m machine) read(keys []string) resp.Reply {
	r := readingOf(m.tx, keys)
	return resp.Array(resp.Int(r.Now), resp.Int(r.Deadline), resp.Int(int64(m.counter(flushesKey))))
}

func parseReading(reply resp.Reply) (r reading, flushes uint64) {
	if len(reply.Elems) == 0 { // refused, as are the reads beside it
		return r, 0
	}
	return reading{reply.Elems[0].Int, reply.Elems[1].Int}, uint64(reply.Elems[2].Int)
}

// timed returns a part that runs at a wall time, unless that is 0.
func timed(part []string, wall int64) []string {
	if wall == 0 || len(part) == 0 {
		return part
	}
	return append([]string{logcmd.TxnAt, strconv.FormatInt(wall, 10)}, part...)
}

func (m machine) at(args []string) resp.Reply {
	wall, _ := strconv.ParseInt(args[0], 10, 64)
	defer m.tx.SetNow(m.tx.Now())
	m.tx.SetNow(min(max(wall, m.tx.AppliedTime()), m.tx.Now()+maxSkew)) // not before the hold, even after a clock step
	return m.table.Run(m.tx, args[1:])
}

func (m machine) pause(args []string) resp.Reply {
	ms, _ := strconv.ParseInt(args[0], 10, 64)
	m.tx.PauseLeases(ms)
	return resp.OK
}

// announceIfSlow does for an evaluation what a group does for a slow command. A client that waits for a
// held key may have a renewal behind it, and that may be for any group.
func (c *Coordinator) announceIfSlow() (stop func()) {
	timer := stall.NewTimer(func(notice stall.Notice) {
		args := notice.Postpone()
		if c.cfg.FeatureVersion() < store.FeatureV6 {
			args = notice.Pause()
		}
		for group := range c.cfg.Cluster.Map().Groups {
			c.post(group, commands.EncodeCommand(nil, 0, args), submit.Options{Renewal: true})
		}
	})
	timer.Begin()
	return timer.End
}
