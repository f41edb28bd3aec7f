package txn

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

type fakeBudget struct{ retained int }

func (b *fakeBudget) Retain(bytes int) bool { b.retained = bytes; return true }

func TestTakeEncodesTheTransactionAndFreesItsState(t *testing.T) {
	budget, set := &fakeBudget{}, commands.NewTable(commands.DataGroups()...).Lookup("set")
	s := &State{Budget: budget, Watchers: &Watchers{}, Client: core.NewClient(core.ClientConfig{}), ClientState: &core.ClientState{}}
	s.Watch([]string{"w", "w"}, func(string) resp.Reply { return resp.Int(7) })
	s.Multi()
	s.Add(set, []string{"SET", "a", "1"}, nil)
	s.Add(&core.Spec{Traits: trait.SelectsDB}, []string{"SELECT", "3"}, nil)
	s.Add(set, []string{"SET", "b", "2"}, nil)
	if s.ClientState.Queued != 3 || s.Watchers.Keys() != 1 {
		t.Errorf("%d commands are shown as queued, and %d keys as watched", s.ClientState.Queued, s.Watchers.Keys())
	}
	taken, _ := s.Take()
	got := strings.Join(taken.Encode(0, func(q *Command, _ bool) []string { return q.Args }), " ")
	if want := "coordd.exec 1 0 w 7 0 3 SET a 1 3 3 SET b 2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if s.Open || s.Watchers.Keys() != 0 || budget.retained != 0 {
		t.Errorf("after Take: open %v, %d watched keys, %d bytes", s.Open, s.Watchers.Keys(), budget.retained)
	}
}
