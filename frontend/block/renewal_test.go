package block

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
)

func TestLockWithWaitTakesTheRenewalLane(t *testing.T) {
	var n testnode.Node
	b := New(n.CommandTable)
	n.Start(testnode.Config{})
	n.Apply([]string{"RPUSH", "list", "item"})
	log := n.Logs[0]
	b.Start(Node{ID: "n1", Start: 1, Cluster: testnode.Single(log, n.Engine), RequestTimeout: time.Minute})
	defer b.Close()
	for line, want := range map[string]bool{
		"LOCK l me 1000 WAIT 0": true, "BLPOP list 0": false, "LOCK " + strings.Repeat("l", 20_000) + " me 1000 WAIT 0": false,
	} {
		args := strings.Fields(line)
		reply, err := b.waitFor(core.NewClient(core.ClientConfig{}), n.Table.Lookup(args[0]), args, nil)
		log.Lock()
		renewal := slices.Contains(log.Options, submit.Options{Renewal: true})
		log.Options = nil
		log.Unlock()
		if err != nil || reply.IsError() || renewal != want {
			t.Errorf("%.30s: %v, %v; renewal: %v", line, reply, err, renewal)
		}
	}
}
