package lists

import (
	"coordd/commands/core"
	"coordd/store"
)

// A pop also emits "del" if it empties the list, which is deleted when the command
// ends.

func notifyListPop(tx *store.Tx, key string, l *store.List, end listEnd) {
	name := "lpop"
	if end == right {
		name = "rpop"
	}
	core.Notify(tx, core.ListEvents, name, key)
	core.NotifyIfEmpty(tx, key, l.Len())
}

func notifyListPush(tx *store.Tx, key string, end listEnd) {
	name := "lpush"
	if end == right {
		name = "rpush"
	}
	core.Notify(tx, core.ListEvents, name, key)
}
