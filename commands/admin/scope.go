package admin

import "coordd/commands"

// ScopedView reports the node to connections that have a commands.Scope.
type ScopedView interface {
	// Status is Cluster.Status with the roles and addresses of CLUSTER NODES.
	Status(tls bool) Status
	// Keys is Config.Keys for some groups.
	Keys(db int, groups commands.GroupSet) (keys, expires int)
}

func (a *admin) statusFor(c *commands.Client) Status {
	if a.Scoped != nil && c.Scope() != nil {
		return a.Scoped.Status(c.TLS())
	}
	return a.Cluster.Status(c.TLS())
}

func (a *admin) keysFor(c *commands.Client, db int) (keys, expires int) {
	if a.Scoped != nil && c.Scope() != nil {
		return a.Scoped.Keys(db, c.Scope().Groups())
	}
	return a.Keys(db)
}
