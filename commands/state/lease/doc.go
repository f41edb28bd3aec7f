// Package lease is the replicated state of LEASE. Package frontend/lease has the node's side.
//
// A lease is kept by the group that owns the slot of its ID, its home. Only there does it have a
// deadline. The store tracks what is attached to it (store.Attachments), in whichever group that is.
// The home keeps no list of the other groups, which slot moves would outdate.
//
// One store deadline stands for all leases of a group. An entry ends up to 128 leases and sets it 3 ms
// ahead, so reads do not wait for a backlog.
package lease
