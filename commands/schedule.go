package commands

import (
	"slices"
	"time"

	"coordd/commands/internal/coordination/calendar"
	"coordd/commands/internal/coordination/queue"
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
