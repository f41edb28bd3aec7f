package streams

import (
	"cmp"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// SetLimits returns the log command that sets a group's limits for streams.
func SetLimits(l store.StreamLimits) []string {
	args := []string{logcmd.StreamLimits}
	for _, limit := range []int64{l.Node.Entries, l.Node.Bytes, l.Idempotency.Seconds, l.Idempotency.PerProducer} {
		args = append(args, strconv.FormatInt(limit, 10))
	}
	return args
}

func setLimits(tx *store.Tx, args []string) resp.Reply {
	var l store.StreamLimits
	for i, limit := range []*int64{&l.Node.Entries, &l.Node.Bytes, &l.Idempotency.Seconds, &l.Idempotency.PerProducer} {
		var ok bool
		if *limit, ok = core.ParseInt(args[i+1]); !ok || *limit < 0 {
			return errs.NotInteger
		}
	}
	if l.Idempotency.Seconds == 0 || l.Idempotency.PerProducer == 0 { // a snapshot could not hold them
		return errs.NotInteger
	}
	tx.SetStreamLimits(l)
	return resp.OK
}

// defaultTrimLimit returns the most entries that trimming with ~ removes unless LIMIT is
// given: as in Redis, a hundred nodes, within bounds.
func defaultTrimLimit(tx *store.Tx) int {
	const nodes, assumedEntries, mostEntries = 100, 100, 10_000
	entries := cmp.Or(tx.StreamLimits().Node.Entries, assumedEntries)
	return nodes * int(min(entries, mostEntries))
}
