package raftfsm

import (
	"testing"
	"time"
)

func TestSlowEntriesTriggerASnapshot(t *testing.T) {
	simulate(t, 1, func(c *Config) { c.SnapshotApplyTime = 5 * time.Second }, func(s *sim) {
		h, _ := s.roles()
		h.slowTime.Store(int64(2 * time.Second))
		snapshotAfter := func(cmds ...string) uint64 {
			for _, cmd := range cmds {
				h.mustWrite(cmd, time.Minute)
			}
			time.Sleep(time.Minute)
			return h.group(1).Status().Snapshot
		}
		if index := snapshotAfter("slow 1", "slow 2"); index != 0 {
			t.Errorf("snapshot at %d after 4 s of work", index)
		}
		first := snapshotAfter("slow 3")
		if first == 0 {
			t.Error("no snapshot after 6 s of work")
		}
		if h.group(1).replica.Backlog().StateBytes == 0 {
			t.Error("the size of the snapshot was not recorded")
		}
	})
}

func TestASlowEntryIsReplayedAfterACrashButNotAfterAStop(t *testing.T) {
	simulate(t, 1, func(c *Config) { c.SnapshotApplyTime = 5 * time.Second }, func(s *sim) {
		h, _ := s.roles()
		h.slowTime.Store(int64(time.Second))
		h.mustWrite("slow 1", time.Minute)
		restart := func(end func()) (replayed bool) {
			end()
			<-h.stopped
			h.start()
			s.await(time.Minute, "the log is applied", func() bool {
				g := h.group(1)
				replayed = replayed || g != nil && g.Replaying()
				return g != nil && g.Leads()
			})
			if h.group(1).Replaying() || len(h.list(1, "slow")) != 1 {
				t.Errorf("replaying: %v, state: %v", h.group(1).Replaying(), h.list(1, "slow"))
			}
			return replayed
		}
		if !restart(h.kill) {
			t.Error("no replay was reported after a crash")
		}
		if restart(h.stop) {
			t.Error("the entry was replayed after a clean stop")
		}
		if h.group(1).replica.Backlog().StateBytes == 0 {
			t.Error("the size of the restored snapshot was not recorded")
		}
	})
}
