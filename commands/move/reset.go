package move

import (
	"errors"

	"coordd/internal/slots"
)

// Reset returns the log command that prepares a group from a backup for a new cluster. It
// forgets all moves and leaves the group with exactly the slots of set, which must be those
// that it serves, with or without those of Unpurged. Its work is not bounded.
func Reset(set slots.Set) []byte { return (&request{Slots: set}).command(stepReset, "") }

func (s *step) reset() error {
	s.restrict()
	state, unpurged := stateOf(s.tx), Unpurged(s.tx)
	switch s.Slots {
	case state.Served:
		s.ID = state.Out.ID
		for more := state.Out.Phase == Released; more; {
			more = errors.Is(s.purge(), errMore)
		}
	case state.Served.Union(unpurged):
		hidden := exportHidden(s.tx, s.hooks, &unpurged)
		var progress purgeProgress
		for done := false; !done; {
			done = s.purgeHidden(&progress, &unpurged)
		}
		s.tx.Mover().Reclaim()
		hidden.importInto(s.tx, s.hooks, &unpurged)
	default:
		return errors.New("the group holds other slots")
	}
	s.discard()
	remove(s.tx, inKey, outKey)
	return nil
}
