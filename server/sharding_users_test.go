package server_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands/core"
	"coordd/commands/state/decided"
	"coordd/internal/logcmd"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm"
	"coordd/server"
	"coordd/server/servertest"
	"coordd/server/standalone"
)

func hasMigrated(srv *server.Server) bool {
	_, found := srv.Node().Raft().Meta("users:version")
	return found
}

func awaitMigration(t *testing.T, srv *server.Server) {
	t.Helper()
	testwait.Until(t, "the users to move to the registry", func() bool { return hasMigrated(srv) })
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s", err, text)
	}
}

func TestUsersMigrateWhileTheyChange(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 3, servertest.WithSetting("request-timeout", "30s"))
	ctx, first := t.Context(), c.Nodes[0].Server()
	must(t, runLine(dial(t, first), "CONFIG SET maxmemory-samples 9 requirepass secret").Err())
	login := func(n *servertest.Node) *redis.Client {
		return connect(t, redis.Options{Dialer: n.Dial, Password: "secret"})
	}

	var writers sync.WaitGroup
	var created [2]int
	for i := range created {
		db := login(c.Nodes[i])
		testwait.Until(t, "the password", func() bool { return dial(t, c.Nodes[i].Server()).Ping(ctx).Err() != nil })
		writers.Go(func() {
			for last := false; !last && ctx.Err() == nil; {
				last = hasMigrated(first)
				if err := db.Do(ctx, "ACL", "SETUSER", fmt.Sprint(i, "\xff", created[i])).Err(); err == nil {
					created[i]++
				} else {
					wantRefusal(t, err, "changed by others all the time")
				}
			}
		})
	}
	awaitMigration(t, first)
	writers.Wait()

	late := core.EncodeCommand(nil, 0, []string{logcmd.ConfigSet, "maxmemory-samples", "1"})
	if replies, err := first.Node().Raft().Route(1).Propose(ctx, [][]byte{late}); err != nil || !strings.Contains(string(replies[0]), decided.SealedError) {
		t.Errorf("a late change in group 1: %q, %v", replies, err)
	}
	c.Nodes[1].Restart()
	wantRefusal(t, dial(t, c.Nodes[1].Server()).Ping(ctx).Err(), "NOAUTH")
	c.Nodes[2].Stop()
	must(t, os.Remove(filepath.Join(c.Nodes[2].Dir(), "users.json")))
	c.Nodes[2].Restart()
	joined := start(t, server.Config{Join: []string{first.PeerAddr()}})
	wantRefusal(t, dial(t, joined).Ping(ctx).Err(), "NOAUTH")
	for _, n := range c.Nodes {
		db := login(n)
		must(t, db.Exists(ctx, "key").Err())
		users, err := db.Do(ctx, "ACL", "USERS").Slice()
		if samples := db.ConfigGet(ctx, "maxmemory-samples").Val(); len(users) != 1+created[0]+created[1] || samples["maxmemory-samples"] != "9" {
			t.Errorf("%d users after creating %v (%v); settings %v", len(users), created, err, samples)
		}
	}
}

// In a backup of feature version 1, the users are still in the first group.
func TestMigrationResumesAfterTheSeal(t *testing.T) {
	t.Parallel()
	backup, err := os.Open("../cmd/coordd/testdata/feature-1.backup")
	must(t, err)
	defer backup.Close()
	cfg := server.Config{Dir: t.TempDir()}
	_, err = standalone.Restore(cfg.Dir, "wal", backup)
	must(t, err)
	srv := start(t, cfg)
	awaitMigration(t, srv)
	// An empty registry in a snapshot is what a crash between the two steps leaves.
	raft := srv.Node().Raft()
	want := raft.MetaList("users/")
	for name, value := range raft.MetaList("") {
		_, err := raft.SwapMeta(t.Context(), name, value, "")
		must(t, err)
	}
	must(t, raft.Group(raftfsm.MetaGroup).Snapshot())
	must(t, srv.Close())
	srv = start(t, cfg)
	awaitMigration(t, srv)
	if users := srv.Node().Raft().MetaList("users/"); len(want) == 0 || !maps.Equal(users, want) {
		t.Errorf("the registry has %v, want %v", users, want)
	}
}

func TestIdempotentMessagesSurviveARestartAndABackup(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	db := c.client(0)
	const add = "XADD s IDMP p a * f v"
	must(t, runLine(db, "XGROUP CREATE s g 0 MKSTREAM").Err())
	must(t, runLine(db, "XCFGSET s IDMP-DURATION 86400").Err())
	first, err := runLine(db, add).Text()
	must(t, err)
	file, err := dumpAll(t.Context(), c.Nodes[0].Addr())
	must(t, err)

	must(t, runLine(db, "SAVE").Err())
	c.Nodes[0].Stop()
	c.Nodes[0].Restart()
	expect(t, runLine(c.client(0), add), first)

	dir := filepath.Join(t.TempDir(), "restored")
	_, err = standalone.Restore(dir, savedLog, file)
	must(t, err)
	db = dial(t, start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}}))
	expect(t, runLine(db, add), first)
}
