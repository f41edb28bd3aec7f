// Package queries has the commands by which parts of the server read a group's state. They change nothing.
package queries

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/script"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Commands returns the queries.
func Commands() core.Group {
	const read = core.Read | core.Internal
	return core.Group{Name: "queries", Specs: []core.Spec{{
		Name: logcmd.Eligible, Arity: 2, Flags: read, Since: "coordd", Data: eligible,
		Summary: "Returns the members of a pool that are neither marked nor drained, heaviest first.",
	}, {
		Name: logcmd.Capitalized, Arity: 3, Flags: read, Since: "coordd", Data: capitalized,
		Summary: "Returns the pools whose keys spell a name with capitals.",
	}, {
		Name: logcmd.NoWrites, Arity: 3, Flags: read, Since: "coordd", Data: noWrites,
		Summary: "Reports whether a script or function declares no-writes.",
	}, {
		Name: logcmd.Backlog, Arity: 1, Flags: core.Write | core.Internal, Since: "coordd", Data: backlog,
		Summary: "Returns the wall time, and the earliest deadline that reads do not wait for.",
	}}}
}

// NoWrites returns the read that tells whether the script or function of a command declares no-writes. Its
// reply is a boolean.
func NoWrites(spec *core.Spec, args []string) []string {
	return []string{logcmd.NoWrites, spec.Name, args[1]}
}

func noWrites(tx *store.Tx, args []string) resp.Reply {
	return resp.Bool(script.NoWrites(tx, args[1], args[2]))
}

// backlog is logged, since each entry ends some of the leases and pushes some of the scheduled items that are due.
func backlog(tx *store.Tx, _ []string) resp.Reply {
	_, firstLease := tx.LeaseDeadlines().First()
	next := int64(math.MaxInt64)
	for _, e := range []store.Expiry{tx.NextScheduled(), {Clock: store.LeaseClock, At: firstLease}} {
		if e.At != 0 {
			next = min(next, tx.WallTime(e))
		}
	}
	return resp.Array(resp.Int(tx.Now()), resp.Int(next))
}

// ParseBacklog reads a successful reply to logcmd.Backlog. Both are Unix times in milliseconds.
func ParseBacklog(reply resp.Reply) (now, next int64) { return reply.Elems[0].Int, reply.Elems[1].Int }
