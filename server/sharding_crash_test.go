package server_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"coordd/frontend/move"
	"coordd/internal/testing/testwait"
	"coordd/server/internal/reshard"
)

// haltingCluster lets a driver make a number of writes. It keeps the plan under another name,
// where the node's own driver does not see it.
type haltingCluster struct {
	reshard.Cluster
	writesLeft int
	halt       context.CancelFunc
}

func hiddenPlanName(name string) string {
	return strings.Replace(name, reshard.RegistryName, "hidden-plan", 1)
}

func (h *haltingCluster) mayWrite() bool {
	if h.writesLeft--; h.writesLeft < 0 {
		h.halt()
	}
	return h.writesLeft >= 0
}

func (h *haltingCluster) Meta(name string) (string, bool) {
	return h.Cluster.Meta(hiddenPlanName(name))
}

func (h *haltingCluster) SwapMeta(ctx context.Context, name, old, value string) (bool, error) {
	if !h.mayWrite() {
		return false, context.Canceled
	}
	if p, _ := reshard.Parse(value); name == reshard.RegistryName && !p.Running() {
		defer h.halt()
	}
	return h.Cluster.SwapMeta(ctx, hiddenPlanName(name), old, value)
}

func (h *haltingCluster) Log(group int) move.Log { return haltingLog{h.Cluster.Log(group), h} }

type haltingLog struct {
	move.Log
	cluster *haltingCluster
}

func (l haltingLog) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	if !l.cluster.mayWrite() {
		return nil, context.Canceled
	}
	return l.Log.Propose(ctx, cmds)
}

func copyRegistryValue(t *testing.T, c reshard.Cluster, from, to string) {
	t.Helper()
	err := c.Sync(t.Context())
	value, _ := c.Meta(from)
	if old, _ := c.Meta(to); err == nil {
		_, err = c.SwapMeta(t.Context(), to, old, value)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// The node is killed after each logged step of a move in turn, and finishes it from its files.
func TestMoveCrashPoints(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	cluster := func() reshard.Cluster { return c.Nodes[0].Server().Node().ReshardCluster() }
	counter, lock, queue := keyIn(2, 2, "counter"), keyIn(2, 2, "lock"), keyIn(2, 2, "queue")
	db := c.client(0)
	do := func(args ...any) any {
		t.Helper()
		reply, err := db.Do(t.Context(), args...).Result()
		if err != nil {
			t.Fatal(args, err)
		}
		return reply
	}
	for step, lastToken, halted := 1, int64(0), true; halted; step++ {
		token := do("LOCK", lock, "me", 600_000).(int64)
		do("LPUSH", queue, step)
		ticket := do("RESERVE", queue, "me", "PX", 600_000).([]any)[0]

		ctx, halt := context.WithCancel(t.Context())
		h, groups := &haltingCluster{cluster(), step, halt}, 1+step%2
		copyRegistryValue(t, cluster(), reshard.RegistryName, hiddenPlanName(reshard.RegistryName))
		if _, err := reshard.Start(ctx, h, groups); err != nil {
			t.Fatal(err)
		}
		reshard.Driver{Cluster: h, Log: slog.New(slog.DiscardHandler)}.Run(ctx)
		halted = h.writesLeft < 0
		c.Nodes[0].Kill()
		c.Nodes[0].Restart()
		copyRegistryValue(t, cluster(), hiddenPlanName(reshard.RegistryName), reshard.RegistryName)
		testwait.Until(t, "the reshard to end", func() bool {
			p, err := reshard.Status(t.Context(), cluster())
			return err == nil && !p.Running()
		})

		db = c.client(0)
		got := [...]any{c.groupOf(lock), token > lastToken, do("FENCE", lock, token, "INCR", counter), do("ACK", queue, ticket), do("UNLOCK", lock, "me"), do("DBSIZE")}
		if want := [...]any{groups, true, int64(step), int64(1), int64(1), int64(1)}; got != want {
			t.Fatalf("step %d: owner, token grew, FENCE, ACK, UNLOCK, DBSIZE = %v, want %v", step, got, want)
		}
		lastToken = token
	}
}
