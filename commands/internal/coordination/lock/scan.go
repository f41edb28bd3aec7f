package lock

import (
	"cmp"
	"slices"

	"coordd/commands/internal/coordination/listing"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// maxListedOwners bounds the holders and the waiters that LOCKSCAN names for one lock.
const maxListedOwners = 16

func lockScan(tx *store.Tx, args []string) resp.Reply {
	args, full := listing.CutFull(tx, args)
	describe := func(tx *store.Tx, name string) []resp.Reply { return describeLock(tx, name, full) }
	return listing.Keys{Command: "lockscan", Names: listing.KeysOfType(store.LockType), Describe: describe}.Run(tx, args)
}

func describeLock(tx *store.Tx, name string, full bool) []resp.Reply {
	held, _ := tx.Lock(name)
	if held == nil {
		return nil
	}
	var holders, waiters []resp.Reply
	for _, h := range holdersByToken(held, maxListedOwners) {
		fields := holderFields(tx, held, h)
		if full {
			fields = append(fields, resp.Bulk("age"), resp.Int(listing.Age(tx, held.Since(h.Owner))))
		}
		if full && tx.FeatureVersion() >= features.V9 {
			lease := tx.Attachments().LeaseOf(store.Attachment{Kind: store.AttachedMember, DB: tx.DB(), Key: name, Name: h.Owner})
			fields = append(fields, resp.Bulk("leased"), resp.Int(int64(min(len(lease), 1))))
		}
		holders = append(holders, resp.Map(fields...))
	}
	queue := waitQueuesOf(tx).read(queuePrefix + lockID{tx.DB(), name}.text())
	for i := range min(queue.Len(), maxListedOwners) {
		member, _ := queue.At(i)
		_, owner := cutPosition(member)
		waiters = append(waiters, resp.Bulk(owner))
	}
	return []resp.Reply{
		resp.Bulk("mode"), resp.Bulk(held.Mode().String()),
		resp.Bulk("holding"), resp.Int(int64(held.Len())),
		resp.Bulk("holders"), resp.Array(holders...),
		resp.Bulk("waiting"), resp.Int(int64(queue.Len())),
		resp.Bulk("waiters"), resp.Array(waiters...),
	}
}

// holdersByToken takes up to limit holders and sorts them.
func holdersByToken(held *store.Lock, limit int) (holders []store.Holder) {
	held.Each(func(h store.Holder) bool {
		holders = append(holders, h)
		return len(holders) < limit
	})
	slices.SortFunc(holders, func(a, b store.Holder) int { return cmp.Compare(a.Token, b.Token) })
	return holders
}
