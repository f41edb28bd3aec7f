package cluster

import (
	"errors"
	"testing"
	"time"

	"coordd/commands/commandtest"
	"coordd/frontend/testnode"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

const idA, idB, idC = commandtest.NodeA, commandtest.NodeB, commandtest.NodeC

var alone, three = commandtest.OneNode, commandtest.ThreeNodes

// testNow is where the clock of every rig stands.
var testNow = time.UnixMilli(1_720_000_060_000)

func cutOff(groups int) ring.Topology { return commandtest.CutOff(groups, idC, 10*time.Second) }

// rig is a test node with the CLUSTER commands.
type rig struct {
	testnode.Node
	topology ring.Topology
	noLeader bool
	forget   func(id string) error
}

func newRig(t testing.TB, topology ring.Topology) *rig {
	t.Helper()
	r := &rig{topology: topology, forget: func(string) error { return ErrUnknownNode }}
	groups, err := Groups(Config{
		Topology: func(bool) ring.Topology { return r.topology },
		Offset:   func() uint64 { return 42 },
		ScanSlot: func(db int, slot uint16, limit int, f func(key string)) error {
			if r.noLeader {
				return errors.New("no leader")
			}
			r.Engine.Inspect(0, func(tx *store.Tx) {
				tx.On(db).ScanSlots(slot, slot, 0, limit, func(key string, _ store.Type) { f(key) })
			})
			return nil
		},
		Forget:  func(id string) error { return r.forget(id) },
		Started: testNow.Add(-time.Minute),
		Now:     func() time.Time { return testNow },
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Start(testnode.Config{Commands: groups})
	return r
}

// ask runs a CLUSTER subcommand.
func (r *rig) ask(t *testing.T, words ...string) resp.Reply {
	t.Helper()
	return r.Ask(t, append([]string{"CLUSTER"}, words...)...)
}
