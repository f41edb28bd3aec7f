package commands

import (
	"strings"

	"coordd/commands/core"
	"coordd/internal/features"
)

// Scripts check the permissions and the group of a command's keys during apply. At feature
// version 1 they must therefore find no keys in syntax that an older node cannot parse.

// addV1 derives the version 1 row of a command whose key positions depend on the version.
func (t *Table) addV1(s *core.Spec) {
	var find func(args []string) []int
	switch s.Name {
	case "fence":
		find = func(args []string) []int { return t.fenceKeysAt(args, features.V1) }
	case "xread", "xreadgroup":
		find = func(args []string) []int {
			if hasClaimOption(s, args) {
				return nil
			}
			return s.Keys.Find(args)
		}
	default:
		return
	}
	old := *s
	old.Keys.Find = find
	t.v1[s], t.group[&old] = &old, t.group[s]
}

// ResolveFenced resolves the command inside FENCE at the feature version at which fence
// itself was resolved. It returns nil if that fails.
func (t *Table) ResolveFenced(fence *core.Spec, inner []string) *core.Spec {
	version := features.Latest
	if fence == t.v1[t.byName["fence"]] {
		version = features.V1
	}
	spec, _ := t.resolvePublic(inner, version)
	return spec
}

// hasClaimOption reports whether a command is a stream read with CLAIM, which is a syntax
// error at version 1.
func hasClaimOption(s *core.Spec, args []string) bool {
	if s.Name != "xread" && s.Name != "xreadgroup" {
		return false
	}
	for i := 1; i < len(args); i++ {
		switch strings.ToUpper(args[i]) {
		case "CLAIM":
			return true
		case "BLOCK", "COUNT":
			i++
		case "GROUP":
			i += 2
		case "STREAMS":
			return false
		}
	}
	return false
}

// refusalsV1 has the reasons that feature version 1 words differently. A refusal can be
// the reply of a log entry, through FENCE, so all replicas must give the same text.
var refusalsV1 = map[string]string{
	"latency|graph":  "it draws with letters what another word tells in figures",
	"migrate":        "keys do not wander between servers one by one",
	"restore-asking": "no slot is ever on its way from one node to another",
	"script|debug":   "a program runs as a part of the log, which cannot stop for a debugger",
}

// refusedOnlyInV1 has the commands that have a row from feature version 2 on.
var refusedOnlyInV1 = map[string]Refusal{
	"replconf": {"replconf", whyRaft, howToJoin},
	"sync":     {"sync", whyRaft, howToJoin},
}
