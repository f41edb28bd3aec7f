package commands_test

import (
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

func TestOnCommandPrecedesEachCommand(t *testing.T) {
	var got []string
	mark := row("mark", func(s *commands.Spec) {
		s.Arity, s.Flags, s.Keys = 1, commands.Write, commands.Keys{}
		s.Data = func(*store.Tx, []string) resp.Reply {
			got = append(got, "run")
			return resp.OK
		}
	})
	e := commands.NewEngine(commands.NewTable(commands.Group{Name: "test", Specs: []commands.Spec{mark}}), store.New(enginetest.Slot))
	e.OnCommand(func(index uint64, i int) { got = append(got, fmt.Sprint(index, ":", i)) })
	single := commands.EncodeCommand(nil, 0, []string{"MARK"})
	e.Apply(7, 1, [][]byte{single, nil, batchOf(commands.BatchHeader{}, "MARK", "MARK")})
	if fmt.Sprint(got) != "[7:0 run 7:2 run run]" {
		t.Errorf("got %v", got)
	}
}
