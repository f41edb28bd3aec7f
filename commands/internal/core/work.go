package core

import "coordd/store"

// Searched reports that a command examined n elements at a cost of steps each, so that a
// script pays for those and not for the whole collection, as it does in version 1.
func Searched(tx *store.Tx, n, steps int) {
	if tx.FeatureVersion() >= store.FeatureV2 {
		tx.Toil().Steps += n * steps
	}
}
