package core

import (
	"coordd/internal/features"
	"coordd/store"
)

// Searched reports that a command examined n elements at a cost of steps each, so that a
// script pays for those and not for the whole collection, as it does in version 1.
func Searched(tx *store.Tx, n, steps int) {
	if tx.FeatureVersion() >= features.V2 {
		Toiled(tx, n*steps)
	}
}

// Toiled is Searched for work that scripts pay for at every feature version.
func Toiled(tx *store.Tx, steps int) {
	tx.Toil().Steps += steps
	tx.Account().Spend(steps)
}

// EntryWork is the work after which an entry defers its slow batches: about 100 ms.
const EntryWork = 50_000_000

// Worked reports that a command processed n elements at a cost of steps each. Unlike
// Searched it does not count against a script's limit, which estimates such work in advance.
func Worked(tx *store.Tx, n, steps int) {
	tx.Cost().Work += n * steps
	tx.Account().Spend(n * steps)
}
