package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/commandtest"
	"coordd/commands/transcript"
	"coordd/resp"
	"coordd/ring"
)

const idA, idB, idC = commandtest.NodeA, commandtest.NodeB, commandtest.NodeC

var alone, three = commandtest.OneNode, commandtest.ThreeNodes

func cutOff(lastMaster string, since time.Duration) ring.Topology {
	return commandtest.CutOff(1, lastMaster, since)
}

// rig is a node without a network or data. It plays transcripts.
type rig struct {
	topology ring.Topology
	table    *commands.Table
	failover func() error
}

var _ transcript.Player = (*rig)(nil)

func newRig(t testing.TB, topology ring.Topology) *rig {
	t.Helper()
	r := &rig{topology: topology, failover: func() error { return nil }}
	groups, err := Groups(Config{
		MasterName:      "mymaster",
		Topology:        func() ring.Topology { return r.topology },
		Offset:          func() uint64 { return 42 },
		Info:            func(*commands.Client) string { return "# Server\r\n" },
		Failover:        func() error { return r.failover() },
		FailoverTimeout: 10 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	r.table = commands.NewTable(groups...)
	return r
}

// Reset implements transcript.Player; there is no state.
func (r *rig) Reset() error { return nil }

// Advance implements transcript.Player; no page here tells the time.
func (r *rig) Advance(int64) {}

// Do implements transcript.Player. The reply is the one that the client reads.
func (r *rig) Do(_ string, proto resp.Proto, args []string) (resp.Reply, error) {
	spec, reply := r.table.Resolve(args)
	if spec != nil {
		reply = spec.Conn(commands.NewClient(commands.ClientConfig{}), args)
	}
	return transcript.Read(reply, proto)
}

// ask is SENTINEL with some words, on a RESP3 connection, as redis-cli would
// show the reply, with the ids of nodes shortened to their first letter.
func (r *rig) ask(t *testing.T, words ...string) string {
	t.Helper()
	reply, err := r.Do("", resp.RESP3, append([]string{"SENTINEL"}, words...))
	if err != nil {
		t.Fatal(err)
	}
	page := strings.Join(transcript.Render(reply), "\n")
	for _, id := range []string{idA, idB, idC} {
		page = strings.ReplaceAll(page, id, id[:1])
	}
	return page
}

// field is the value of a field of the n-th description of a list.
func (r *rig) field(t *testing.T, n int, name string, words ...string) string {
	t.Helper()
	reply, err := r.Do("", resp.RESP3, append([]string{"SENTINEL"}, words...))
	if err != nil || len(reply.Elems) <= n {
		t.Fatalf("%v: %v, %v", words, reply, err)
	}
	fields := reply.Elems[n].Elems
	for i := 0; i < len(fields); i += 2 {
		if fields[i].Str == name {
			return fields[i+1].Str
		}
	}
	return fmt.Sprintf("no field %q", name)
}
