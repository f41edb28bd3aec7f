package session

import (
	"slices"
	"strings"
	"time"

	"coordd/commands"
)

// pushWait is how long the reply to a write waits for the invalidations and messages that precede it.
// They come from the local replica, which can lag while the leader's lease clock runs.
type pushWait uint8

const (
	noPushWait pushWait = iota // renewals
	// briefPushWait is for renewals among other commands, and for LOCK, which may also acquire: its
	// caller should not find values in its cache that the last holder has changed.
	briefPushWait
	fullPushWait
)

const briefPushTimeout = 50 * time.Millisecond

// pushWaitOf returns the pushWait of a share's writes.
func pushWaitOf(sh *share) pushWait {
	isLock := func(c call) bool { return strings.EqualFold(commands.DecodeRequest(c.args).Inner[0], "lock") }
	switch {
	case sh.class() != commands.RenewalBatch:
		return fullPushWait
	case sh.classes != 1<<commands.RenewalBatch || slices.ContainsFunc(sh.calls, isLock):
		return briefPushWait
	}
	return noPushWait
}
