// Package changes implements CHANGES, a resumable feed of the changes to a key or prefix.
//
// Each group keeps the histories of its watches as replicated state, so any replica can serve them. Package
// commands/state/changes has that state, and explains what a cursor means. This package registers watches, joins
// the pages of all groups into a reply (reader.go), keeps transactions across groups whole (whole.go), and wakes blocked clients (waiters.go).
package changes
