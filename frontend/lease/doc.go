// Package lease implements LEASE: one renewal keeps many keys, members, locks and reservations
// alive, and they end together. Package commands/state/lease has the replicated state.
//
// A lease has a deadline only in its home group, which owns the slot of its ID. To attach something in
// another group, a session first confirms the lease at home. That group has no deadline of its own, so it
// can never end the lease early. Its leader (Follower) releases the attachments when the home reports the
// end. It also asks the home once after the first attachment, which may have arrived after that report,
// and whenever it may have missed one.
package lease
