package admin

import "coordd/commands"

// ScopedView reports the node to connections that have a commands.Scope.
type ScopedView interface {
	// Status is Cluster.Status with the roles and addresses of CLUSTER NODES.
	Status(tls bool) Status
}

func (a *admin) standalone(c *commands.Client) bool { return a.Standalone != nil && a.Standalone(c) }

func (a *admin) statusFor(c *commands.Client) Status {
	if a.Scoped != nil && c.Scope() != nil {
		return a.Scoped.Status(c.TLS())
	}
	return a.Cluster.Status(c.TLS())
}

// KeyCounts describes the keys of each database.
type KeyCounts [databases]struct {
	Keys, Expires int
	TotalTTL      float64 // milliseconds
	Subexpiry     int     // keys with fields that expire
}

func (a *admin) keysFor(c *commands.Client) (counts KeyCounts) {
	switch {
	case a.KeyCounts == nil:
		for db := range counts {
			counts[db].Keys, counts[db].Expires = a.Keys(db)
		}
		return counts
	case c.Scope() != nil:
		return a.KeyCounts(c.Scope().Groups())
	}
	return a.KeyCounts(commands.AllGroups)
}
