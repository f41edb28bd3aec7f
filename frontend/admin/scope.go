package admin

import (
	"coordd/commands/core"
)

// ScopedView reports the node to connections that have a core.Scope.
type ScopedView interface {
	// Status is Cluster.Status with the roles and addresses of CLUSTER NODES.
	Status(tls bool) Status
}

func (a *admin) standalone(c *core.Client) bool { return a.Standalone != nil && a.Standalone(c) }

func (a *admin) actualStatus(c *core.Client) Status {
	if a.Scoped != nil && c.Scope() != nil {
		return a.Scoped.Status(c.TLS())
	}
	return a.Cluster.Status(c.TLS())
}

// statusFor applies the setting report-role.
func (a *admin) statusFor(c *core.Client) Status {
	status := a.actualStatus(c)
	status.Leads = status.Leads || a.reportsMaster(c)
	return status
}

func (a *admin) reportsMaster(c *core.Client) bool {
	return a.ReportsMaster != nil && a.ReportsMaster() && c.Scope() == nil
}

// Keyspace describes the keys of each database.
type Keyspace [databases]struct {
	Keys, Expires int
	Subexpiry     int     // keys with fields that expire
	TotalTTL      float64 // milliseconds
}

func (a *admin) keysFor(c *core.Client) Keyspace {
	if c.Scope() != nil {
		return a.Keyspace(c.Scope().Groups())
	}
	return a.Keyspace(core.AllGroups)
}
