package pick

import (
	"strings"

	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func poolScan(tx *store.Tx, args []string) resp.Reply {
	args, include := listing.CutOption(tx, args, "include", 2)
	return listing.Keys{
		Command: "poolscan", Names: listing.KeysOfType(store.SetType, store.ZSetType),
		Describe: func(tx *store.Tx, name string) []resp.Reply {
			return describePool(tx, name, include != nil && strings.HasPrefix(name, include[1]))
		},
	}.Run(tx, args)
}

// describePool omits collections that show no sign of being used as a pool, unless they are included.
func describePool(tx *store.Tx, name string, included bool) []resp.Reply {
	of, _ := handler.CollectionAt(tx, name, false)
	leased := tx.FeatureVersion() >= store.FeatureV4 && tx.Attachments().AnyIn(name)
	if of == nil || !included && !leased && !of.HasMemberState() {
		return nil
	}
	return []resp.Reply{
		resp.Bulk("members"), resp.Int(int64(of.Len())),
		resp.Bulk("outstanding"), resp.Int(int64(of.Tickets())),
	}
}
