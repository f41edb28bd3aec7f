// Package readindex makes reads linearizable on every node (Ongaro's dissertation, 6.4).
//
// The leader notes its commit index, and confirms that it still led when the read began. A follower gets
// such a read index from the leader. Either then waits until it has applied that index.
//
// # Why a read is not stale
//
// A write that was acknowledged before the read began was committed in the leader's term, or an earlier
// or a later one. The index covers the first two, because the leader serves only after it has committed an
// entry of its own. A later leader is ruled out if a majority of the voters was still in the leader's term
// at some time after the read began: a voter raises its term before it grants a vote, and never lowers it.
// No clock takes part. The conditions are:
//
//  1. The index and each term are read after the read began. A read never joins a round that has started,
//     and a reply counts only for its own round. Rounds may therefore overlap, and end in any order.
//     raft.VerifyLeader fails here: it counts replies to earlier messages, so a paused leader can pass.
//  2. Each term equals that of the index, the leader's own included. A leadership transfer is an
//     election like any other, so it needs no further rule.
//  3. Only the voters of the leader's latest configuration count, and they are a majority of it. The next
//     leader was elected under that configuration or the one before. Those differ by one voter, so their
//     majorities overlap.
//  4. A replica that abstains does not count, since it has forgotten its past.
//  5. The replica has applied the index before it is read.
//
// A follower sends its term with its request, which meets the first condition. With up to three voters it
// and the leader are a majority, so the leader answers at once. Otherwise, and for its own reads, the leader asks
// the voters in a round. The optional leader lease replaces rounds by a bound on clock drift.
//
// # Deadlines
//
// A read index carries the leader's time, but commits nothing. A read that depends on a deadline up to that time
// calls Advance, which has the leader commit a tick. That needs no further confirmation, since it only takes
// the replica to a later committed index.
//
// Read reader.go first, then follower.go, leader.go and round.go.
package readindex
