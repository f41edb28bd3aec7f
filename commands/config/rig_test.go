package config

import (
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/commands/commandtest"
	"coordd/commands/transcript"
	"coordd/resp"
)

// rig is a node without a network or a log: what the log would carry is applied
// at once. It plays transcripts.
type rig struct {
	commandtest.Node
	t        testing.TB
	start    map[string]string
	settings *Settings

	refusal resp.Reply // what Decide answers instead, if it is an error
	written map[string]string
	file    error // what Rewrite answers
	resets  int

	password string
	unfit    string // what Prepare refuses with
	prepared []string
}

func newRig(t testing.TB, start map[string]string) *rig {
	t.Helper()
	r := &rig{t: t, start: start, file: ErrNoFile}
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Reset implements transcript.Player: a node that has just been started.
func (r *rig) Reset() (err error) {
	if r.settings, err = New(r.start); err != nil {
		return err
	}
	groups, err := Groups(Config{
		Table:    func() *commands.Table { return r.Table },
		Settings: r.settings,
		Decide: func(args []string) resp.Reply {
			if r.refusal.IsError() {
				return r.refusal
			}
			return r.apply(args)
		},
		Still: func(*commands.Client, []string) resp.Reply { return r.refusal },
		SetPassword: func(_ *commands.Client, _ []string, password string) resp.Reply {
			r.password = password
			return r.refusal
		},
		Prepare: func(values map[string]string) (func(), string) {
			r.prepared = append(r.prepared, fmt.Sprint("asked ", values))
			return func() { r.prepared = append(r.prepared, "done") }, r.unfit
		},
		Rewrite:    func(changed map[string]string) error { r.written = changed; return r.file },
		ResetStats: func() { r.resets++ },
	})
	if err != nil {
		return err
	}
	r.Node = commandtest.NewNode(groups...)
	r.Engine.Observe(func(e *commands.Effects) {
		for _, effect := range e.Emitted {
			r.settings.SetShared(effect.(Decided))
		}
	})
	return nil
}

// Advance implements transcript.Player: nothing here knows the time.
func (r *rig) Advance(int64) {}

func (r *rig) apply(args []string) resp.Reply { return r.Apply(1, 0, args) }

// Do implements transcript.Player.
func (r *rig) Do(_ string, proto resp.Proto, args []string) (resp.Reply, error) {
	reply := r.run(args)
	return transcript.Read(reply, proto)
}

func (r *rig) run(args []string) resp.Reply {
	return r.Run(commands.NewClient(commands.ClientConfig{}), 1, args)
}
