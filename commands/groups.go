package commands

import (
	"slices"
	"strings"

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
func DataGroups() []Group {
	return []Group{Strings, Bitmaps, Hashes, Lists, Sets, ZSets, Geo, HyperLogLogs, Streams, Coordination, Generic, Server}
}

// Coordination are the commands that Redis does not have: locks, load balancing,
// queues, rate limits and KeyDB's member expiry.
var Coordination = Group{Name: "coordination", Specs: sortedSpecs(lock.Specs, pick.Specs, queue.Specs, throttle.Specs, keyspace.MemberExpirySpecs)}

func sortedSpecs(parts ...[]Spec) []Spec {
	specs := slices.Concat(parts...)
	slices.SortFunc(specs, func(a, b Spec) int { return strings.Compare(a.Name, b.Name) })
	return specs
}

// Bitmaps holds the bitmap commands.
var Bitmaps = bitmaps.Group

// Geo holds the geospatial commands.
var Geo = geospatial.Group

// Hashes are the commands on hashes.
var Hashes = hashes.Group

// HyperLogLogs holds the HyperLogLog commands.
var HyperLogLogs = hyperloglog.Group

// Generic are the commands on keys of any type.
var Generic = keyspace.GenericGroup

// Lists are the commands on lists.
var Lists = lists.Group

// Server holds MEMORY and the commands on whole databases, which run in every group.
var Server = keyspace.ServerGroup

// Sets are the commands on sets.
var Sets = sets.Group

// Streams holds the stream commands.
var Streams = streams.Group

// Strings holds the string commands.
var Strings = strs.Group

// ZSets are the commands on sorted sets.
var ZSets = zsets.Group
