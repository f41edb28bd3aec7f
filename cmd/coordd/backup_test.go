package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
	"coordd/server/servertest"
)

var writeFixture = flag.Bool("write-backup-fixture", false, "write the backup fixture of the latest feature version, which must be unreleased")

func TestBackupOfAFollowerRestoresACluster(t *testing.T) {
	cluster := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "2"), servertest.WithSetting("reads", "stale"))
	leader, follower := cluster.Leader(), cluster.Nodes[0]
	if follower == leader {
		follower = cluster.Nodes[1]
	}
	fillForBackup(t, leader.Addr())
	testwait.Until(t, "the password reaches the follower", func() bool { return dialBackupClient(t, follower.Addr()).do("PING").IsError() })
	file := takeBackup(t, follower.Addr(), "-a", "secret")
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("file: %v, %v", info, err)
	}
	var report backupReport
	if err := json.Unmarshal([]byte(output(t, "check", "--json", file)), &report); err != nil || !report.OK || report.Keys != 10 || len(report.Groups) != 2 {
		t.Errorf("check: %+v, %v", report, err)
	}
	dir := restoreToNewDir(t, file)
	if got := output(t, "check", "--json", dir); !strings.Contains(got, `"startable": true`) {
		t.Error(got)
	}
	const peerSecret = "since the restored cluster has a password"
	first, _ := startOnDir(t, server.Config{Dir: dir, ClusterSecret: peerSecret})
	joined, _ := startOnDir(t, server.Config{Dir: t.TempDir(), ClusterSecret: peerSecret, Join: []string{first.PeerAddr()}})
	if err := joined.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := dialBackupClient(t, joined.Addr())
	verifyFilled(c)
	if nodes := c.text("CLUSTER NODES"); strings.Contains(nodes, report.Node) {
		t.Errorf("an old node is a member:\n%s", nodes)
	}
}

// Every later release must restore these files.
func TestBackupFixtures(t *testing.T) {
	short.Skip(t)
	for version := features.V1; version <= features.Latest; version++ {
		file, raftLog := fmt.Sprintf("testdata/feature-%d.backup", version), []string{"wal", "bolt"}[version%2]
		if *writeFixture && version == features.Latest {
			addr := servertest.Start(t, servertest.WithSetting("groups", "2")).Addr()
			fillSinceV4(dialBackupClient(t, addr))
			fillSinceV5(dialBackupClient(t, addr))
			fillSinceV6(dialBackupClient(t, addr))
			fillForBackup(t, addr)
			fillSinceV7(dialBackupClient(t, addr))
			fillSinceV8(dialBackupClient(t, addr))
			fillSinceV9(dialBackupClient(t, addr))
			output(t, "backup", "--addr", addr, "-a", "secret", file)
		}
		dir := restoreToNewDir(t, file, "--raft-log", raftLog)
		// At version 1 leases run during an outage, so the lock and the reservation are gone.
		_, c := startOnDir(t, server.Config{Dir: dir, Settings: map[string]string{"raft-log": raftLog}})
		if version == features.V1 {
			c.expect("+OK", "AUTH app apppw")
			c.expect("$1 v", "GET string")
		} else {
			verifyFilled(c)
		}
		if version >= features.V4 {
			verifyFilledSinceV4(c)
		}
		if version >= features.V5 {
			verifyFilledSinceV5(c)
		}
		if version >= features.V6 {
			verifyFilledSinceV6(c)
		}
		if version >= features.V7 {
			verifyFilledSinceV7(c)
		}
		if version >= features.V8 {
			verifyFilledSinceV8(c)
		}
		if version >= features.V9 {
			verifyFilledSinceV9(c)
		}
	}
}

func TestTokensGrowAcrossRestoreAndRecover(t *testing.T) {
	short.Skip(t)
	var last int64
	grant := func(when string, c backupClient) {
		for range 5 {
			token := c.do("LOCK", rand.Text(), "me", "3600000").Int
			if token <= last || token >= 1<<53 {
				t.Fatalf("%s: token %d follows %d", when, token, last)
			}
			last = token
		}
	}
	old, c := startOnDir(t, server.Config{Dir: t.TempDir()})
	file := takeBackup(t, old.Addr())
	grant("after the backup", c)

	dir := restoreToNewDir(t, file)
	restored, c := startOnDir(t, server.Config{Dir: dir})
	second := takeBackup(t, restored.Addr())
	grant("restored", c)
	fillForBackup(t, restored.Addr())
	restored.Kill()
	for _, file := range []string{second, file} {
		_, c = startOnDir(t, server.Config{Dir: restoreToNewDir(t, file)})
		grant("restored again", c)
	}
	for range 3 { // at least two share a second on a fast machine
		output(t, "recover", "--yes", dir)
	}
	_, c = startOnDir(t, server.Config{Dir: dir})
	c.expect("+OK", "AUTH secret")
	grant("recovered", c)
	c.expect(":0", "PUBLISH news hello")
	c.expect(":1", "UNLOCK held first")
	c.expect(":", "LOCK held third 1000")
}

