package store

import "coordd/internal/features"

// SetFeatureVersion sets the version under which later entries run. A new Store has the
// latest version; ReadFrom adopts the snapshot's. Only an empty store may be set to a
// lower version. Writer only, between entries.
func (s *Store) SetFeatureVersion(v int) {
	old := s.head.feature
	if s.head.feature = v; old < features.V3 && v >= features.V3 {
		s.positionBySlot()
	}
	if old == features.V3 && v >= features.V4 {
		s.repairTickets()
	}
}

// FeatureVersion returns the feature version in effect.
func (tx *Tx) FeatureVersion() int { return tx.s.head.feature }

// FeatureVersion returns the feature version under which the next entry runs.
func (s *Store) FeatureVersion() int { return s.head.feature }
