package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

// TestARM64 compares the current code on two architectures. The arm64 programs run under qemu-user.
func TestARM64(t *testing.T) {
	cluster.ReleaseOnly(t)
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("needs linux/amd64")
	}
	qemu, source := cluster.Require(t, "qemu-aarch64", "qemu-user"), build.Current(t)
	amd64Server, amd64Replay := source.Build(t), buildReplay(t, source, wholeMachine)
	t.Setenv("GOARCH", "arm64")
	t.Setenv("CGO_ENABLED", "0")
	arm64Server, arm64Replay := emulate(t, qemu, source.Build(t)), emulate(t, qemu, buildReplay(t, source, wholeMachine))

	t.Run("Replay", func(t *testing.T) {
		logs := allLogs(t, source.Root)
		for _, commands := range numericCommands() {
			var l replayLog
			for _, args := range commands {
				l.Entries = append(l.Entries, logEntry{Advance: 1, Args: args})
			}
			logs = append(logs, l)
		}
		feature := fmt.Sprint("-feature=", features.Latest)
		compareReplays(t, logs, replay(t, logs, arm64Replay, feature), replay(t, logs, amd64Replay, feature))
	})

	// To the tests of mixed releases, amd64 is the old binary and arm64 the new one.
	b := binaries{Release: build.Release{FeatureVersion: features.Latest}, old: amd64Server, new: arm64Server}
	t.Run("FollowerAndLeader", b.testFollowerAndLeader)
	t.Run("NumbersAndSnapshots", b.testNumbers)
}

// emulate returns a program that runs an arm64 binary in its own process, so that signals reach it.
func emulate(t *testing.T, qemu, binary string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), filepath.Base(binary))
	script := fmt.Sprintf("#!/bin/sh\nexec '%s' '%s' \"$@\"\n", qemu, binary)
	if err := os.WriteFile(path, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// testFollowerAndLeader runs one node of the new binary among two of the old, under the checked workload.
func (b binaries) testFollowerAndLeader(t *testing.T) {
	c := startLoaded(t, b.old)
	c.switchTo(t, b.new, 2)
	c.lead(t, c.Nodes[0])
	c.lead(t, c.Nodes[2])
}

// testNumbers runs one node of the new binary as a follower and then as the leader. Each time, a follower whose binary
// is not the leader's applies numericCommands from the log, and later installs a snapshot with their results.
func (b binaries) testNumbers(t *testing.T) {
	c := cluster.New(t, cluster.Options{Binary: b.old, Args: []string{"--snapshot-entries", "500"}})
	oldNode, newNode := c.Nodes[0], c.Nodes[2]
	newNode.Binary = b.new
	c.StartAll(t)
	c.WaitUpgraded(t)
	for round, roles := range []struct{ leader, follower *cluster.Node }{{oldNode, newNode}, {newNode, oldNode}} {
		leader, follower := roles.leader, roles.follower
		c.MakeLeader(t, leader)
		do(t, leader, "FLUSHALL")
		applied := b.writeDataset(t, follower, fmt.Sprint("applied", round))
		client := follower.Dial(t)
		for _, commands := range numericCommands() {
			sendNumbers(t, client, commands)
		}
		applied.verify(t, leader)
		requireEqualValues(t, c)

		follower.Stop(t)
		sent := b.writeDataset(t, leader, fmt.Sprint("sent", round))
		compactLog(t, leader)
		startWith(t, follower, follower.Binary)
		sent.verify(t, follower)
		requireEqualValues(t, c)
		if c.Leader(t) != leader {
			t.Fatalf("%s is no longer the leader, so the snapshot may have come from another node", leader.Name)
		}
	}
}

// requireEqualValues compares the values of all keys on all nodes. RequireEqual covers only entries and replies,
// so a write first makes each node reply with a digest of its own values.
func requireEqualValues(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	const script = `local digest = ''
		for _, key in ipairs(redis.call('KEYS', '*')) do digest = redis.sha1hex(digest .. key .. tostring(redis.pcall('DUMP', key))) end
		redis.call('SET', KEYS[1], digest)
		return digest`
	c.Nodes[0].Do(t, "EVAL", script, "1", "digest")
	c.RequireEqual(t, 1)
}

// sendNumbers sends commands in one write and waits for their replies. Only scripts must succeed, since other
// commands refuse some of the numbers.
func sendNumbers(t *testing.T, c *cluster.Client, commands [][]string) {
	t.Helper()
	var request []byte
	for _, args := range commands {
		request = cluster.AppendCommand(request, args...)
	}
	if err := c.Write(request); err != nil {
		t.Fatal(err)
	}
	for _, args := range commands {
		if reply, err := c.Receive(); err != nil || reply.IsError() && args[0] == "EVAL" {
			t.Fatalf("%.80q: %q, %v", args, reply.Str, err)
		}
	}
}