func TestBackupPermissions(t *testing.T) {
	s, c := startOnDir(t, server.Config{Dir: t.TempDir(), Password: "secret"})
	c.expect("+OK", "AUTH secret")
	file := writeFile(t, "b.backup", "previous")
	requireRunError(t, "password is required", "backup", "--addr", s.Addr(), file)
	for _, rules := range []string{"~* +@all -@admin", "~app:* +@all", "%W~* +@all", "+dumpall (~* +get)"} {
		c.expect("+OK", "ACL SETUSER u reset on >pw "+rules)
		requireRunError(t, "permission denied", "backup", "--addr", s.Addr(), "--user", "u", "-a", "pw", file)
	}
	content, _ := os.ReadFile(file)
	if entries, _ := os.ReadDir(filepath.Dir(file)); string(content) != "previous" || len(entries) != 1 {
		t.Errorf("failed backups left %q and %v", content, entries)
	}
	c.expect("+OK", "ACL SETUSER u reset on >pw %R~* +dumpall")
	requireRunError(t, "not a regular file", "backup", "--addr", s.Addr(), "-a", "secret", t.TempDir())
	file = writeFile(t, "piped", output(t, "backup", "--addr", s.Addr(), "--user", "u", "-a", "pw", "-"))
	if got := output(t, "restore", "--json", "--dir", t.TempDir(), file); !strings.Contains(got, "requirepass") {
		t.Errorf("no warning about the password: %s", got)
	}
}

func TestBackupsAreLimited(t *testing.T) {
	s, c := startOnDir(t, server.Config{Dir: t.TempDir()})
	noise := make([]byte, 2<<20)
	rand.Read(noise)
	c.expect("+OK", "SET big", string(noise))
	for range 15 { // more than the socket buffers hold
		c.expect(":1", "COPY big", rand.Text())
	}
	var stalled backupClient
	for range 4 {
		stalled = dialBackupClient(t, s.Addr())
		stalled.expect("COORDDBK", "DUMPALL STREAM")
	}
	c.expect("already running", "DUMPALL STREAM")
	c.expect("+OK", "SET writes continue")
	stalled.Close()
	testwait.Until(t, "a slot is free", func() bool { return c.do("DUMPALL STREAM").Kind == resp.BulkKind })
}

func TestRefusedRestoreChangesNothing(t *testing.T) {
	const fixture = "testdata/feature-2.backup"
	whole, err := os.ReadFile(fixture)
	if err != nil {
		t.Fatal(err)
	}
	mount := t.TempDir()
	if err := os.Mkdir(filepath.Join(mount, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	for want, content := range map[string][]byte{
		"truncated": whole[:len(whole)-1], "corrupt": bytes.Repeat(whole, 2), "coordd import": []byte("REDIS0011"), "not a coordd backup": []byte("text"),
	} {
		file := writeFile(t, "bad", string(content))
		requireRunError(t, want, "check", file)
		requireRunError(t, want, "restore", "--dir", mount, file)
		requireRunError(t, want, "restore", "--dir", filepath.Join(mount, "a", "b"), file)
	}
	occupied := filepath.Dir(writeFile(t, "notes", ""))
	requireRunError(t, "not empty", "restore", "--dir", occupied, fixture)
	for _, dir := range []string{mount, occupied} {
		if entries, _ := os.ReadDir(dir); len(entries) != 1 {
			t.Errorf("left behind: %v", entries)
		}
	}
	output(t, "restore", "--dir", mount, fixture)
	requireRunError(t, "not empty", "restore", "--dir", mount, fixture)
}

func TestScheduledBackups(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	startOnDir(t, server.Config{Dir: t.TempDir(), Settings: map[string]string{"backup-dir": dir, "backup-interval": "1s"}})
	testwait.Until(t, "an intact backup appears", func() bool {
		files, _ := filepath.Glob(filepath.Join(dir, "*.backup"))
		return len(files) > 0 && run(t.Context(), []string{"check", files[0]}, io.Discard, io.Discard) == nil
	})
}
