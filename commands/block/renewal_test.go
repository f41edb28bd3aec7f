package block

import (
	"context"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/internal/testnode"
)

func TestLockWithWaitTakesTheRenewalLane(t *testing.T) {
	var n testnode.Node
	b, renewal := New(n.CommandTable), false
	n.Start(testnode.Config{Commands: b.Groups()})
	n.Apply([]string{"RPUSH", "list", "item"})
	b.Start(Node{
		ID: "n1", Start: 1, Groups: []Group{{Log: n.Logs[0], Engine: n.Logs[0].Replicas[0]}}, RequestTimeout: time.Minute,
		Renewal: func(ctx context.Context) context.Context { renewal = true; return ctx },
	})
	defer b.Close()
	for line, want := range map[string]bool{
		"LOCK l me 1000 WAIT 0": true, "BLPOP list 0": false, "LOCK " + strings.Repeat("l", 20_000) + " me 1000 WAIT 0": false,
	} {
		args := strings.Fields(line)
		renewal = false
		reply, err := b.Block(commands.NewClient(commands.ClientConfig{}), 0, 0, n.Table.Lookup(args[0]), args, nil, nil)
		if err != nil || reply.IsError() || renewal != want {
			t.Errorf("%.30s: %v, %v; renewal: %v", line, reply, err, renewal)
		}
	}
}
