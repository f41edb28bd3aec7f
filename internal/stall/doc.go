// Package stall times the commands that a group applies, so that a slow one costs no client its lock or lease.
// It reads the clock, so apply must not import it.
//
// While a command is slow, a [Timer] sends notices that postpone expiry in all groups. Between long commands,
// a [Gate] leaves time to replace dead holders. Package renewal describes the holder's side.
//
// # Postponed expiry
//
// A command is slow after 250 ms. A lock, lease, member or reservation whose TTL ends during it expires
// at most a second after it, even if another slow command has begun (store/postpone.go). That leaves time
// for a renewal that has waited for the command, in whichever group or connection. Key TTLs are not postponed.
//
// A notice may take up to renewal.Timeout to be proposed. If the command's node was frozen or cut off,
// other groups therefore hear of the command late, and expiry there can take a second more.
//
// # The gap between long commands
//
// A stalled group can grant nothing. So after a command of over a second, the Gate defers the same script
// or command with the same first key for 250 ms, while all others run. After a command of over 2 s, the gap
// lasts until the postponed TTLs have expired, and at most 1.5 s. If the long commands keep changing, the
// last one is deferred with any key. The Gate cannot tell how long a call will take, so a short one that
// matches is deferred too, and may wait for two long ones.
//
// # The bound for a dead holder
//
// However many slow commands there are, a dead holder is replaced within twice its TTL plus the longest of
// them. If the commands in its own group are longer than the TTL, one more may pass in each of these cases:
//
//   - The command does not repeat an earlier one, so the Gate does not defer it.
//   - The commands run across groups and name the holder's key.
//   - The holder is an attachment without a TTL, whose lease is in another group.
//
// The manual states the sum of all cases and of the two seconds above: twice the TTL, plus four times the
// longest command, plus 2 s.
package stall
