package machine_test

import (
	"testing"

	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/resp"
	"coordd/ring"
)

func TestTwoLocalRowsWithOneNameAreRefused(t *testing.T) {
	row := core.Spec{
		Name: "ping", Arity: 1, Since: "coordd", Summary: "Replies.",
		Conn: func(*core.Client, []string) resp.Reply { return resp.OK },
	}
	build := func(rows ...core.Spec) (refusal any) {
		defer func() { refusal = recover() }()
		machine.New(func() ring.Ring { return ring.New(1) }, machine.Config{Commands: []core.Group{{Name: "node", Specs: rows}}})
		return nil
	}
	if refusal := build(row); refusal != nil {
		t.Errorf("one row: %v", refusal)
	}
	if build(row, row) == nil {
		t.Error("two rows were accepted")
	}
}
