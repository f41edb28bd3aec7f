package servertest_test

import (
	"testing"
	"time"

	"coordd/server/servertest"
)

func TestPartition(t *testing.T) {
	t.Parallel()
	c := servertest.StartCluster(t, 3, patient, servertest.WithSetting("reads", "stale"))
	old := c.Leader()
	c.Partition(old)
	if c.Leader() == old {
		t.Fatal("Leader returned the isolated node")
	}
	old.Restart()
	expect(t, scriptClient(t, c.Leader()), "SET k v", "^OK$")
	c.FastForward(time.Hour) // would bring a node within reach up to date
	if state := <-old.Server().Watch(t.Context()); state.Leader != "" {
		t.Errorf("the isolated node follows %s", state.Leader)
	}
	c.Heal()
	if err := old.Server().WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect(t, scriptClient(t, old), "GET k", "^v$")
	expectAhead(t, old, time.Hour)
}
