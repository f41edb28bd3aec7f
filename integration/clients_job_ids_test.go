package integration

import (
	"context"
	"strings"
	"testing"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

// These print the IDs of the first two jobs of a queue.
const (
	pythonJobIDs = `
import sys, coordd
queue, ids = coordd.connect(sys.argv[1]).queue("jobs"), []
queue.work(lambda item: ids.append(item.id) or len(ids) == 2 and queue.stop())
print(*ids)`
	nodeJobIDs = `
const queue = (await (await import("coordd")).connect(process.argv[1])).queue("jobs"), ids = [];
await queue.work((item) => ids.push(item.id) === 2 && queue.stop());
console.log(...ids);
process.exit();`
)

// The server has no IDs while an upgrade holds the feature version. A handler that skips recorded IDs must still run every job.
func TestJobsShareNoIDAtFeatureVersion8(t *testing.T) {
	slow(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t), Nodes: 1, Args: []string{"--max-feature-version", "8"}})
	node := c.Nodes[0]
	for language, work := range map[string]func(*testing.T) []string{
		"Go": func(t *testing.T) []string { return goJobIDs(t, node.Addr) },
		"Python": func(t *testing.T) []string {
			return strings.Fields(mustRun(t, cluster.Spec{Path: requirePython(t), Args: []string{"-c", pythonJobIDs, node.Addr}, Env: pythonEnv(t)}))
		},
		"Node": func(t *testing.T) []string {
			spec := cluster.Spec{Path: requireNodePackage(t), Args: []string{"--input-type=module", "-e", nodeJobIDs, node.Addr}}
			spec.Dir = unpackNodePackage(t, nodePrograms, "ioredis")
			return strings.Fields(mustRun(t, spec))
		},
	} {
		t.Run(language, func(t *testing.T) {
			node.Do(t, "LPUSH", "jobs", "same", "same")
			if ids := work(t); len(ids) != 2 || ids[0] == ids[1] {
				t.Errorf("the IDs are %q", ids)
			}
		})
	}
}

func goJobIDs(t *testing.T, addr string) (ids []string) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	db, err := client.Dial(ctx, []string{addr}, client.DialConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = client.NewQueue(db, "jobs", client.QueueConfig{}).Work(ctx, 1, func(_ context.Context, item client.Item) error {
		if ids = append(ids, item.ID); len(ids) == 2 {
			stop()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return ids
}
