package cluster

import (
	"errors"
	"fmt"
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

// testNow is where the clock of every rig stands.
var testNow = time.UnixMilli(1_720_000_060_000)

func cutOff(groups int) ring.Topology { return commandtest.CutOff(groups, idC, 10*time.Second) }

// rig is a node without a network or a log. It plays transcripts: what the log
// would carry is applied at once.
type rig struct {
	commandtest.Node
	topology ring.Topology
	clients  map[string]*commands.Client // by name and protocol of the connection
	noLeader bool
	forget   func(id string) error
}

var _ transcript.Player = (*rig)(nil)

func newRig(t testing.TB, topology ring.Topology) *rig {
	t.Helper()
	r := &rig{topology: topology, forget: func(string) error { return ErrUnknownNode }}
	groups, err := Groups(Config{
		Topology: func() ring.Topology { return r.topology },
		Offset:   func() uint64 { return 42 },
		ScanSlot: func(db int, slot uint16, limit int, f func(key string)) error {
			if r.noLeader {
				return errors.New("no leader")
			}
			r.Engine.ScanSlot(db, slot, limit, f)
			return nil
		},
		Forget:  func(id string) error { return r.forget(id) },
		Started: testNow.Add(-time.Minute),
		Now:     func() time.Time { return testNow },
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Node = commandtest.NewNode(groups...)
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Reset implements transcript.Player.
func (r *rig) Reset() error {
	r.Clear()
	r.clients = map[string]*commands.Client{}
	return nil
}

// Advance implements transcript.Player; no page here tells the time.
func (r *rig) Advance(int64) {}

// Do implements transcript.Player. The reply is the one that the client reads.
func (r *rig) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	name := fmt.Sprint(conn, proto)
	if r.clients[name] == nil {
		r.clients[name] = commands.NewClient(commands.ClientConfig{})
		r.clients[name].Change(func(s *commands.ClientState) { s.Proto = proto })
	}
	return transcript.Read(r.run(r.clients[name], args), proto)
}

func (r *rig) run(c *commands.Client, args []string) resp.Reply {
	return r.Run(c, testNow.UnixMilli(), args)
}

// ask is CLUSTER with some words, on a RESP3 connection.
func (r *rig) ask(t *testing.T, words ...string) resp.Reply {
	t.Helper()
	reply, err := r.Do("", resp.RESP3, append([]string{"CLUSTER"}, words...))
	if err != nil {
		t.Fatal(err)
	}
	return reply
}
