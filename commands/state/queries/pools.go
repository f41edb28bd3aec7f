package queries

import (
	"iter"
	"slices"

	"coordd/commands"
	"coordd/internal/hiddenkey"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// MaxMembers bounds the members that one read examines, and so the time for which it delays apply.
// No DNS message has room for more.
const MaxMembers = 4096

// MaxAddressLen is the length of the longest member that can be a network address.
const MaxAddressLen = 512

// Eligible returns the read of the members of a pool that PICK may choose, and that may be addresses.
func Eligible(key string) []string { return []string{logcmd.Eligible, key} }

// ParseEligible yields the members and weights in the reply to Eligible.
func ParseEligible(reply resp.Reply) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for pair := range slices.Chunk(reply.Elems, 2) {
			if !yield(pair[0].Str, pair[1].Float) {
				return
			}
		}
	}
}

func eligible(tx *store.Tx, args []string) resp.Reply {
	key := args[1]
	if !tx.Slots().Serves(key) {
		return commands.WrongGroup()
	}
	// Resolvers would not wait for the end of a script that has stopped expiry, so what that has kept is left out here.
	tx.DeadlineCheck().OnlyToStop()
	stopped := tx.ExpiryStop().Active()
	if stopped {
		if deadline, _ := tx.Deadline(key); tx.ExpiryStop().Keeps(store.Expiry{Clock: store.WallClock, At: deadline}) {
			return resp.Array()
		}
	}
	var found []resp.Reply
	examined := 0
	drains, _ := tx.Reserved().Hash(hiddenkey.DrainsPrefix + key)
	visit := func(m string, weight float64, s store.Standing, due bool) bool {
		if _, drained := drains.Get(m); weight > 0 && s.Mark == 0 && !drained && len(m) <= MaxAddressLen && !due {
			found = append(found, resp.Bulk(m), resp.Double(weight))
		}
		examined++
		return examined < MaxMembers
	}
	switch tx.Type(key) {
	case store.SetType:
		s, _ := tx.SetOf(key)
		s.Each(func(m string) bool {
			return visit(m, 1, s.Standing(m), stopped && tx.ExpiryStop().Keeps(s.MemberExpiry(m)))
		})
	case store.ZSetType:
		z, _ := tx.ZSet(key)
		z.RangeBack(0, z.Len(), func(m string, score float64) bool {
			return visit(m, score, z.Standing(m), stopped && tx.ExpiryStop().Keeps(z.MemberExpiry(m)))
		})
	}
	return resp.Array(found...)
}

// Capitalized returns the read of the keys that spell a name with capitals after a prefix. It replies with the
// keys, or with null if it must be repeated.
func Capitalized(prefix, name string) []string { return []string{logcmd.Capitalized, prefix, name} }

func capitalized(tx *store.Tx, args []string) resp.Reply {
	tx.DeadlineCheck().OnlyToStop() // eligible follows
	keys, ok := tx.KeysWithCapitals(args[1], args[2])
	if !ok {
		return resp.Null
	}
	replies := make([]resp.Reply, len(keys))
	for i, key := range keys {
		replies[i] = resp.Bulk(key)
	}
	return resp.Array(replies...)
}
