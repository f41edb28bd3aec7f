// Package offline checks, recovers and restores the data directory of a stopped node.
//
// Restore copies each snapshot of a backup without loading it. Recover replays the replicas that
// it finds, and gives each slot to the one with the newest claim, which relies on moves being
// sequential. Both then raise the token counters, drop the old nodes' clients, and write the
// cache of users and settings: a newer cache would hide later changes, and a missing one would
// admit clients without a password during replay.
package offline

import (
	"slices"

	"coordd/commands/machine"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
	"coordd/server/internal/shared"
)

// newEngine returns an empty replica of a data group. No setting of a node affects how it applies a log.
func newEngine(group uint32, initialGroups int) shards.Machine {
	m := machine.Standalone(initialGroups)
	return shards.Machine{Engine: m.NewEngine(m.NewStore(shards.Index(int(group))))}
}

func newMachine(group uint32, initialGroups int) raftfsm.Machine {
	return newEngine(group, initialGroups)
}

// Check verifies a data directory.
func Check(dir string) ([]raftfsm.Finding, error) {
	findings, err := raftfsm.Check(dir, newMachine)
	if err != nil {
		return nil, err
	}
	return append(findings, shared.CheckCache(dir)...), nil
}

// withSlotMap adds a slot map to the registry of a new cluster, unless it is the default.
func withSlotMap(registry map[string]string, owners ring.Ring, groups int) map[string]string {
	if !slices.Equal(owners.Ranges(), ring.New(groups).Ranges()) {
		registry[shards.MapName] = shards.EncodeMap(1, owners)
	}
	return registry
}
