// Package pick implements PICK and related commands, which balance load over the
// members of a set or sorted set.
//
// round_robin.go shows why the smooth weighted round robin is exact. Tickets come from the store's
// counter, so a recreated pool never accepts old ones. RANDOM and HASH are routed as reads.
//
// Drains (drains.go) and the records of failed members (absences.go) belong to a pool's name, so they outlive
// its members and its key. status.go derives what every listing shows, and definition.go says which names are pools.
package pick
