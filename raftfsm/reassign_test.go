package raftfsm

import "testing"

func TestRemovalLimitsConcurrentCopies(t *testing.T) {
	t.Parallel()
	const groups = maxHandoverCopies + 2
	first := startCluster(t, 1, nil)[0]
	for group := range uint32(groups + 1) {
		placeOn(t, first, group, first)
	}
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.BootstrapExpect, cfg.Join = 0, []string{first.cfg.PeerAddr}
	second := start(t, cfg)
	waitReady(t, second)
	func() {
		second.hosting.Lock() // no copy can finish
		defer second.hosting.Unlock()
		eventually(t, "the removal is accepted", func() bool { return first.requestRemoval(patientContext(t), first.ID()) == nil })
		copies := func() int { return first.copiesTo(first.Placement(), second.ID()) }
		eventually(t, "copies begin", func() bool { return copies() > 0 })
		if got := copies(); got > maxHandoverCopies {
			t.Errorf("%d copies run at once", got)
		}
	}()
	eventually(t, "the removal is complete", func() bool { return second.Remove(patientContext(t), first.ID()) == nil })
	second.stop()
	if got, err := Founded(cfg.Dir); got != groups {
		t.Errorf("Founded = %d, %v; want the added groups too", got, err)
	}
}
