package pick

import (
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

var poolScan = listing.Keys{Command: "poolscan", Names: listing.KeysOfType(store.SetType, store.ZSetType), Describe: describePool}

// describePool omits collections that show no sign of being used as a pool.
func describePool(tx *store.Tx, name string) []resp.Reply {
	of, _ := handler.CollectionAt(tx, name, false)
	if of == nil || !of.HasMemberState() {
		return nil
	}
	return []resp.Reply{
		resp.Bulk("members"), resp.Int(int64(of.Len())),
		resp.Bulk("outstanding"), resp.Int(int64(of.Tickets())),
	}
}
