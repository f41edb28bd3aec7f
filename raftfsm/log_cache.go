package raftfsm

// LimitLogCache lowers the bytes of recent entries that the group keeps in memory, from the
// next append on. Older entries are read from disk. 0 restores the default.
func (g *Group) LimitLogCache(bytes int64) { g.logs.LimitCache(bytes) }
