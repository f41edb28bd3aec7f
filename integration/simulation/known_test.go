package simulation

import (
	"regexp"
	"strings"
)

// A knownFailure is a fault of the server that has not been fixed yet. A history that meets it still passes.
type knownFailure struct {
	name    string
	message string              // a regular expression for the checker's message
	applies func(*history) bool // nil: in any history
}

// knownFailures should be empty. Remove a row with the change that fixes it.
var knownFailures = []knownFailure{
	// leave-on-shutdown gives up after request-timeout, and the node exits with status 0.
	{"leave-outruns-copy", `^needed after its exit: `, nil},
	// New nodes with bootstrap-expect form a cluster of their own while the members are silent.
	{"second-cluster", `^two clusters: `, func(h *history) bool { return h.comeAndGo() && !h.selfRepair }},
	// A group without a leader does not learn the new addresses of its voters.
	{"all-addresses-change", `^waited .* for (the healed cluster to serve|a backup: CLUSTERDOWN|.* rest: unavailable)`, func(h *history) bool { return h.lastDid("new addresses") }},
	// remove-dead-after waits for a quorum, and does not look at the node again.
	{"removed-on-return", `^live node removed: `, func(h *history) bool { return h.removeDead }},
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
