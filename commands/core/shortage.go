package core

import (
	"coordd/resp"
	"coordd/store"
)

// Shortage is the set of resources, besides memory for data, that a group's nodes have run out
// of. The values are in logs and never change.
type Shortage uint8

// The shortages.
const (
	DiskLow      Shortage = 1 << iota // no more data
	DiskCritical                      // no new coordination state either
	ReserveFull                       // coordination state has used up its share of maxmemory
	HeadroomFull                      // writes that a full node accepts have used up their headroom
)

// Replies to commands that a Shortage rules out.
var (
	ErrDiskFull    = resp.Error("DISKFULL command not allowed when a node's free disk space is below 'disk-reserve'.")
	ErrReserveFull = resp.Error("OOM command not allowed when leases, locks, tickets, scripts and watches exceed their share of 'maxmemory'.")
)

// ShortageOf returns the Shortage that was logged with the running command.
func ShortageOf(tx *store.Tx) Shortage { return Shortage(tx.Shortage()) }

// fullKey exists in store.System while IsGroupFull.
const fullKey = "repeats paused"

// IsGroupFull reports whether a node of the group is above maxmemory or low on disk space, as its leader has last
// logged. It is for data that no client's write adds.
func IsGroupFull(tx *store.Tx) bool { return tx.On(store.System).Type(fullKey) != store.NoneType }

// SetGroupFull changes the result of IsGroupFull.
func SetGroupFull(tx *store.Tx, full bool) {
	if full {
		tx.On(store.System).Set(fullKey, "")
	} else {
		tx.On(store.System).Delete(fullKey)
	}
}

// RefuseNewState returns the reply to a command that would add coordination state, or the zero
// Reply if it may run. Renewals and releases must not call it.
func (s Shortage) RefuseNewState() resp.Reply {
	switch {
	case s&DiskCritical != 0:
		return ErrDiskFull
	case s&ReserveFull != 0:
		return ErrReserveFull
	}
	return resp.Reply{}
}
