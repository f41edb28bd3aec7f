package commands_test

import (
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
)

func TestOnCommandPrecedesEachCommand(t *testing.T) {
	e := enginetest.NewEngine()
	var got []string
	e.OnCommand(func(index uint64, i int) { got = append(got, fmt.Sprint(index, ":", i)) })
	set := commands.EncodeCommand(nil, 0, []string{"SET", "k", "v"})
	e.Apply(7, 1, [][]byte{set, nil, set})
	if fmt.Sprint(got) != "[7:0 7:2]" {
		t.Errorf("got %v", got)
	}
}
