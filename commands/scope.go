package commands

import "coordd/commands/internal/core"

// Scope limits a connection to what one master of a Redis Cluster would show it.
type Scope = core.Scope

// GroupSet is a set of data groups, numbered from 0.
type GroupSet = core.GroupSet

// AllGroups contains every group.
const AllGroups = core.AllGroups
