package server_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"weak"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

// remoteRound writes, reads, publishes and hands over a list element, all numbered i.
func remoteRound(ctx context.Context, db *redis.Client, sub *redis.PubSub, i int64) error {
	want := strconv.FormatInt(i, 10)
	popped := make(chan *redis.StringSliceCmd, 1)
	go func() { popped <- db.BLPop(ctx, 0, "list") }()
	if cmd := db.Incr(ctx, "counter"); cmd.Val() != i {
		return fmt.Errorf("%v", cmd)
	}
	if cmd := db.Get(ctx, "counter"); cmd.Val() != want {
		return fmt.Errorf("%v", cmd)
	}
	for _, cmd := range []*redis.IntCmd{db.Publish(ctx, "channel", want), db.RPush(ctx, "list", want)} {
		if cmd.Err() != nil {
			return fmt.Errorf("%v", cmd)
		}
	}
	if m, err := sub.ReceiveMessage(ctx); err != nil || m.Payload != want {
		return fmt.Errorf("received %v, %v", m, err)
	}
	if cmd := <-popped; !slices.Equal(cmd.Val(), []string{"list", want}) {
		return fmt.Errorf("%v", cmd)
	}
	return nil
}

func TestClientsOutliveReplicaMoves(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 4, [][]int{nil})
	db := c.client(0)
	sub := db.Subscribe(ctx, "channel")
	_, err := sub.Receive(ctx)
	must(t, err)
	var rounds atomic.Int64
	var stop atomic.Bool
	var client sync.WaitGroup
	client.Go(func() {
		for !stop.Load() {
			if err := remoteRound(ctx, db, sub, rounds.Add(1)); err != nil && !stop.Swap(true) {
				t.Errorf("round %d: %v", rounds.Load(), err)
			}
		}
	})
	defer client.Wait()
	defer db.Close()
	defer sub.Close()
	defer stop.Store(true)
	progress := func() {
		t.Helper()
		from := rounds.Load()
		testwait.Until(t, "the client to make progress", func() bool { return stop.Load() || rounds.Load() > from+10 })
	}
	progress()
	engine := weak.Make(c.Nodes[0].Server().Node().Shards().Group(0).Engine())
	c.place(1, 1, 2, 3)
	progress()
	leader := c.KillLeader()
	progress()
	leader.Restart()
	testwait.Until(t, "the replica's memory to be freed", func() bool { runtime.GC(); return engine.Value() == nil })
	must(t, c.client(c.leaderOf(1)).Save(ctx).Err())
	c.place(1, 0, 1)
	progress()
	c.place(1, 2)
	progress()
}

func TestGroupWithoutQuorumLeavesOthersServing(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 3, [][]int{{0, 1}, {1}}, servertest.WithSetting("http-addr", anyPort))
	lost, kept := keyIn(1, 2, "k"), keyIn(2, 2, "k")
	must(t, c.client(2).Set(ctx, lost, "v", 0).Err())
	c.Nodes[0].Kill()
	c.Nodes[2].Restart()
	for _, node := range c.running() {
		db := c.client(node)
		testwait.Until(t, "the loss to be noticed", func() bool { return !c.raft(1).Group(1).Leads() && !c.raft(node).Route(1).Ready() })
		for _, line := range []string{
			"SET K v", "GET K", "EVAL return(1) 1 K", "SPUBLISH K m", "RPUSH Kq v", "BLPOP Kq 0",
			"CONFIG SET maxmemory-samples 6", "ACL SETUSER u on", "INFO", "TIME", "SAVE", "CLUSTER SLOTS",
		} {
			if err := runLine(db, strings.ReplaceAll(line, "K", kept)).Err(); err != nil {
				t.Errorf("%s on node %d: %v", line, node, err)
			}
		}
		awaitPage(t, c.Nodes[node].Server(), "/readyz", "ok")
	}
	c.Nodes[0].Restart()
	must(t, c.client(2).Get(ctx, lost).Err())
}
