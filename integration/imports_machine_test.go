package integration

import (
	"slices"
	"strings"
	"testing"
)

// isMachine reports whether a directory has the state machine's constructor or the replicated half of a feature.
// The catalogue of log commands is a leaf, which package commands uses too.
func isMachine(dir string) bool {
	return within(dir, "internal/machine") && dir != "internal/machine/logcmd"
}

// machineImport checks an import into or out of such a directory; why is "" if it is allowed. If decided is
// false, the general rules apply.
func machineImport(from, imported string, test bool) (why string, decided bool) {
	to := strings.TrimPrefix(imported, module+"/")
	switch {
	case !within(imported, module), !isMachine(from) && !isMachine(to):
		return "", false
	case test && isMachine(to), test && within(to, "commands"):
		return "", true
	case isMachine(to):
		isFeature := strings.HasPrefix(from, "commands/") && !within(from, "commands/script")
		if isFeature || isMachine(from) || slices.Contains([]string{"server", "cmd", "integration", "bench"}, top(from)) {
			return "", true
		}
		return "the machine is built on " + from + ", not the reverse", true
	case within(to, "commands") && !slices.Contains([]string{"commands", "commands/trait", "commands/script"}, to):
		return "the replicated half of a feature must not know any node half", true
	case slices.Contains([]string{"commands", "store", "resp", "ring", "internal"}, top(to)):
		return "", true
	}
	return "the machine must not know the server or Raft", true
}

func TestImportsOfTheMachine(t *testing.T) {
	for _, c := range []struct {
		from, to string
		allowed  bool
	}{
		{"commands/block", "internal/machine/state/waiters", true},
		{"internal/machine", "internal/machine/state/waiters", true},
		{"internal/machine/state/waiters", "commands", true},
		{"internal/machine/state/waiters", "commands/block", false},
		{"internal/machine", "commands/shard", false},
		{"internal/machine", "raftfsm", false},
		{"commands", "internal/machine/state/waiters", false},
		{"raftfsm", "internal/machine", false},
	} {
		why, decided := machineImport(c.from, module+"/"+c.to, false)
		if !decided || (why == "") != c.allowed {
			t.Errorf("%s imports %s: got %q, want allowed = %v", c.from, c.to, why, c.allowed)
		}
	}
}
