package streams

import (
	"strconv"

	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

const setNodeLimitsName = "coordd.stream-node-limits"

// SetNodeLimits returns the log command that sets the size of a group's stream nodes.
func SetNodeLimits(l store.StreamNodeLimits) []string {
	return []string{setNodeLimitsName, strconv.FormatInt(l.Entries, 10), strconv.FormatInt(l.Bytes, 10)}
}

func setNodeLimits(tx *store.Tx, args []string) resp.Reply {
	entries, entriesOK := handler.ParseInt(args[1])
	bytes, bytesOK := handler.ParseInt(args[2])
	if !entriesOK || !bytesOK || entries < 0 || bytes < 0 {
		return errs.NotInteger
	}
	tx.SetStreamNodeLimits(store.StreamNodeLimits{Entries: entries, Bytes: bytes})
	return resp.OK
}

// defaultTrimLimit returns the most entries that trimming with ~ removes unless LIMIT is
// given: as in Redis, a hundred nodes, within bounds.
func defaultTrimLimit(tx *store.Tx) int {
	const nodes, assumedEntries, mostEntries = 100, 100, 10_000
	entries := tx.StreamNodeLimits().Entries
	if entries == 0 {
		entries = assumedEntries
	}
	return nodes * int(min(entries, mostEntries))
}
