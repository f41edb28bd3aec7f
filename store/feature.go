package store

// Feature versions. A group's log records the version in effect, so an entry keeps the
// meaning it had when it was written. Every change to what a command does or replies,
// and to the snapshot format, is conditional on the version.
const (
	FeatureV1 = 1 // release 0.1.0
	FeatureV2 = 2 // release 0.2.0
	FeatureV3 = 3 // release 0.3.0
	FeatureV4 = 4 // release 0.4.0
	FeatureV5 = 5 // release 0.5.0
	FeatureV6 = 6 // release 0.6.0
	FeatureV7 = 7 // release 0.7.0
	FeatureV8 = 8 // release 0.8.0
	FeatureV9 = 9

	// OldestFeatureVersion is the lowest at which a node serves. Only stored logs have lower ones.
	OldestFeatureVersion = FeatureV8
	LatestFeatureVersion = FeatureV9
)

// SetFeatureVersion sets the version under which later entries run. A new Store has the
// latest version; ReadFrom adopts the snapshot's. Only an empty store may be set to a
// lower version. Writer only, between entries.
func (s *Store) SetFeatureVersion(v int) {
	old := s.head.feature
	if s.head.feature = v; old < FeatureV3 && v >= FeatureV3 {
		s.positionBySlot()
	}
	if old == FeatureV3 && v >= FeatureV4 {
		s.repairTickets()
	}
}

// FeatureVersion returns the feature version in effect.
func (tx *Tx) FeatureVersion() int { return tx.s.head.feature }

// FeatureVersion returns the feature version under which the next entry runs.
func (s *Store) FeatureVersion() int { return s.head.feature }
