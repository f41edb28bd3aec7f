// Package lease implements LEASE: one renewal keeps many keys, members, locks and reservations
// alive, and they end together.
//
// A lease is kept by the group that owns the slot of its ID, its home. Only there does it have a
// deadline. The store tracks what is attached to it (store.Attachments), in whichever group that is.
//
// To attach something in another group, a session first confirms the lease at home. That group
// has no deadline of its own, so it can never end the lease early. Its leader (Follower) releases
// the attachments when the home reports the end. It also asks the home once after the first
// attachment, which may have arrived after that report, and whenever it may have missed one.
//
// One store deadline stands for all leases of a group. An entry ends up to 128 leases and sets it 3 ms
// ahead, so reads do not wait for a backlog. The home keeps no list of the other groups, which slot
// moves would outdate.
package lease
