package integration

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func TestNodeOutlastsADescriptorShortage(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	writer, operator := n.Dial(t), n.Dial(t)
	writer.Timeout = cluster.ReadyWithin
	_, writerErr := writer.Do("SET", "k", "small")
	if _, err := operator.Do("PING"); err != nil || writerErr != nil {
		t.Fatal(writerErr, err)
	}
	prlimit := func(set, get *unix.Rlimit) {
		if err := unix.Prlimit(n.PID(), unix.RLIMIT_NOFILE, set, get); err != nil {
			t.Fatal(err)
		}
	}
	var limit unix.Rlimit
	prlimit(nil, &limit)
	prlimit(&unix.Rlimit{Max: limit.Max}, nil)
	if reply, err := writer.Do("SET", "k", strings.Repeat("x", 5<<20)); reply.Str != "OK" { // fills the log's segment
		t.Fatalf("SET: %q, %v", reply.Str, err)
	}
	cluster.Poll(t, cluster.ReadyWithin, "the status to give the cause", func() error {
		if reply, err := operator.Do("CLUSTER", "STATUS"); !strings.Contains(reply.Str, "too many open files") {
			return fmt.Errorf("got %s, %v", reply.Str, err)
		}
		return nil
	})
	prlimit(&limit, nil)
	if reply := n.Do(t, "SET", "k", "after"); reply.Str != "OK" {
		t.Errorf("SET after the shortage: %q", reply.Str)
	}
}
