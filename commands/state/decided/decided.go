// Package decided stores the cluster's ACL users and settings in the first data group.
//
// Each is a hash in store.System, out of the reach of clients, with the index of the entry that changed
// it last. The proposing node has validated a change, so apply stores it without parsing it, and
// releases that know different commands or settings cannot diverge. A change emits the whole result.
//
// From feature version 2, server/internal/shared moves both to the registry. It first seals this
// copy, so that no later change can be lost here.
package decided

import (
	"maps"
	"slices"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
)

const (
	write = core.Write | core.Internal
	read  = core.Read | core.Internal
)

// Commands returns all log commands of this package.
func Commands() core.Group {
	sealRow := core.Spec{
		Name: logcmd.Seal, Arity: 1, Flags: write, SinceFeature: features.V2, Since: "coordd", Data: seal,
		Summary: "Ends changes of this group's users and settings, and returns them.",
	}
	return core.Group{Name: "server", Specs: append(slices.Concat(UserRows(), SettingRows()), sealRow)}
}

// Pair is a user with its rules, or a setting with its value.
type Pair struct{ Name, Value string }

func sortedPairs(values map[string]string) (pairs []Pair) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, Pair{name, values[name]})
	}
	return pairs
}

func appendPairs(args []string, pairs []Pair) []string {
	for _, p := range pairs {
		args = append(args, p.Name, p.Value)
	}
	return args
}

func parsePairs(args []string) (pairs []Pair, ok bool) {
	for ; len(args) >= 2; args = args[2:] {
		pairs = append(pairs, Pair{args[0], args[1]})
	}
	return pairs, len(args) == 0
}
