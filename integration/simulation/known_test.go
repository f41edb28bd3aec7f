package simulation

import (
	"regexp"
	"strings"
	"time"
)

// A knownFailure is a fault of the server that has not been fixed yet. A history that meets it still passes.
type knownFailure struct {
	name    string
	message string              // a regular expression for the checker's message
	applies func(*history) bool // nil: in any history
}

// knownFailures should be empty. Remove a row with the change that fixes it.
var knownFailures = []knownFailure{
	// With slow disks, the last of several attempts at a blocking ONCE request is told that another waits in its place.
	{"once-pop-displaced", `^stranded pop: .*TRYAGAIN another attempt`, func(h *history) bool { return h.syncTime >= 20*time.Millisecond }},
	// A job that a repeated ONCE pop has delivered is also left in its queue, more often with slow disks.
	{"once-pop-duplicate", `^blocking pops: .* and [1-9]\d* queues are not empty`, nil},
	// CHANGES misses writes of pipelined scripts while the feature version rises to 5.
	{"changes-during-raise", `^wrong events: CHANGES reported`, func(h *history) bool { return h.lastDid("raising the feature version") }},
}

func knownFailureFor(h *history, message string) *knownFailure {
	for i, k := range knownFailures {
		if regexp.MustCompile(k.message).MatchString(message) && (k.applies == nil || k.applies(h)) {
			return &knownFailures[i]
		}
	}
	return nil
}

// lastDid reports whether the last episode has such an event.
func (h *history) lastDid(event string) bool {
	text := h.sim.History()
	return strings.LastIndex(text, "== "+event) > strings.LastIndex(text, "== episode")
}
