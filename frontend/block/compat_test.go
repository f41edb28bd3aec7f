package block

import (
	"context"
	"testing"
	"time"

	"coordd/commands"
	"coordd/frontend/testnode"
)

func TestBlockOnTheLogOfAGroup(t *testing.T) {
	var n testnode.Node
	b, renewal := New(n.CommandTable), false
	n.Start(testnode.Config{Commands: b.Groups()})
	b.Start(Node{
		ID: "n1", Start: 1, Groups: []Group{{Log: n.Logs[0], Engine: n.Engine}}, RequestTimeout: time.Minute,
		Renewal: func(ctx context.Context) context.Context {
			renewal = true
			return ctx
		},
	})
	defer b.Close()
	args := []string{"LOCK", "l", "me", "1000", "WAIT", "0"}
	reply, err := b.Block(commands.NewClient(commands.ClientConfig{}), 0, 0, n.Table.Lookup(args[0]), args, nil, nil)
	if err != nil || reply.Int == 0 || !renewal {
		t.Errorf("%v, %v; renewal: %v", reply, err, renewal)
	}
}
