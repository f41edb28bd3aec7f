package move

import (
	"errors"

	"coordd/internal/slots"
	"coordd/store"
)

// Reset returns the log command that prepares a restored or recovered group for a new cluster.
// It forgets all moves and makes the group serve exactly set, with the data of its Claims. An
// unrestricted group must have no keys elsewhere. Its work is not bounded.
func Reset(set slots.Set) []byte { return (&Request{Slots: set}).Encode(stepReset, "") }

func (s *step) reset() error {
	s.restrict()
	s.discard()
	if unpurged := Unpurged(s.tx); unpurged.Intersect(s.Slots).Len() > 0 {
		s.reclaim(&unpurged)
	} else {
		s.purgeAll()
	}
	if surplus := stateOf(s.tx).Served.Minus(s.Slots); surplus.Len() > 0 {
		put(s.tx, outKey, Record{ID: s.ID, Attempt: s.Attempt, Slots: surplus, Phase: Copying})
		if err := s.release(); err != nil {
			return err
		}
		s.purgeAll()
	}
	s.tx.Mover().Restrict(s.Slots)
	remove(s.tx, inKey, outKey)
	return nil
}

func (s *step) purgeAll() {
	out := get[Record](s.tx, outKey)
	s.ID = out.ID
	for more := out.Phase == Released; more; {
		more = errors.Is(s.purge(), ErrMore)
	}
}

func (s *step) reclaim(released *slots.Set) {
	hidden := exportHidden(s.tx, s.hooks, released)
	var progress purgeProgress
	for done := false; !done; {
		done = s.purgeHidden(&progress, released)
	}
	s.tx.Mover().Reclaim()
	hidden.importInto(s.tx, s.hooks, released)
}

// Claim is a set of slots whose data a group holds.
type Claim struct {
	Slots slots.Set
	// Rank orders the claims of replicas from different moments: the highest has the newest
	// data. It relies on the cluster doing one move at a time.
	Rank uint64
}

// Claims returns what a group serves and what it has released but not purged, or nil if it
// is unrestricted.
func Claims(tx *store.Tx) []Claim {
	state := stateOf(tx)
	if !state.Restricted {
		return nil
	}
	in, out := 2*state.In.ID, 2*state.Out.ID
	if state.In.Phase == Done {
		in++ // above the source of that move
	}
	return []Claim{{state.Served, max(in, out)}, {Unpurged(tx), out}}
}
