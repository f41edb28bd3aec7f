package client_test

import (
	"strings"
	"testing"

	"coordd/client"
)

func TestAClientChecksItsServerOnce(t *testing.T) {
	t.Parallel()
	ctx, n := bounded(t), start(t, 1).Nodes[0]
	for _, db := range []client.Doer{connect(t, n), dial(t, client.DialConfig{}, n.Addr)} {
		for range 3 {
			if err := client.NewQueue(db, "jobs", client.QueueConfig{}).Push(ctx, "job"); err != nil {
				t.Fatal(err)
			}
		}
	}
	stats := must[map[string]string](t)(n.Info("commandstats"))
	if got := stats["cmdstat_queuefind"]; !strings.Contains(got, "rejected_calls=2,") {
		t.Errorf("two clients have asked: %s", got)
	}
}
