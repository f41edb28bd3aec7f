package script_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/frontend/testnode"
	"coordd/resp"
	"coordd/store"
)

// rig is a test node with two replicas, whose states are compared after each entry.
type rig struct {
	testnode.Node
	t      testing.TB
	logged []string
	limits []string // the command that sets them, if they are not the default
}

func newRig(t testing.TB) *rig { return newRigWith(t, testnode.Config{}) }

func newRigWith(t testing.TB, cfg testnode.Config) *rig {
	r := &rig{t: t}
	cfg.Commands, cfg.Replicas = append(cfg.Commands, growth), 2
	cfg.Scripts.Log = func(level int, message string) { r.logged = append(r.logged, fmt.Sprint(level, " ", message)) }
	r.Start(cfg)
	return r
}

// growth tells how much an entry of the log has made, and makes that more than it may.
var growth = core.Group{Name: "growth", Specs: []core.Spec{
	{Name: "grown", Arity: 1, Flags: core.Write, Since: "1.0.0", Summary: "Tells.", Data: func(tx *store.Tx, _ []string) resp.Reply {
		return resp.Int(int64(tx.Grown(0)))
	}},
	{Name: "swell", Arity: 1, Flags: core.Write, Since: "1.0.0", Summary: "Makes.", Data: func(tx *store.Tx, _ []string) resp.Reply {
		return resp.Int(int64(tx.Grown(1 << 31)))
	}},
}}

// Reset implements transcript.Player.
func (r *rig) Reset() error {
	r.logged = nil
	if err := r.Node.Reset(); err != nil || r.limits == nil {
		return err
	}
	_, err := r.apply(0, r.limits)
	return err
}

// Do implements transcript.Player. A command that reads is also viewed: both
// ways must agree.
func (r *rig) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	c := r.Conn(conn, proto)
	spec, refusal := r.Table.Resolve(args)
	switch {
	case spec == nil:
		return refusal, nil
	case spec.Name == "select":
		db, err := strconv.Atoi(args[1])
		c.Change(func(s *core.ClientState) { s.DB = db })
		return resp.OK, err
	case spec.Conn != nil:
		return spec.Conn(nil, args), nil
	}
	wire, err := r.apply(c.State().DB, args)
	if err != nil {
		return resp.Reply{}, err
	}
	if spec.Flags&core.Read != 0 {
		seen := r.View(c.State().DB, args).Append(nil, resp.Wire)
		if !bytes.Equal(seen, wire) {
			return resp.Reply{}, fmt.Errorf("applied, it answers %q; on a view %q", wire, seen)
		}
	}
	reply, n, err := resp.ParseDeep(resp.Transcode(nil, wire, proto))
	if err != nil || n == 0 {
		return reply, fmt.Errorf("the reply %q does not parse: %v", wire, err)
	}
	return reply, nil
}

// apply applies one entry and compares the replicas.
func (r *rig) apply(db int, args []string) ([]byte, error) {
	replies, err := r.Logs[0].Propose(r.t.Context(), [][]byte{core.EncodeCommand(nil, db, args)})
	if err != nil {
		return nil, err
	}
	return replies[0], r.Logs[0].CompareStates()
}

// do runs a command on a RESP3 connection and fails the test if there is no reply.
func (r *rig) do(args ...string) resp.Reply {
	r.t.Helper()
	reply, err := r.Do("", resp.RESP3, args)
	if err != nil {
		r.t.Fatalf("%q: %v", args, err)
	}
	return reply
}

// expect runs a script without keys and compares its reply, as transcripts show it.
func (r *rig) expect(script, want string) {
	r.t.Helper()
	if got := strings.Join(transcript.Render(r.do("EVAL", script, "0")), "\n"); got != want {
		r.t.Errorf("%s\n got %s\nwant %s", script, got, want)
	}
}
