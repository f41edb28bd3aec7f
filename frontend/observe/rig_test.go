package observe

import (
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// rig is a test node that reports each command to a Recorder, with the duration takes.
type rig struct {
	*Recorder
	testnode.Node
	t     testing.TB
	takes time.Duration
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t}
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Reset implements transcript.Player.
func (r *rig) Reset() error {
	r.Recorder, r.takes = New(r.CommandTable, r.Now), time.Microsecond
	r.Start(testnode.Config{Commands: r.Groups(), Addr: func(conn string) string { return "127.0.0.1:5000" + conn }})
	return nil
}

func (r *rig) client(conn string) *core.Client { return r.Conn(conn, resp.RESP2).Client }

// pushed returns what a connection has received since the last call.
func (r *rig) pushed(conn string) string { return string(r.Conn(conn, resp.RESP2).Take()) }

// Do implements transcript.Player.
func (r *rig) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	reply := r.run(r.client(conn), args)
	return transcript.Read(reply, proto)
}

func (r *rig) run(c *core.Client, args []string) (reply resp.Reply) {
	spec, refusal := r.Table.Resolve(args)
	if spec == nil {
		r.Failed("ERR")
		return refusal
	}
	if show := r.Monitor(); show != nil {
		show(c, c.State().DB, spec, args)
	}
	reply = r.Run(c, args)
	done := commands.Tally{Spec: spec, Calls: 1}
	if reply.IsError() {
		r.Failed("ERR")
		done.Failed = 1
	}
	if r.Ran([]commands.Tally{done}, r.takes) {
		r.Slow(c, spec, args, r.takes)
	}
	return reply
}
