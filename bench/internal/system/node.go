package system

import (
	"errors"
	"strconv"
	"syscall"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// Node is one server. Use Proc and the methods here for its process, since those of cluster.Node
// work only for coordd.
type Node struct {
	*cluster.Node
	Proc *cluster.Process

	start func() *cluster.Process
	b     *runner.B
}

// Addrs returns the node's address for a load.
func (n *Node) Addrs() []string { return []string{n.Addr} }

// Do sends a command that must not fail.
func (n *Node) Do(args ...string) resp.Reply { return load.Do(n.b, n.Addr, args...) }

func (n *Node) succeeds(args ...string) error {
	reply, err := n.Try(args...)
	if reply.IsError() {
		return errors.New(reply.Str)
	}
	return err
}

// Setting returns a value of CONFIG GET, such as the address that a listener on port 0 has got.
func (n *Node) Setting(name string) string { return n.Do("CONFIG", "GET", name).Elems[1].Str }

// Gauge returns a number of INFO.
func (n *Node) Gauge(section, field string) float64 {
	info, err := n.Info(section)
	n.b.Check(err)
	value, err := strconv.ParseFloat(info[field], 64)
	if err != nil {
		n.b.Fatalf("%s of INFO: %v", field, err)
	}
	return value
}

func (n *Node) saving() bool { return n.Gauge("persistence", "rdb_bgsave_in_progress") != 0 }

// AwaitSaved returns when neither a snapshot nor a rewrite of the append-only file is running.
func (n *Node) AwaitSaved() {
	for n.saving() || n.Gauge("persistence", "aof_rewrite_in_progress") != 0 {
		time.Sleep(50 * time.Millisecond)
	}
}

func (n *Node) requireRunning() {
	n.b.Check(n.b.Context().Err())
	if !n.Proc.Running() {
		n.b.Fatalf("%s has ended", n.Proc.Name) // its output is printed at the end of the part
	}
}

// Shutdown sends SIGTERM, and waits for the process to exit.
func (n *Node) Shutdown() {
	n.b.Check(n.Proc.Signal(syscall.SIGTERM))
	_, err := n.Proc.ExitCode(awaitLimit)
	n.b.Check(err)
}

// Restart kills the process if it still runs, and starts it again on the same directory.
func (n *Node) Restart() {
	n.Proc.Kill()
	n.Proc = n.start()
}

// AwaitKeys returns within a few milliseconds of the node's serving at least so many keys.
func (n *Node) AwaitKeys(keys int) {
	for deadline := time.Now().Add(awaitLimit); ; time.Sleep(2 * time.Millisecond) {
		size, err := n.Try("DBSIZE")
		if size.Kind == resp.IntKind && int(size.Int) >= keys {
			return
		}
		n.requireRunning()
		if time.Now().After(deadline) {
			n.b.Fatalf("waiting for %d keys: DBSIZE replied %d %q, error %v", keys, size.Int, size.Str, err)
		}
	}
}

// Purge frees the memory of garbage. It asks twice, since a sync.Pool survives one GC.
func (n *Node) Purge() {
	n.Do("MEMORY", "PURGE")
	n.Do("MEMORY", "PURGE")
}

// Memory is in bytes, as the server and the kernel report it.
type Memory struct{ Used, Resident float64 }

// Memory returns the present size.
func (n *Node) Memory() Memory { return Memory{n.Gauge("memory", "used_memory"), n.ResidentBytes()} }

// MemoryAtRest waits until the size no longer changes. A server may still be writing a snapshot,
// and Go returns memory little by little.
func (n *Node) MemoryAtRest() Memory {
	const interval, checks = 3 * time.Second, 10
	last := n.ResidentBytes()
	for check := 0; check < checks; check++ {
		time.Sleep(n.b.Span(interval))
		if n.saving() { // a throttled snapshot keeps old data while the size hardly changes
			check = 0
			continue
		}
		now := n.ResidentBytes()
		if now >= 0.99*last && now <= 1.01*last {
			break
		}
		last = now
	}
	return n.Memory()
}

// PerItem returns the growth since an earlier size, for each of so many items.
func (m Memory) PerItem(before Memory, items int) Memory {
	return Memory{(m.Used - before.Used) / float64(items), (m.Resident - before.Resident) / float64(items)}
}
