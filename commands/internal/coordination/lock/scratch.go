package lock

import (
	"coordd/commands/core"
	"coordd/store"
)

// KeyState copies the wait queue of a lock, which a LOCK in a transaction must not overtake.
var KeyState = core.KeyState{Name: "lock waiters", Kind: store.NeedsKey, Export: exportQueue, Import: importQueue}

func exportQueue(tx *store.Tx, name string) string {
	var waiters []string
	queue := waitQueuesOf(tx).read(queuePrefix + lockID{tx.DB(), name}.text())
	queue.Range(0, queue.Len(), func(m string, _ float64) bool {
		waiters = append(waiters, m)
		return true
	})
	if waiters == nil {
		return ""
	}
	return string(core.EncodeCommand(nil, 0, waiters))
}

func importQueue(tx *store.Tx, name, data string) {
	_, waiters, err := core.DecodeCommand([]byte(data))
	must(err)
	queue := waitQueuesOf(tx).open(queuePrefix + lockID{tx.DB(), name}.text())
	for _, m := range waiters {
		queue.Put(m, 0)
	}
}
