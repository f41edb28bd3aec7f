package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	variants "coordd/integration/internal/build"
	"coordd/integration/internal/rig"
	"coordd/integration/internal/stored"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// checkedWithin bounds coordd check and coordd recover of a test's folder.
const checkedWithin = refusedWithin

// onFolder runs coordd check or coordd recover.
func onFolder(t *testing.T, stdin string, args ...string) (out, diag string, code int) {
	t.Helper()
	out, diag, code, err := cluster.Run(cluster.Spec{Path: rig.Binary(t), Args: args}, stdin, checkedWithin)
	if err != nil {
		t.Fatalf("coordd %v: %v\n%s%s", args, err, out, diag)
	}
	return out, diag, code
}

func requireWhole(t *testing.T, dir string) string {
	t.Helper()
	out, diag, code := onFolder(t, "", "check", dir)
	if code != 0 || strings.Contains(out, "BAD") || !strings.HasSuffix(out, "the data directory is healthy\n") {
		t.Errorf("check of %s: exit code %d\n%s%s", dir, code, out, diag)
	}
	return out
}

// change edits a file of a data folder in place.
func change(t *testing.T, dir, pattern string, edit func(b []byte) []byte) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	path := found[len(found)-1]
	b, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, edit(bytes.Clone(b)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// flipAt changes a bit at the first place of a text, or after so many bytes.
func flipAt(text string, after int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[bytes.Index(b, []byte(text))+after] ^= 4
		return b
	}
}

// A node does not start on a folder that has lost what others count on: one
// line says what is broken, where, and what to do, and coordd check finds the same.
func TestDamagedFolders(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	writeEntries(t, n, "early:", 100)
	n.Do(t, "SAVE")
	n.Do(t, "CONFIG", "SET", "notify-keyspace-events", "K")
	n.Do(t, "ACL", "SETUSER", "eve", "on", ">x")
	writeEntries(t, n, "late:", 100)
	n.Stop(t)
	port := cluster.FreePorts(t, 1)
	for _, c := range []struct {
		what, file string
		edit       func([]byte) []byte
		says       string
	}{
		{"log", "group-1/log/*.wal", flipAt("late:50", 0), "group-1/log is damaged: entry"},
		{"vote", "stable/stable.db", flipAt("group-1/LastVoteTerm", 27), "LastVoteTerm of group 1 does not match its checksum"},
		{"identity", "node.json", flipAt(`"id": "`, 9), "node.json is damaged: it does not match its checksum"},
		{"version", "node.json", func(b []byte) []byte {
			sum := []byte(`"checksum": "`)
			return bytes.Replace(bytes.Replace(b, []byte(`"format": 2`), []byte(`"format": 9`), 1), sum, append(sum, '0'), 1)
		}, "use the coordd version that wrote it, or a newer one"},
		{"settings", "settings.json", func(b []byte) []byte { return b[:len(b)/2] }, "settings.json is corrupt"},
		{"users", "users.json", func(b []byte) []byte { return b[:len(b)/2] }, "users.json is corrupt"},
	} {
		t.Run(c.what, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "d")
			if err := copySparse(dir, n.Dir); err != nil {
				t.Fatal(err)
			}
			requireWhole(t, dir)
			change(t, dir, c.file, c.edit)
			_, diag, code := onFolder(t, "", "serve", "--addr", fmt.Sprintf("127.0.0.1:%d", port), "--dir", dir)
			requireRefusal(t, diag, code, 1, c.says)
			out, diag, code := onFolder(t, "", "check", dir)
			if code != 1 || !strings.Contains(out, "BAD  ") {
				t.Errorf("check: exit code %d\n%s%s", code, out, diag)
			}
		})
	}
	t.Run("in use", func(t *testing.T) {
		n.Start(t)
		n.WaitReady(t)
		for _, word := range []string{"check", "recover"} {
			_, diag, code := onFolder(t, "recover\n", word, n.Dir)
			requireRefusal(t, diag, code, 1, "is in use by another coordd")
		}
		requireEntries(t, n, "late:", 100)
	})
}

// What the refusal says to do: a node with a broken log is forgotten and comes
// back on an empty folder, with everything, while the others go on.
func TestReplaceADamagedNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	leader := c.Leader(t)
	victim := c.Others(leader)[0]
	writeEntries(t, leader, "k:", 200)
	c.RequireEqual(t, 1)
	victim.Stop(t)
	change(t, victim.Dir, "group-1/log/*.wal", flipAt("k:100", 0))
	_, diag, code := onFolder(t, "", append([]string{"serve", "--addr", victim.Addr, "--peer-addr", victim.PeerAddr, "--dir", victim.Dir}, victim.Args...)...)
	requireRefusal(t, diag, code, 1, "CLUSTER FORGET")
	out, _, _ := onFolder(t, "", "check", victim.Dir)
	id := strings.Fields(out[strings.Index(out, "node.json: node "):])[2]
	leader.Do(t, "CLUSTER", "FORGET", strings.TrimSuffix(id, ","))
	if err := os.Rename(victim.Dir, victim.Dir+".aside"); err != nil {
		t.Fatal(err)
	}
	victim.Start(t)
	victim.WaitReady(t)
	requireEntries(t, victim, "k:", 200)
	reborn := victim.Do(t, "CLUSTER", "MYID").Str
	cluster.Poll(t, cluster.EqualWithin, "three voters, of which it is one", func() error {
		r, err := c.Leader(t).Raft(1)
		if err == nil && (len(r.Voters) != 3 || !slices.Contains(r.Voters, reborn)) {
			err = fmt.Errorf("voters %v, others %v", r.Voters, r.Nonvoters)
		}
		return err
	})
	c.RequireEqual(t, 1)
	c.Others(victim)[0].Kill(t) // its vote counts: with one other it is a majority
	writeEntries(t, victim, "last:", 20)
}

