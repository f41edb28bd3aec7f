package pubsub

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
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

func TestNoMessageOvertakesAGapThatHidARelease(t *testing.T) {
	withMoveRig(t, 3, func(r *moveRig) {
		c, p, source := r.dial("PSUBSCRIBE *"), &publisher{rig: r}, r.owner("c")
		destination, lagging := (source+1)%3, (source+2)%3
		r.link.Hold(lagging)
		p.publish(lagging, "first")
		p.publish(source, "held") // the gap is queued behind this
		r.link.Hold(source)
		r.run(source, "PUBLISH c missed", "1")
		r.Move(slotOfC, destination)
		r.link.Restore(source)
		r.run(destination, "PUBLISH c later", "1")
		r.expect(c)
		r.link.Resume(lagging)
		if synctest.Wait(); !c.Killed.Load() {
			t.Error("the subscriber is still connected")
		}
	})
}

func TestActivationDoesNotWaitForMessagesAfterAHiddenRelease(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		source := r.owner("c")
		destination := 1 - source
		c, p := r.dial("SUBSCRIBE "+r.channelIn(destination)), &publisher{rig: r}
		r.link.Hold(source, destination)
		r.Move(slotOfC, destination)
		r.link.Restore(source)
		p.publish(destination, "first")
		p.publish(source, "second") // waits for the first
		r.Move(shardtest.SlotsOf(r.channelIn(source)), destination)
		r.link.Resume(destination)
		r.expectPayloads(c, "first")
	})
}

func TestIdleGroupDeliversNothingWhileItReplays(t *testing.T) {
	withUnstartedRig(t, 1, func(r *moveRig) {
		r.link.Hold(0, 1)
		r.Move(slotOfC, 1)
		r.Move(slotOfC, 0)
		r.link.Restore(0)
		r.Fail(1, errors.New("no leader"))
		r.start()
		c := r.dial("PSUBSCRIBE *")
		r.hub.place.Load().part(1).queue.add(core.Message{Channel: "c", Payload: "old"}, 0)
		r.expect(c)
	})
}

func TestReplayDisconnectsSubscribersThatDidNotWaitForIt(t *testing.T) {
	withUnstartedRig(t, 2, func(r *moveRig) {
		r.Fail(1, errors.New("no leader"))
		r.start()
		c := r.dial("PSUBSCRIBE *")
		r.hub.place.Load().part(1).queue.add(core.Message{Channel: r.channelIn(1), Payload: "old"}, 0)
		r.expect(c, "disconnected")
	})
}

func TestDisconnectIsLoggedWithItsCause(t *testing.T) {
	withUnstartedRig(t, 1, func(r *moveRig) {
		var log strings.Builder
		r.hub.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		r.start()
		c := r.dial("SUBSCRIBE c")
		r.link.Hold(0)
		r.link.Restore(0)
		r.expect(c, "disconnected")
		if !strings.Contains(log.String(), `group=1 clients=1 cause="`+causeGap) {
			r.t.Errorf("log: %q", log.String())
		}
	})
}

// unreadableCluster has an unreadableLog for each group.
type unreadableCluster struct {
	shard.Cluster
	down *atomic.Bool
}

func (c unreadableCluster) Group(index int) shard.Group {
	return unreadableLog{c.Cluster.Group(index), c.down}
}

// unreadableLog fails ReadIndex at once while down is set.
type unreadableLog struct {
	shard.Group
	down *atomic.Bool
}

func (l unreadableLog) ReadIndex(ctx context.Context) (int64, error) {
	if l.down.Load() {
		return 0, errors.New("no quorum")
	}
	return l.Group.ReadIndex(ctx)
}

func TestSkippedReleaseIsNoticedAfterAFailedRead(t *testing.T) {
	withUnstartedRig(t, 2, func(r *moveRig) {
		var down atomic.Bool
		r.hub.Start(Cluster{Origin: "node", Start: 1, Cluster: unreadableCluster{r.link, &down}})
		synctest.Wait()
		p := r.hub.place.Load()
		down.Store(true)
		time.AfterFunc(moveTimeout/2, func() { down.Store(false) })
		if !p.part(1).awaitRelease(p.part(0), 1) {
			r.t.Error("the wait timed out although the source came back")
		}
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

func TestOldMessagesDoNotFollowNewOnesAfterAMissedRelease(t *testing.T) {
	for name, moves := range map[string]int{"one move": 1, "two moves": 2, "two moves before the node registers": 2} {
		t.Run(name, func(t *testing.T) {
			withMoveRig(t, 1, func(r *moveRig) {
				first, showGroups := r.dial("PSUBSCRIBE *"), func() {}
				if strings.HasSuffix(name, "registers") {
					showGroups = r.link.HoldMap()
				}
				for group := range moves {
					r.link.Hold(group)
				}
				r.run(0, "PUBLISH c old", "1")
				for group := range moves {
					r.Move(slotOfC, group+1)
				}
				showGroups()
				time.Sleep(moveTimeout + time.Second)
				r.expect(first, "disconnected")
				r.hub.Leave(first.Client, true)

				again := r.dial("PSUBSCRIBE *")
				r.run(moves, "PUBLISH c new", "1")
				r.run(0, "PUBLISH d stays", "1")
				for group := range moves {
					r.link.Resume(group)
				}
				r.expect(again, "pmessage * c new", "pmessage * d stays")

				r.Move(slotOfC, 0)
				r.run(0, "PUBLISH c back", "1")
				r.expect(again, "pmessage * c back")
			})
		})
	}
}
