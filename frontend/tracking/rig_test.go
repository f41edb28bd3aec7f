package tracking

import (
	"flag"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/frontend/testnode"
	"coordd/resp"
)

var update = flag.Bool("update", false, "write the replies into testdata; read the diff before you keep it")

// rig is a test node with a Tracker.
type rig struct {
	testnode.Node
	tracker *Tracker
	mostKey int
}

func newRig(t testing.TB) *rig {
	t.Helper()
	r := &rig{}
	var err error
	r.tracker, err = New(Config{Find: r.Find, MaxKeys: func() int { return r.mostKey }})
	if err != nil {
		t.Fatal(err)
	}
	client := core.Group{Name: "connection", Specs: []core.Spec{{Name: "client", Arity: -2, Since: "2.4.0", Summary: "Manages client connections."}}}
	r.Start(testnode.Config{Commands: append(r.tracker.Groups(), client)})
	r.Engine.Observe(func(e *commands.Effects) { r.tracker.Effects(0, e) })
	return r
}

// end closes a connection.
func (r *rig) end(name string, proto resp.Proto) {
	r.tracker.Leave(r.Conn(name, proto).Client)
	r.Disconnect(name, proto)
}

// write applies a command. author may be empty.
func (r *rig) write(author, line string) {
	args := strings.Fields(line)
	if author != "" {
		args = commands.By(author, args)
	}
	r.Advance(1)
	r.Apply(args)
}

// get is what a key holds.
func (r *rig) get(key string) string {
	return r.Engine.View(0, 0, 0, r.Table.Lookup("get"), []string{"GET", key}).Str
}

// received returns what a client has received since the last call.
func received(c *testnode.Conn) string {
	var all []string
	for r := range c.Replies {
		all = append(all, strings.Join(transcript.Render(r), " "))
	}
	return strings.Join(all, "; ")
}

// Reset implements transcript.Player. The Tracker keeps its clients, so the node does too.
func (r *rig) Reset() error { return nil }

func TestTranscriptsInProcess(t *testing.T) {
	transcript.PlayAll(t, newRig(t), "testdata", transcript.Rules{Update: *update})
}

func TestTranscriptsAgainstRedis(t *testing.T) {
	player, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	transcript.PlayAll(t, player, "testdata", transcript.Rules{Redis: true, WallClock: true, Update: *update})
}
