package pubsub

import (
	"testing"
	"testing/synctest"
)

func TestNoMessageFollowsAGapThatHidAnActivation(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		c := r.dial("PSUBSCRIBE *")
		r.Move(slotOfC, 1)
		r.Move(slotOfC, 0)
		synctest.Wait()
		r.link.Hold(0, 1)
		r.Move(slotOfC, 1)
		r.run(1, "PUBLISH c missed", "1")
		r.link.Restore(1)
		r.run(1, "PUBLISH c later", "1")
		r.expect(c, "disconnected")
	})
}

func TestSlotThatLeftAndReturnedWithinAGap(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		moved, pattern, other := r.dial("SUBSCRIBE c"), r.dial("PSUBSCRIBE *"), r.dial("SUBSCRIBE d")
		r.link.Hold(1)
		r.Move(slotOfC, 1)
		r.run(1, "PUBLISH c missed", "2")
		r.Move(slotOfC, 0)
		r.link.Restore(1)
		r.expect(moved, "disconnected")
		r.expect(pattern, "disconnected")
		r.expect(other)
	})
}
