package core

// GroupSet is a set of data groups, numbered from 0.
type GroupSet uint64

// AllGroups contains every group.
const AllGroups = ^GroupSet(0)

// Has reports whether the set contains group.
func (s GroupSet) Has(group int) bool { return s&(1<<group) != 0 }

// Scope limits a connection to what one master of a Redis Cluster would show it, so that
// a client that asks every master sees each key once. It is safe for concurrent use.
type Scope interface {
	// Groups returns the groups that the node answers for now. It is never empty.
	Groups() GroupSet
	// AwaitLeaders waits a limited time for running elections, which change Groups.
	AwaitLeaders()
	// Moved reports whether group has had an election since the connection opened.
	Moved(group int) bool
	// Leader returns the address of group's leader, or "" if it is this node or unknown.
	Leader(group int) string
}

// Scope returns the connection's scope, or nil if it sees the whole cluster.
func (c *Client) Scope() Scope { return c.scope }

// Covers reports whether group is within the connection's scope.
func (c *Client) Covers(group int) bool { return c.scope == nil || c.scope.Groups().Has(group) }

// UseGroup records that the connection has named a key of group.
func (c *Client) UseGroup(group int) { c.usedGroups.Or(1 << group) }

// MayCache reports whether the client may rely on this connection for the broadcast
// invalidations of group. It is wider than Covers because a missed one leaves a stale cache.
func (c *Client) MayCache(group int) bool {
	return c.Covers(group) || GroupSet(c.usedGroups.Load()).Has(group) || c.scope.Moved(group)
}
