package config

import (
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// rig is a test node with the CONFIG commands.
type rig struct {
	testnode.Node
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
		Table:    r.CommandTable,
		Settings: r.settings,
		Decide: func(args []string) resp.Reply {
			if r.refusal.IsError() {
				return r.refusal
			}
			return r.Apply(args)
		},
		Still: func(*core.Client, []string) resp.Reply { return r.refusal },
		SetPassword: func(_ *core.Client, _ []string, password string) resp.Reply {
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
	r.Start(testnode.Config{Commands: groups})
	r.Engine.Observe(func(e *commands.Effects) {
		for _, effect := range e.Emitted {
			r.settings.SetShared(effect.(Decided))
		}
	})
	return nil
}
