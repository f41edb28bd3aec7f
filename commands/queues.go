package commands

import (
	"slices"
	"time"

	"coordd/commands/internal/coordination/calendar"
	"coordd/commands/internal/coordination/queue"
	"coordd/store"
)

// RepeatPostponed is the effect of a repeating SCHEDULE item that is due while repeats are paused.
type RepeatPostponed = queue.RepeatPostponed

// ResolveZone returns a client's command as the log needs it: in SCHEDULE ... TZ, the zone has its
// offsets from this node's database.
func ResolveZone(args []string, now func() time.Time) []string {
	inner := DecodeRequest(args).Inner
	at := queue.ZoneArgument(inner)
	if at == 0 {
		return args
	}
	args = slices.Clone(args)
	args[len(args)-len(inner)+at] = calendar.Resolve(inner[at], now())
	return args
}

// QueueOfItems returns the list whose reservations are under a key of store.Tx.Reserved.
func QueueOfItems(key string) string { return queue.ListOfItems(key) }

// ScheduledLists returns the lists of a database that have scheduled items.
func ScheduledLists(tx *store.Tx) []string { return queue.ScheduledLists(tx) }

// HiddenItems returns the reserved and delayed items of a database by list, in the order
// in which to append them.
func HiddenItems(tx *store.Tx) map[string][]string { return queue.HiddenItems(tx) }

// QueueWithholds reports whether a pause or a limit can keep the items of a list from RESERVE.
func QueueWithholds(tx *store.Tx, list string) bool { return queue.Withholds(tx, list) }

// QueueInUse reports whether a list is a queue that RESERVE or SCHEDULE uses, or its dead-letter list.
func QueueInUse(tx *store.Tx, list string) bool { return queue.InUse(tx, list) }
