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

	"coordd/internal/testwait"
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

func TestMemoryLimitWithoutReplica(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 2, [][]int{{0}, {1}},
		servertest.WithSetting("maxmemory-policy", "volatile-lfu"), servertest.WithSetting("lfu-log-factor", "0"))
	db, remote, local := c.client(1), keyIn(1, 2, "k"), keyIn(2, 2, "k")
	large := strings.Repeat("0123456789", 1<<20)
	must(t, db.Set(ctx, remote, large, 0).Err())
	reads := db.Pipeline()
	whole, part := reads.Get(ctx, remote), reads.GetRange(ctx, remote, 1, 3)
	if _, err := reads.Exec(ctx); whole.Val() != large || part.Val() != "123" {
		t.Errorf("a reply of several chunks has %d bytes, and the next is %.10q: %v", len(whole.Val()), part.Val(), err)
	}
	sha := db.ScriptLoad(ctx, "return redis.call('OBJECT', 'FREQ', KEYS[1])").Val()
	if freq, err := db.EvalSha(ctx, sha, []string{remote}).Int(); freq < 5 {
		t.Errorf("OBJECT FREQ in a script: %d, %v", freq, err)
	}
	must(t, db.ConfigSet(ctx, "maxmemory", "1mb").Err())
	testwait.Until(t, "OOM for the full group", func() bool { return redis.HasErrorPrefix(db.Set(ctx, remote+"2", "v", 0).Err(), "OOM") })
	must(t, c.client(0).Set(ctx, local, "v", 0).Err())
	must(t, db.ConfigSet(ctx, "maxmemory-policy", "allkeys-lru").Err())
	testwait.Until(t, "eviction", func() bool { return db.Exists(ctx, remote).Val() == 0 && db.Set(ctx, remote+"2", "v", 0).Err() == nil })
	must(t, db.Get(ctx, local).Err())
}

func TestNewGroupHasClusterSettings(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 1, [][]int{nil}, servertest.WithSetting("replicas", "1"))
	must(t, runLine(c.client(0), "CONFIG SET script-max-steps 100000 notify-keyspace-events Ex").Err())
	c.AddNode()
	c.reshard(2)
	key := keyIn(2, 2, "k")
	db := c.client(c.nonHost(key))
	if db.Eval(ctx, "for i = 1, 200000 do end return 1", []string{key}).Err() == nil {
		t.Error("a script ran beyond script-max-steps")
	}
	sub := db.Subscribe(ctx, "__keyevent@0__:expired")
	defer sub.Close()
	_, err := sub.Receive(ctx)
	must(t, err)
	must(t, db.Do(ctx, "SET", key, "v", "PX", 1).Err())
	messages := sub.Channel()
	testwait.Until(t, "the expired event", func() bool { return len(messages) > 0 })
}