// The majority is lost for good: one folder becomes a cluster of its own, takes
// new nodes in, and shuts the old ones out.
func TestRecover(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "2"}})
	leader := c.Leader(t)
	writeEntries(t, leader, "k:", 300)
	leader.Do(t, "SAVE")
	writeEntries(t, leader, "l:", 100)
	c.RequireEqual(t, 1)
	c.RequireEqual(t, 2)
	c.KillAll(t)
	left, old := c.Nodes[0], c.Nodes[1]
	requireWhole(t, left.Dir)

	if _, diag, code := onFolder(t, "no\n", "recover", left.Dir); code != 1 || !strings.Contains(diag, "nothing was changed") {
		t.Errorf("recover that was not confirmed: exit code %d, %s", code, diag)
	}
	out, diag, code := onFolder(t, "recover\n", "recover", left.Dir)
	if code != 0 || !strings.Contains(out, "recovered; the old files are in") {
		t.Fatalf("recover: exit code %d\n%s%s", code, out, diag)
	}
	requireWhole(t, left.Dir)
	left.Args = nil // --join names nodes that are gone
	left.Start(t)
	left.WaitReady(t)
	requireEntries(t, left, "k:", 300)
	requireEntries(t, left, "l:", 100)
	writeEntries(t, left, "new:", 10)

	_, diag, code = onFolder(t, "", "serve", "--addr", old.Addr, "--peer-addr", old.PeerAddr, "--dir", old.Dir, "--join", left.PeerAddr)
	requireRefusal(t, diag, code, 1, "belongs to cluster")
	fresh := c.Add(t)
	fresh.Args = []string{"--join", left.PeerAddr}
	fresh.Start(t)
	fresh.WaitReady(t)
	requireEntries(t, fresh, "k:", 300)
	requireEntries(t, fresh, "new:", 10)
}

// At feature version 1, changes behind the damage are lost with the keys: users and
// settings are what the recovered state says, from the start, and can be changed.
func TestRecoveredDecisions(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	stored.Unpack(t, "testdata/decisions-0.1.0.tar.zst", n.Dir, func() (dir string, notes struct{}) {
		old := cluster.Start(t, cluster.Options{Binary: variants.Releases()[0].Source(t).Build(t), Nodes: 1}).Nodes[0]
		old.Do(t, "ACL", "SETUSER", "early", "on", ">x")
		old.Do(t, "CONFIG", "SET", "notify-keyspace-events", "gK")
		writeEntries(t, old, "k:", 10)
		old.Do(t, "ACL", "SETUSER", "late", "on", ">x")
		old.Do(t, "CONFIG", "SET", "notify-keyspace-events", "hK")
		old.Stop(t)
		return old.Dir, notes
	})
	change(t, n.Dir, "group-1/log/*.wal", flipAt("k:5", 0))
	out, diag, code := onFolder(t, "", "recover", "--yes", n.Dir)
	if code != 0 || !strings.Contains(out, "does not match its checksum") {
		t.Fatalf("recover: exit code %d\n%s%s", code, out, diag)
	}
	for file, lost := range map[string]string{"users.json": "late", "settings.json": "hK"} {
		old, err := filepath.Glob(filepath.Join(n.Dir, "before-recovery-*", file))
		if err != nil || len(old) != 1 {
			t.Fatalf("%s: kept %v, %v", file, old, err)
		}
		for path, want := range map[string]bool{old[0]: true, filepath.Join(n.Dir, file): false} {
			if content, err := os.ReadFile(path); err != nil || bytes.Contains(content, []byte(lost)) != want {
				t.Errorf("%s holds %s, %v", path, content, err)
			}
		}
	}
	n.Start(t)
	n.WaitReady(t)
	n.Do(t, "ACL", "SETUSER", "new", "on", ">x")
	if got := n.Do(t, "ACL", "USERS"); len(got.Elems) != 3 || got.Elems[1].Str != "early" || got.Elems[2].Str != "new" {
		t.Errorf("the users are %v", got.Elems)
	}
	if got := n.Do(t, "CONFIG", "GET", "notify-keyspace-events"); got.Elems[1].Str != "gK" {
		t.Errorf("the events are %q", got.Elems[1].Str)
	}
	n.Do(t, "CONFIG", "SET", "notify-keyspace-events", "lK")
	if got := n.Do(t, "CONFIG", "GET", "notify-keyspace-events"); got.Elems[1].Str != "lK" {
		t.Errorf("after a change the events are %q", got.Elems[1].Str)
	}
}
