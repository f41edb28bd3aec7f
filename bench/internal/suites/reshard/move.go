package reshard

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/system"
	"coordd/internal/testing/testrig/cluster"
	"coordd/internal/testing/testrig/goredis"
	"coordd/ring"
)

var fewKeys = cluster.Dataset{Prefix: "other", Keys: 1000}

// move adds a group to an idle cluster of three nodes, and another under load.
func (b benchmark) move() {
	sys := system.Coordd(3).Start(b.B)
	first := sys.Nodes[0]
	b.data.Write(b, first.Addr)
	waitSnapshots(sys)
	var took time.Duration
	moved := b.countMoved(first, 2, func() { took = b.reshard(first, 2) })
	b.Row("`coordd cluster reshard`, 1 to 2 groups, 3 durable replicas | %d keys in %.1f s", moved, took.Seconds())
	b.countMoved(first, 3, func() { b.moveUnderLoad(sys, "2 to 3 groups", 3, b.data, b.data) })
}

// largeSlot moves a slot that holds all of the keys.
func (b benchmark) largeSlot() {
	sys, large := system.Coordd(3).Start(b.B), cluster.Dataset{Prefix: "{0}", Keys: b.data.Keys}
	for tag, moves := 1, inLastGroup(2); !moves(large.Prefix); tag++ {
		large.Prefix = fmt.Sprintf("{%d}", tag)
	}
	large.Write(b, sys.Nodes[0].Addr)
	b.moveUnderLoad(sys, "all keys in one slot", 2, large, fewKeys)
}

// leases moves half of a group's leases, each with an attached key.
func (b benchmark) leases() {
	const batch = 1000
	sys, leases := system.Coordd(3).Start(b.B), b.Size(100_000)
	c := load.Dial(b.B, sys.Nodes[0].Addr)
	for range leases / batch {
		c.Send(slices.Repeat([][]string{{"LEASE", "GRANT", "3600000"}}, batch)...)
		attach := make([][]string, batch)
		for i := range attach {
			id := c.Receive().Str
			attach[i] = []string{"LEASE", "DO", id, "SET", "leased" + id, "v"}
		}
		c.Exchange(attach...)
	}
	fewKeys.Write(b, sys.Nodes[0].Addr)
	b.moveUnderLoad(sys, fmt.Sprint(leases, " leases"), 2, fewKeys, fewKeys)
}

// inLastGroup selects the keys that move when the ring grows by one to that many groups.
func inLastGroup(groups int) func(key string) bool {
	r := ring.New(groups)
	return func(key string) bool { return r.Owner(ring.SlotOf(key)) == groups }
}

func (b benchmark) reshard(n *system.Node, groups int) time.Duration {
	began := time.Now()
	n.Admin(b, "reshard", "--groups", strconv.Itoa(groups), "--yes")
	return time.Since(began)
}

// countMoved reports how many keys the cluster assigns to another group after grow.
func (b benchmark) countMoved(n *system.Node, groups int, grow func()) int {
	owners := func(groups int) (owner [ring.Slots]int) {
		for _, g := range n.WaitLayout(b, cluster.Layout{Nodes: 3, Replicas: 3, Groups: groups}).Groups {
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
	b.Row("keys moved by adding group %d | %d (%.3f times the ideal)", groups, moved, float64(moved*groups)/float64(b.data.Keys))
	return moved
}

// moveUnderLoad writes to the keys of data that move and to those of others that stay.
func (b benchmark) moveUnderLoad(sys *system.System, name string, groups int, data, others cluster.Dataset) {
	first, moves := sys.Nodes[0], inLastGroup(groups)
	client := goredis.Cluster(first.Addr)
	defer client.Close()
	moving, staying := b.writers(4, client, data, moves), b.writers(4, client, others, func(key string) bool { return !moves(key) })
	writeWhile := func(f func()) (slowestMoving, stayingP99 float64) {
		s := load.Closed(b.B, moving, load.While(b.B, func() { stayingP99 = load.Closed(b.B, staying, load.While(b.B, f)).P99 }))
		return s.Latencies.Percentile(100), stayingP99
	}
	waitSnapshots(sys)
	var took time.Duration
	baseline, normal := writeWhile(func() { time.Sleep(b.Turn) })
	paused, during := writeWhile(func() { took = b.reshard(first, groups) })
	b.Row("%s: time under 8 writers | %.1f s", name, took.Seconds())
	b.Row("%s: slowest SET of a moving key | %.0f ms (%.0f ms before the move)", name, paused, baseline)
	b.Row("%s: SET p99 of other keys | %.2f ms (%.1f times the normal %.2f ms)", name, during, during/normal, normal)
	data.Verify(b, first.Addr)
}
