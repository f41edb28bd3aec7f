package integration

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// writeMegabytes sets so many MB of 100 KB values, always the same keys.
func writeMegabytes(t *testing.T, node *cluster.Node, n int) {
	t.Helper()
	c, value := node.Dial(t), strings.Repeat("v", 100_000)
	for i := range n {
		args := []string{"MSET"}
		for j := range 10 {
			args = append(args, fmt.Sprint("{", i, "}page:", j), value)
		}
		if reply, err := c.Do(args...); err != nil || reply.IsError() {
			t.Fatalf("megabyte %d: %q, error %v", i, reply.Str, err)
		}
	}
}

func directoryMegabytes(dir string) (megabytes int64) {
	var size int64
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // files come and go
		if err == nil {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size >> 20
}

func TestSnapshotsAndTheLogFollowTheSizeOfTheData(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	leader := c.Leader(t)
	away := c.Others(leader)[0]
	raft := func(node *cluster.Node) cluster.Raft {
		state, err := node.Raft(1)
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	writeMegabytes(t, leader, 160)
	away.Do(t, "DBSIZE") // it has caught up
	away.Kill(t)
	leader.Do(t, "SAVE")
	saved := raft(leader)
	writeMegabytes(t, leader, 100) // more than snapshot-bytes
	if now := raft(leader); now.Snapshot != saved.Snapshot {
		t.Errorf("100 MB of log caused a snapshot of 160 MB, at index %d", now.Snapshot)
	}
	leader.Do(t, "SAVE")
	if now := raft(leader); now.FirstLog > saved.Snapshot-10 {
		t.Errorf("the log begins at %d, but the follower left at %d", now.FirstLog, saved.Snapshot)
	}
	away.Start(t)
	away.WaitReady(t)
	leader.Do(t, "FLUSHALL")
	for _, node := range c.Nodes {
		cluster.Poll(t, time.Minute, "the directory to shrink", func() error {
			if size := directoryMegabytes(filepath.Join(node.Dir, "group-1")); size > 40 {
				return fmt.Errorf("%s has %d MB", node.Name, size)
			}
			return nil
		})
	}
}

// No group has much of the data, and the node has nothing else to do.
func TestMemoryAndDiskSpaceReturnAfterADeletion(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t, "--groups", "8")
	megabytes := func() (disk, resident int64) { // without commands, whose garbage could cause a GC
		resident, err := cluster.ResidentBytes(node.Process().PID())
		if err != nil {
			t.Fatal(err)
		}
		return directoryMegabytes(node.Dir), resident >> 20
	}
	emptyDisk, emptyResident := megabytes()
	writeMegabytes(t, node, 100)
	time.Sleep(3 * time.Second) // for the GC that follows a busy second
	node.Do(t, "MEMORY", "PURGE")
	node.Do(t, "FLUSHALL")
	cluster.Poll(t, time.Minute, "memory and disk space to return", func() error {
		if disk, resident := megabytes(); disk > emptyDisk+40 || resident > emptyResident+40 {
			return fmt.Errorf("%d MB on disk and %d in memory, against %d and %d when empty", disk, resident, emptyDisk, emptyResident)
		}
		return nil
	})
}

// A savepoint keeps the old value of each key that is written within a second: here, all of them.
func TestTransactionsCauseNoOOM(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t, "--maxmemory", "16mb")
	c, fields := node.Dial(t), []string{}
	for i := range 100 {
		fields = append(fields, fmt.Sprint(i), strings.Repeat("v", 48))
	}
	do := func(args ...string) {
		t.Helper()
		if reply, err := c.Do(args...); err != nil || reply.IsError() {
			t.Fatalf("%s: %q, error %v", args[0], reply.Str, err)
		}
	}
	const keys = 2400
	for i := range keys {
		do(append([]string{"HSET", fmt.Sprint(i)}, fields...)...)
	}
	const rewrite = "for i = ARGV[1], ARGV[1] + 99 do redis.call('HSET', i, 7, ARGV[2]) end"
	for i := 0; i < 3*keys; i += 100 {
		do("EVAL", rewrite, "0", fmt.Sprint(i%keys), fmt.Sprintf("%048d", i))
		do("CONFIG", "SET", "maxmemory", "16mb")
	}
}

func TestSnapshotsCauseNoOOM(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t, "--maxmemory", "128mb", "--snapshot-bytes", "8mb") // one snapshot after another
	for range 4 {
		writeMegabytes(t, node, 100)
	}
	value := strings.Repeat("v", 100_000)
	for i := 0; ; i++ { // the limit still holds
		reply, err := node.Try("SET", fmt.Sprint("more:", i), value)
		if strings.HasPrefix(reply.Str, "OOM") {
			return
		}
		if err != nil || i == 1000 {
			t.Fatalf("no OOM after %d more values: %q, error %v", i, reply.Str, err)
		}
	}
}
