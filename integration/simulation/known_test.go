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
	// A node that was paused lets a revoked user write on all but one of its connections.
	{"revoked-user-writes", `^revoked user: .* after its revocation`, (*history).hadFault},
	// The rest of a pipeline across groups is not checked against the current ACL rules.
	{"acl-revoked-in-pipeline", `^revoked user: .* in the rest of a pipeline`, (*history).hadGroups},
	// Scripts on a busy key stop sharing transactions after a stall.
	{"hot-script-collapse", `^collapsed rate: |"hot:\d+"\]\] .* CLUSTERDOWN`, func(h *history) bool { return h.has("hot-key") && h.hadGroups() }},
	// Commands of a pipeline run although an earlier one has timed out in another group.
	{"outage-splits-pipeline", `^split pipeline: `, (*history).hadGroups},
	// CHANGES reports how the copies of pipelined scripts differ, not what the scripts did.
	{"changes-misses-script-set", `^wrong events: .* of EVAL$`, (*history).hadGroups},
	// PUBLISH passes the hold on its channel.
	{"publish-overtaken", `^message order: .*\["done" "queued"\]`, (*history).hadGroups},
	// A message is delivered ahead of a subscription that it counts.
	{"counted-message-lost", `^lost message: a counted subscriber .*\["done"\]`, (*history).hadGroups},
	// A repeated ONCE pop across groups sleeps while its first attempt takes the job.
	{"once-pop-stranded", `^stranded pop: `, (*history).hadGroups},
	// A node takes group 0's feature version for that of a group which has not been raised yet.
	{"group-version-guessed", `ERR unknown command 'coordd\.`, func(h *history) bool { return strings.Contains(h.sim.History(), "== raising") }},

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

func (h *history) hadFault() bool { return strings.Contains(h.sim.History(), "== episode") }

func (h *history) hadGroups() bool {
	return h.groups > 1 || strings.Contains(h.sim.History(), "== reshard")
}

// lastDid reports whether the last episode has such an event.
func (h *history) lastDid(event string) bool {
	text := h.sim.History()
	return strings.LastIndex(text, "== "+event) > strings.LastIndex(text, "== episode")
}
