// Package fence validates the fencing tokens of FENCE.
//
// FENCE runs a write only for a current holder of the lock, or for its most recent
// grant after the lock was released. All concurrent holders (SHARED, PERMITS) can
// write.
//
// The first accepted FENCE creates a record of the newest token granted under the
// name, and each later grant updates it (records.go). A name without a
// record accepts only a current holder, so dropping the record of a released lock
// never admits a stale writer (trim.go). After a flush or a lower limit, the excess
// is dropped in the background, a few hundred records per log entry.
//
// FENCE is one command without connection state, so it works through pools and retries. A separate
// check would race, and MULTI continues after errors.
package fence
