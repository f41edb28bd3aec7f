package raftfsm

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// copied stops a node and returns how to start it on a copy of its folder as it is then.
func copied(t *testing.T, n *testNode) Config {
	t.Helper()
	n.stop()
	return copyOf(t, n.cfg)
}

// goesOn has a node write something, and go on to write more. It returns how to start it on
// a copy of its folder from between the two.
func goesOn(t *testing.T, n *testNode) (old Config, again *testNode) {
	t.Helper()
	propose(t, n, "k before")
	old = copied(t, n)
	again = start(t, n.cfg)
	propose(t, again, "k after")
	read(t, again, "k") // which waits until this node has applied it, too
	return old, again
}

// An old copy of a folder has forgotten what others count on. Nothing in it shows that, but
// the others remember how far the node had come.
func TestAnOldCopyOfAFolder(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	old, again := goesOn(t, nodes[0])
	last := again.Group(1).replica.Applied()
	testwait.Until(t, "the others know how far it has come", func() bool {
		return nodes[1].monitor.Witness.Applied(again.ID())[1] >= last && nodes[2].monitor.Witness.Applied(again.ID())[1] >= last
	})
	again.stop()
	for _, join := range [][]string{old.Join, nil} {
		old.Join, old.BootstrapExpect = join, 0
		requireOld(t, func() error { _, err := tryStart(t, old); return err }(), "reports that this node had applied entry")
	}
	propose(t, start(t, nodes[0].cfg), "k last")

	nodes[1].stop() // and nobody is asked any more
	requireOld(t, func() error { _, err := tryStart(t, old); return err }(), "reports that this node had applied entry")
	found, err := Check(old.Dir, func(uint32, int) Machine { return newToy() })
	if err != nil || Healthy(found) {
		t.Errorf("the check finds nothing wrong: %v, %v", found, err)
	}
}

// Where nobody remembers, the log does: it has commands under the node's name that this
// folder knows nothing of, and whose answers would be given to others.
func TestAnOldCopyThatNobodyRemembers(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	old, again := goesOn(t, nodes[0])
	again.stop()
	for _, n := range nodes[1:] {
		n.stop()
	}
	for _, n := range nodes[1:] {
		start(t, n.cfg)
	}
	ended := make(chan error, 1)
	old.Fatal = func(err error) { ended <- err }
	start(t, old)
	select {
	case err := <-ended:
		requireOld(t, err, "contains commands from this node that are newer than this directory")
	case <-time.After(patience):
		t.Error("it goes on")
	}
}

func requireOld(t *testing.T, err error, says string) {
	t.Helper()
	var broken *DamageError
	if !errors.As(err, &broken) || !strings.Contains(broken.What, says) || !strings.Contains(broken.What, "an old copy of the directory was restored") {
		t.Errorf("an old copy: %v", err)
	}
}

// Two copies of a folder do not run side by side, also where the second is not told whom to ask.
func TestASecondCopyIsRefusedWithoutJoin(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	second := copied(t, nodes[0])
	start(t, nodes[0].cfg)
	if err := os.Remove(second.Dir + "/lock"); err != nil {
		t.Fatal(err)
	}
	second.PeerAddr = freeAddr(t)
	second.PeerAdvertise, second.Join, second.BootstrapExpect = second.PeerAddr, nil, 0
	if _, err := tryStart(t, second); err == nil || !strings.Contains(err.Error(), "one is a copy of the other") {
		t.Errorf("a second copy: %v", err)
	}
}
