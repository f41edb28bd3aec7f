package admin

import "coordd/commands"

// ScopedView reports the node to connections that have a commands.Scope.
type ScopedView interface {
	// Status is Cluster.Status with the roles and addresses of CLUSTER NODES.
	Status(tls bool) Status
}

func (a *admin) standalone(c *commands.Client) bool { return a.Standalone != nil && a.Standalone(c) }

func (a *admin) actualStatus(c *commands.Client) Status {
	if a.Scoped != nil && c.Scope() != nil {
		return a.Scoped.Status(c.TLS())
	}
	return a.Cluster.Status(c.TLS())
}

// statusFor applies the setting report-role.
func (a *admin) statusFor(c *commands.Client) Status {
	status := a.actualStatus(c)
	status.Leads = status.Leads || a.reportsMaster(c)
	return status
}

func (a *admin) reportsMaster(c *commands.Client) bool {
	return a.ReportsMaster != nil && a.ReportsMaster() && c.Scope() == nil
}

// KeyCounts describes the keys of each database.
type KeyCounts [databases]struct {
	Keys, Expires int
	TotalTTL      float64 // milliseconds
}

// Keyspace is KeyCounts, and how many keys of each database have fields that expire.
type Keyspace [databases]struct {
	Keys, Expires, Subexpiry int
	TotalTTL                 float64
}

func (a *admin) keysFor(c *commands.Client) (all Keyspace) {
	groups := commands.AllGroups
	if c.Scope() != nil {
		groups = c.Scope().Groups()
	}
	switch {
	case a.Keyspace != nil:
		return a.Keyspace(groups)
	case a.KeyCounts != nil:
		for db, n := range a.KeyCounts(groups) {
			all[db].Keys, all[db].Expires, all[db].TotalTTL = n.Keys, n.Expires, n.TotalTTL
		}
	default:
		for db := range all {
			all[db].Keys, all[db].Expires = a.Keys(db)
		}
	}
	return all
}
