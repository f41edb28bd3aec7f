// Package stream has the parts of a store.Stream: IDs, the nodes that hold its entries, its consumer groups, and
// the window in which it remembers the messages of idempotent producers. Each part has its snapshot form here.
//
// Like the store, the package is deterministic, and copies on write what a snapshot shares.
package stream
