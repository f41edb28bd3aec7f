package store

// OnMemberExpiry is OnExpiredMembers. inUse says that the collection had PICK state or members under leases.
//
// Deprecated: Use OnExpiredMembers, which tells the two apart.
func (s *Store) OnMemberExpiry(f func(tx *Tx, pool string, members []string, inUse bool)) {
	s.OnExpiredMembers(func(tx *Tx, e ExpiredMembers) { f(tx, e.Key, e.Members, e.Picked || e.Leased) })
}
