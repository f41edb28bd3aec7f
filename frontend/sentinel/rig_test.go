package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/commands/commandtest"
	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/frontend/testnode"
	"coordd/ring"
)

const idA, idB, idC = commandtest.NodeA, commandtest.NodeB, commandtest.NodeC

var alone, three = commandtest.OneNode, commandtest.ThreeNodes

func cutOff(lastMaster string, since time.Duration) ring.Topology {
	return commandtest.CutOff(1, lastMaster, since)
}

// rig is a test node with the SENTINEL commands.
type rig struct {
	testnode.Node
	topology ring.Topology
	failover func() error
}

func newRig(t testing.TB, topology ring.Topology) *rig {
	t.Helper()
	r := &rig{topology: topology, failover: func() error { return nil }}
	groups, err := Groups(Config{
		MasterName:      "mymaster",
		Topology:        func() ring.Topology { return r.topology },
		Offset:          func() uint64 { return 42 },
		Info:            func(*core.Client) string { return "# Server\r\n" },
		Failover:        func() error { return r.failover() },
		FailoverTimeout: 10 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Start(testnode.Config{Commands: groups})
	return r
}

// ask returns the reply to a SENTINEL subcommand as redis-cli shows it,
// with the ids of nodes shortened to their first letter.
func (r *rig) ask(t *testing.T, words ...string) string {
	t.Helper()
	reply := r.Ask(t, append([]string{"SENTINEL"}, words...)...)
	page := strings.Join(transcript.Render(reply), "\n")
	for _, id := range []string{idA, idB, idC} {
		page = strings.ReplaceAll(page, id, id[:1])
	}
	return page
}

// field is the value of a field of the n-th description of a list.
func (r *rig) field(t *testing.T, n int, name string, words ...string) string {
	t.Helper()
	reply := r.Ask(t, append([]string{"SENTINEL"}, words...)...)
	if len(reply.Elems) <= n {
		t.Fatalf("%v: %v", words, reply)
	}
	fields := reply.Elems[n].Elems
	for i := 0; i < len(fields); i += 2 {
		if fields[i].Str == name {
			return fields[i+1].Str
		}
	}
	return fmt.Sprintf("no field %q", name)
}
