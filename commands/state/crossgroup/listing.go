package crossgroup

import (
	"strconv"

	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// A listing needs no hold if the names of all keys stay the same while it runs.

// NamesVersion returns a text that changes whenever a key of the group is created or removed.
func NamesVersion(tx *store.Tx) string {
	keys := 0
	for db := range store.Databases {
		keys += tx.StoredKeys(db)
	}
	return strconv.FormatUint(tx.LastCreation(), 10) + " " + strconv.Itoa(keys)
}

// NamesQuery returns the read of NamesVersion.
func NamesQuery() []string { return []string{logcmd.TxnNames} }

// IfNames returns a read that runs only if the group still has a NamesVersion. Otherwise its
// reply is the null array, as after WATCH.
func IfNames(version string, read []string) []string {
	return append([]string{logcmd.TxnNames, version}, read...)
}

func (m applier) names(args []string) resp.Reply {
	switch version := NamesVersion(m.tx); {
	case len(args) == 0:
		return resp.Bulk(version)
	case args[0] != version:
		return resp.NullArray
	}
	return m.table.Run(m.tx, args[1:])
}
