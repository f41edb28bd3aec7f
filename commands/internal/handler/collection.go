package handler

import (
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// ExpiringMembers is a collection whose members may have deadlines.
type ExpiringMembers interface {
	MemberExpiry(m string) store.Expiry
	SetMemberExpiry(m string, e store.Expiry)
	Remove(m string) bool
	Len() int
}

// Collection is what a store.Set and a store.ZSet have in common.
type Collection interface {
	PoolState
	ExpiringMembers
	SetMark(m string, mark int64)
	MarkCause(m string) store.MarkCause
	SetMarkCause(m string, cause store.MarkCause)
	Declare()
	Marked() bool
	EachMarked(f func(m string))
	Encoding() string
	MemberDeadlines() int
	// Weight returns the weight of a member, if it exists.
	Weight(m string) (w float64, found bool)
	// EachWeighted visits the members in the collection's order.
	EachWeighted(f func(m string, weight float64))
}

// PoolState is the PICK state that the store keeps with a collection.
type PoolState interface {
	Standing(m string) store.Standing
	SetStanding(m string, s store.Standing)
	SetCredit(m string, credit, picks int64)
	Clock() int64
	SetClock(v int64)
	Give(t store.Ticket)
	GiveBack(id uint64) (m string, ok bool)
	Tickets() int
	Rotation() string
	SetRotation(v string)
	Derived() any
	Derive(v any)
}

// setCollection is a set, in which every weight is 1.
type setCollection struct{ *store.Set }

func (s setCollection) Weight(m string) (float64, bool) { return 1, s.Has(m) }

func (s setCollection) EachWeighted(f func(m string, weight float64)) {
	s.Each(func(m string) bool {
		f(m, 1)
		return true
	})
}

// zsetCollection is a sorted set, in which scores are weights.
type zsetCollection struct{ *store.ZSet }

func (z zsetCollection) Weight(m string) (float64, bool) { return z.Score(m) }

func (z zsetCollection) EachWeighted(f func(m string, weight float64)) {
	z.Range(0, z.Len(), func(m string, score float64) bool {
		f(m, score)
		return true
	})
}

// CollectionAt returns the set or sorted set at key, or nil. Set changing to open it
// for writing. The reply is zero on success.
func CollectionAt(tx *store.Tx, key string, changing bool) (Collection, resp.Reply) {
	switch tx.Type(key) {
	case store.NoneType:
		return nil, resp.Reply{}
	case store.SetType:
		s, _ := tx.SetOf(key)
		if changing {
			s, _ = tx.MakeSet(key)
		}
		return setCollection{s}, resp.Reply{}
	case store.ZSetType:
		z, _ := tx.ZSet(key)
		if changing {
			z, _ = tx.MakeZSet(key)
		}
		return zsetCollection{z}, resp.Reply{}
	}
	return nil, errs.WrongType
}
