// Package retry classifies the error replies that a client may retry, and provides the retry
// loop. The Go client and the command line share it.
package retry

import (
	"context"
	"iter"
	"math/rand/v2"
	"strings"
	"time"

	"coordd/internal/wait"
)

// Kind is a set of reasons for which a command may succeed if it is sent again.
type Kind uint8

const (
	// Unavailable means that the server cannot serve the command now, and did not run it.
	Unavailable Kind = 1 << iota
	// Moved means that the command must go to another node.
	Moved
	// Unknown means that a write may have been applied. Retry it only if it is idempotent.
	Unknown
	// Unblocked means that CLIENT UNBLOCK ended a blocking command, or a shutdown a blocking read.
	Unblocked
	// Busy means that scripts hold up the server. Resending a script adds to that load.
	Busy
	// Full means that the server is short of memory or disk space.
	Full

	// Failover covers the replies that an idempotent command can get while the leader changes.
	Failover = Unavailable | Moved | Unknown
	// Pressure covers the refusals that last for as long as others' load does. A single command
	// returns them, while a long-running loop reports them and tries again.
	Pressure = Busy | Full
)

// MaxClients is the reply to a connection that a node has no room for.
const MaxClients = "ERR max number of clients"

// Matches reports whether an error reply, which begins with its code, is of a kind in k.
func (k Kind) Matches(reply string) bool {
	switch code, _, _ := strings.Cut(reply, " "); code {
	case "CLUSTERDOWN", "LOADING", "TRYAGAIN", "MASTERDOWN", "NOMASTERLINK", "READONLY": // only Redis sends the last three
		return k&Unavailable != 0
	case "MOVED":
		return k&Moved != 0
	case "UNKNOWN":
		return k&Unknown != 0
	case "UNBLOCKED":
		return k&Unblocked != 0
	case "BUSY":
		return k&Busy != 0
	case "OOM", "DISKFULL":
		return k&Full != 0
	}
	return k&Unavailable != 0 && strings.HasPrefix(reply, MaxClients)
}

// Backoff is a delay between attempts that doubles from Min to Max.
type Backoff struct {
	Min, Max time.Duration
	Jitter   bool // shorten each delay by up to half, so that clients do not retry in step
}

// Wait sleeps after a failed attempt, counted from 0. It returns false if ctx ended first.
func (b Backoff) Wait(ctx context.Context, attempt int) bool {
	delay := min(b.Max, b.Min<<min(attempt, 16))
	if b.Jitter {
		delay = delay/2 + rand.N(delay/2)
	}
	return wait.Sleep(ctx, delay)
}

// Attempts yields 0 at once, and each further number after a Wait. It ends when ctx ends a Wait.
func (b Backoff) Attempts(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		for attempt := 0; yield(attempt) && b.Wait(ctx, attempt); attempt++ {
		}
	}
}
