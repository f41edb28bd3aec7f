package commands

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/lock"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/coordination/throttle"
	"coordd/commands/internal/datatype/bitmaps"
	"coordd/commands/internal/datatype/geospatial"
	"coordd/commands/internal/datatype/hashes"
	"coordd/commands/internal/datatype/hyperloglog"
	"coordd/commands/internal/datatype/keyspace"
	"coordd/commands/internal/datatype/lists"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/datatype/strs"
	"coordd/commands/internal/datatype/zsets"
)

// DataGroups are all commands that run behind the log. Whoever builds a table
// starts with them and adds the groups of local commands.
func DataGroups() []core.Group {
	return []core.Group{
		strs.Group, bitmaps.Group, hashes.Group, lists.Group, sets.Group, zsets.Group, geospatial.Group, hyperloglog.Group,
		streams.Group, Coordination, keyspace.GenericGroup, keyspace.ServerGroup,
	}
}

// Coordination are the commands that Redis does not have: locks, load balancing,
// queues, rate limits and KeyDB's member expiry.
var Coordination = core.Group{Name: "coordination", Specs: sortedSpecs(lock.Specs, pick.Specs, queue.Specs, throttle.Specs, keyspace.MemberExpirySpecs)}

func sortedSpecs(parts ...[]core.Spec) []core.Spec {
	specs := slices.Concat(parts...)
	slices.SortFunc(specs, func(a, b core.Spec) int { return strings.Compare(a.Name, b.Name) })
	return specs
}
