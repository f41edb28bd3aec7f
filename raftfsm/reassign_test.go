package raftfsm

import (
	"slices"
	"testing"

	"coordd/internal/testing/testwait"
)

func TestRemovalLimitsConcurrentCopies(t *testing.T) {
	t.Parallel()
	const maxHandoverCopies, groups = 2, 4
	first := startCluster(t, 1, nil)[0]
	for group := range uint32(groups + 1) {
		placeOn(t, first, group, first)
	}
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.BootstrapExpect, cfg.Join = 0, []string{first.cfg.PeerAddr}
	second := start(t, cfg)
	waitReady(t, second)
	func() {
		second.host.changing.Lock() // no copy can finish
		defer second.host.changing.Unlock()
		testwait.Until(t, "the removal is accepted", func() bool { return first.admin.RequestRemoval(patientContext(t), first.ID()) == nil })
		copies := func() (count int) {
			for group, ids := range first.Placement().Replicas {
				if group != MetaGroup && slices.Contains(ids, second.ID()) {
					count++
				}
			}
			return count
		}
		testwait.Until(t, "copies begin", func() bool { return copies() > 0 })
		if got := copies(); got > maxHandoverCopies {
			t.Errorf("%d copies run at once", got)
		}
	}()
	testwait.Until(t, "the removal is complete", func() bool { return second.Remove(patientContext(t), first.ID()) == nil })
	second.stop()
	if got, err := Founded(cfg.Dir); got != groups {
		t.Errorf("Founded = %d, %v; want the added groups too", got, err)
	}
}
