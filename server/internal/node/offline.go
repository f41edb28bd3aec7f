package node

import "coordd/server/internal/offline"

// Package standalone exports these types under aliases, so they must stay in this package.
type (
	// Restored describes a data directory made from a backup.
	Restored offline.Restored
	// RecoverOptions are for a directory that does not hold every group, or whose log crashes the node.
	RecoverOptions offline.RecoverOptions
)
