package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/cluster"
	"coordd/integration/traffic"
	"coordd/ring"
)

// move adds a group to an idle cluster of three nodes, and another under load.
func (b *benchmark) move(t cluster.T) {
	c := b.start(t, 3)
	first := c.Nodes[0]
	b.data.Write(t, first.Addr)
	waitSnapshots(t, c)
	var took time.Duration
	moved := b.countMoved(t, first, 2, func() { took = reshard(t, first, 2) })
	row("`coordd cluster reshard`, 1 to 2 groups, 3 durable replicas", "%d keys in %.1f s", moved, took.Seconds())
	b.countMoved(t, first, 3, func() { b.moveUnderLoad(t, c, "2 to 3 groups", 3, b.data, b.data) })
}

// largeSlot moves a slot that holds all of the keys.
func (b *benchmark) largeSlot(t cluster.T) {
	c := b.start(t, 3)
	large, others := traffic.Dataset{Prefix: "{0}", Keys: b.data.Keys}, traffic.Dataset{Prefix: "other", Keys: 1000}
	for tag, moves := 1, inLastGroup(2); !moves(large.Prefix); tag++ {
		large.Prefix = fmt.Sprintf("{%d}", tag)
	}
	large.Write(t, c.Nodes[0].Addr)
	b.moveUnderLoad(t, c, "all keys in one slot", 2, large, others)
}

// leases moves half of a group's leases, each with an attached key.
func (b *benchmark) leases(t cluster.T) {
	const leases, batch = 100_000, 1000
	c, ctx, data := b.start(t, 3), context.Background(), traffic.Dataset{Prefix: "other", Keys: 1000}
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr})
	defer client.Close()
	for range leases / batch {
		grants, attach := client.Pipeline(), client.Pipeline()
		for range batch {
			grants.Do(ctx, "LEASE", "GRANT", time.Hour.Milliseconds())
		}
		granted, err := grants.Exec(ctx)
		for _, reply := range granted {
			id := reply.(*redis.Cmd).Val()
			attach.Do(ctx, "LEASE", "DO", id, "SET", fmt.Sprint("leased", id), "v")
		}
		if _, attachErr := attach.Exec(ctx); err != nil || attachErr != nil {
			t.Fatalf("granting leases: %v", errors.Join(err, attachErr))
		}
	}
	data.Write(t, c.Nodes[0].Addr)
	b.moveUnderLoad(t, c, "100,000 leases", 2, data, data)
}

// inLastGroup selects the keys that move when the ring grows by one to that many groups.
func inLastGroup(groups int) func(key string) bool {
	r := ring.New(groups)
	return func(key string) bool { return r.Owner(ring.SlotOf(key)) == groups }
}

func reshard(t cluster.T, n *cluster.Node, groups int) time.Duration {
	began := time.Now()
	n.Admin(t, "reshard", "--groups", strconv.Itoa(groups), "--yes")
	return time.Since(began)
}

// countMoved reports how many keys the cluster assigns to another group after grow.
func (b *benchmark) countMoved(t cluster.T, n *cluster.Node, groups int, grow func()) int {
	owners := func(groups int) (owner [ring.Slots]int) {
		for _, g := range n.WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 3, Groups: groups}).Groups {
			for _, r := range g.Slots {
				for slot := r[0]; slot <= r[1]; slot++ {
					owner[slot] = g.ID
				}
			}
		}
		return owner
	}
	before := owners(groups - 1)
	grow()
	after := owners(groups)
	moved := len(selectKeys(b.data, func(key string) bool { return before[ring.SlotOf(key)] != after[ring.SlotOf(key)] }))
	row(fmt.Sprint("keys moved by adding group ", groups), "%d (%.3f times the ideal)", moved, float64(moved*groups)/float64(b.data.Keys))
	return moved
}

// moveUnderLoad writes to the keys of data that move and to those of others that stay.
func (b *benchmark) moveUnderLoad(t cluster.T, c *cluster.Cluster, name string, groups int, data, others traffic.Dataset) {
	first, moves := c.Nodes[0], inLastGroup(groups)
	client := traffic.Cluster(first.Addr)
	defer client.Close()
	moving := writeLoad{client, 4, data, selectKeys(data, moves)}
	staying := writeLoad{client, 4, others, selectKeys(others, func(key string) bool { return !moves(key) })}
	waitSnapshots(t, c)
	var (
		normal, during latencies
		took           time.Duration
	)
	baseline := moving.during(t, func() { normal = staying.during(t, b.waitWindow) })
	paused := moving.during(t, func() { during = staying.during(t, func() { took = reshard(t, first, groups) }) })
	row(name+": time under 8 writers", "%.1f s", took.Seconds())
	row(name+": slowest SET of a moving key", "%.0f ms (%.0f ms before the move)", paused.millis(100), baseline.millis(100))
	row(name+": SET p99 of other keys", "%.2f ms (%.1f times the normal %.2f ms)", during.millis(99), during.millis(99)/normal.millis(99), normal.millis(99))
	data.Verify(t, first.Addr)
}
