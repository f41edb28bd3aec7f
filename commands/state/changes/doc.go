// Package changes is the replicated state of CHANGES: the watches, their histories, and the pages in which a group
// returns them. Package frontend/changes joins the pages of all groups into replies.
//
// A watch is registered in the log and expires unless it is used. While it exists, apply appends
// the changes of its keys to its history, which is replicated state: it is in snapshots, and any
// replica can serve it. The oldest records of all watches are trimmed first. Trimming raises a
// watch's floor, and a cursor below the floor is refused, so there is never a silent gap.
//
// A watch of a key, or of a prefix with a hash tag, is pinned to one slot. Its history moves with
// the slot, and revisions keep rising across the move, so its cursor is one revision.
//
// Any other prefix is watched in every group, and its cursor has a revision for each. History stays
// where it was written. A group that gains slots records the revision that their source had, and a
// reader passes that record only after it has read the source up to there.
//
// The records of such a watch name the transaction across groups that they are a part of (parts.go), so that a reader
// can put all its parts into one reply.
//
// The initial state is a scan without a frozen view. Each page first catches up on the changes to
// what was scanned before, in the same view, so the last page leaves the client at one revision.
package changes
