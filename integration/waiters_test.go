package integration

import (
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// orderedWaiters is how many clients of blockMany block one after the other.
const orderedWaiters = 5

// blockMany blocks 9,900 clients, or as many as the limit of open files allows, on some nodes in
// turn. It checks that they cost little memory.
func blockMany(t *testing.T, c *cluster.Cluster, nodes []*cluster.Node, command func(client int) []string) []*cluster.Client {
	count := 9_900
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err == nil {
		count = int(min(uint64(count), limit.Cur-100))
	}
	before, waiters := residentBytes(t, c), make([]*cluster.Client, count)
	for i := range waiters {
		waiters[i] = nodes[i%len(nodes)].Dial(t)
		if err := waiters[i].Send(command(i)...); err != nil {
			t.Fatal(err)
		}
		if i < orderedWaiters || i == count-1 {
			awaitBlocked(t, nodes, i+1)
		}
	}
	if each := (residentBytes(t, c) - before) / count; each > 64<<10 {
		t.Errorf("a blocked client costs %d bytes on all nodes together", each)
	}
	return waiters
}

func awaitBlocked(t *testing.T, nodes []*cluster.Node, want int) {
	t.Helper()
	cluster.Poll(t, time.Minute, fmt.Sprint(want, " blocked clients"), func() error {
		total := 0
		for _, n := range nodes {
			info, _ := n.Info("clients") // a node that fails to answer counts none
			blocked, _ := strconv.Atoi(info["blocked_clients"])
			total += blocked
		}
		if total != want {
			return fmt.Errorf("%d are blocked", total)
		}
		return nil
	})
}

func residentBytes(t *testing.T, c *cluster.Cluster) (total int) {
	t.Helper()
	for _, n := range c.Nodes {
		bytes, err := cluster.ResidentBytes(n.PID())
		if err != nil {
			t.Fatal(err)
		}
		total += int(bytes)
	}
	return total
}

// With very many clients blocked on one key, a push to another key or for one client is still quick.
func TestManyBlocked(t *testing.T) {
	short.Skip(t)
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	n := c.Others(c.Leader(t))[0]
	waiters := blockMany(t, c, []*cluster.Node{n}, func(int) []string { return []string{"BLPOP", "k", "0"} })
	served := map[string]bool{}
	requirePop := func(w *cluster.Client) {
		reply, err := w.Receive()
		if err != nil || len(reply.Elems) != 2 || served[reply.Elems[1].Str] {
			t.Fatalf("client %d: %v %v", len(served), reply, err)
		}
		served[reply.Elems[1].Str] = true
	}
	clock, unrelated, single := rig.DetectStalls(t), time.Hour, time.Hour // the quickest of each
	for i, w := range waiters[:orderedWaiters] {
		began := clock.Elapsed()
		n.Do(t, "RPUSH", "other", "x")
		pushed := clock.Elapsed()
		n.Do(t, "RPUSH", "k", fmt.Sprint("single", i))
		requirePop(w)
		unrelated, single = min(unrelated, pushed-began), min(single, clock.Elapsed()-pushed)
	}
	if unrelated > time.Second || single > 2*time.Second {
		t.Errorf("a push to another key took %v, and one for a single client %v", unrelated, single)
	}
	push := []string{"RPUSH", "k"}
	for i := range waiters[orderedWaiters:] {
		push = append(push, strconv.Itoa(i))
	}
	n.Do(t, push...)
	for _, w := range waiters[orderedWaiters:] {
		requirePop(w)
	}
}

// Very many clients that wait for one lock cost no CPU time, and UNLOCK serves the first.
func TestManyLocked(t *testing.T) {
	short.Skip(t)
	const idle = 2 * time.Second
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	n := c.Nodes[0]
	n.Do(t, "LOCK", "k", "holder", "600000")
	waiters := blockMany(t, c, c.Nodes, func(i int) []string { return []string{"LOCK", "k", fmt.Sprint("o", i), "600000", "WAIT", "0"} })
	used := cpuTimes(t, c)
	time.Sleep(idle)
	for i, after := range cpuTimes(t, c) {
		used[i] = after - used[i]
	}
	if slices.Max(used) > idle/4 {
		t.Errorf("the nodes used %v of CPU time in %v", used, idle)
	}
	n.Do(t, "UNLOCK", "k", "holder")
	if reply, err := waiters[0].Receive(); err != nil || reply.Kind != resp.IntKind {
		t.Errorf("the first waiter got %v (error: %v), want a token", reply, err)
	}
}

// cpuTimes returns the CPU time that each node has used.
func cpuTimes(t *testing.T, c *cluster.Cluster) (used []time.Duration) {
	t.Helper()
	for _, n := range c.Nodes {
		d, err := cluster.CPUTime(n.PID())
		if err != nil {
			t.Fatal(err)
		}
		used = append(used, d)
	}
	return used
}
