package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands"
	"coordd/commands/config"
	"coordd/internal/testwait"
	"coordd/server"
	"coordd/server/internal/shared"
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
	t.Parallel()
	c := servertest.StartCluster(t, 3, servertest.WithSetting("max-feature-version", "1"), servertest.WithSetting("request-timeout", "30s"))
	ctx, first := t.Context(), c.Nodes[0].Server()
	must(t, runLine(dial(t, first), "CONFIG SET maxmemory-samples 9 requirepass secret").Err())
	login := func(n *servertest.Node) *redis.Client {
		return connect(t, redis.Options{Dialer: n.Dial, Password: "secret"})
	}
	wantRefusal(t, runLine(login(c.Nodes[0]), "CLUSTER RESHARD START 2").Err(), "has max-feature-version 1")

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
	for _, n := range c.Nodes {
		must(t, login(n).ConfigSet(ctx, "max-feature-version", "2").Err())
	}
	awaitMigration(t, first)
	writers.Wait()

	late := commands.EncodeCommand(nil, 0, []string{config.SetName, "maxmemory-samples", "1"})
	if replies, err := first.Node().Raft().Route(1).Propose(ctx, [][]byte{late}); err != nil || !strings.Contains(string(replies[0]), shared.SealedError) {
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

func TestMigrationResumesAfterTheSeal(t *testing.T) {
	t.Parallel()
	n := servertest.Start(t, servertest.WithSetting("max-feature-version", "1"), servertest.WithSetting("request-timeout", "30s"))
	db := dial(t, n.Server())
	must(t, runLine(db, "ACL SETUSER early on >secret +@all").Err())
	must(t, runLine(db, "CONFIG SET max-feature-version 2").Err())
	awaitMigration(t, n.Server())
	// An empty registry in a snapshot is what a crash between the two steps leaves.
	raft := n.Server().Node().Raft()
	for name, value := range raft.MetaList("") {
		_, err := raft.SwapMeta(t.Context(), name, value, "")
		must(t, err)
	}
	must(t, db.Save(t.Context()).Err())
	n.Restart()
	awaitMigration(t, n.Server())
	if users := n.Server().Node().Raft().MetaList("users/"); users[`"early"`] == "" {
		t.Errorf("the registry has %v", users)
	}
}

func TestUsersWorkWithoutTheFirstGroup(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}, {1}})
	awaitMigration(t, c.Nodes[2].Server())
	c.Nodes[0].Kill()
	c.Nodes[2].Restart()
	ctx, admin, key := t.Context(), c.client(1), keyIn(2, 2, "key")
	must(t, runLine(admin, "ACL SETUSER app on >secret ~* +@all -del").Err())
	must(t, admin.ConfigSet(ctx, "maxmemory-samples", "9").Err())
	must(t, c.client(2).Exists(ctx, key).Err())
	for node := 1; node <= 2; node++ {
		app := connect(t, redis.Options{Addr: c.Nodes[node].Addr(), Username: "app", Password: "secret"})
		must(t, app.Set(ctx, key, "v", 0).Err())
		wantRefusal(t, app.Eval(ctx, "return redis.call('DEL', KEYS[1])", []string{key}).Err(), "no permissions")
		testwait.Until(t, "the denial in ACL LOG", func() bool { return strings.Contains(fmt.Sprint(runLine(app, "ACL LOG").Val()), "context:lua") })
		other := c.client(3 - node)
		for range 5 { // a revocation precedes the next read on any node
			must(t, runLine(other, "ACL SETUSER app -get").Err())
			wantRefusal(t, app.Get(ctx, key).Err(), "NOPERM")
			must(t, runLine(other, "ACL SETUSER app +get").Err())
			testwait.Until(t, "the grant", func() bool { return app.Get(ctx, key).Err() == nil })
		}
	}
}

// wantTrimmed adds 9 entries to a new stream and checks how many approximate trimming to 4 removes.
func wantTrimmed(t *testing.T, db *redis.Client, key string, want int64) {
	t.Helper()
	for range 9 {
		must(t, runLine(db, "XADD "+key+" * f v").Err())
	}
	if got, err := db.XTrimMaxLenApprox(t.Context(), key, 4, 0).Result(); got != want || err != nil {
		t.Errorf("%s: trimmed %d entries (%v), want %d", key, got, err, want)
	}
}

func TestStreamStateAndSettingsReachNewGroups(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil}, servertest.WithSetting("stream-node-max-entries", "3"), servertest.WithSetting("stream-idmp-duration", "600"))
	db, add := c.client(0), "XADD "+keyIn(2, 2, "moved")+" IDMP p a * f v"
	first := runLine(db, add)
	must(t, first.Err())
	c.reshard(2)
	if again := runLine(db, add); again.Val() != first.Val() {
		t.Errorf("after the move: %v, before: %v", again, first)
	}
	wantTrimmed(t, db, keyIn(2, 2, "started"), 3)
	must(t, db.ConfigSet(t.Context(), "stream-node-max-entries", "2").Err())
	wantTrimmed(t, db, keyIn(2, 2, "set"), 4)

	wantRefusal(t, db.ConfigSet(t.Context(), "stream-idmp-duration", "0").Err(), "between 1 and 86400 inclusive")
	wantRefusal(t, db.ConfigSet(t.Context(), "stream-idmp-maxsize", "10001").Err(), "between 1 and 10000 inclusive")
	must(t, db.ConfigSet(t.Context(), "stream-idmp-maxsize", "5").Err())
	must(t, runLine(db, "XADD "+keyIn(2, 2, "limited")+" * f v").Err())
	info := fmt.Sprint(runLine(db, "XINFO STREAM "+keyIn(2, 2, "limited")).Val())
	if want := "idmp-duration:600 idmp-maxsize:5 "; !strings.Contains(info, want) {
		t.Errorf("no %q in %s", want, info)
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

func TestStreamSettingsWaitForFeatureVersion3(t *testing.T) {
	t.Parallel()
	db := connect(t, redis.Options{Addr: servertest.Start(t, servertest.WithSetting("max-feature-version", "2")).Addr()})
	must(t, db.ConfigSet(t.Context(), "stream-node-max-entries", "1").Err())
	wantTrimmed(t, db, "s", 0)
	wantRefusal(t, runLine(db, "XCFGSET s IDMP-MAXSIZE 5").Err(), "requires cluster feature version 3")
	must(t, db.ConfigSet(t.Context(), "max-feature-version", "0").Err())
	testwait.Until(t, "nodes of one entry", func() bool {
		must(t, runLine(db, "XADD raised MAXLEN ~ 1 * f v").Err())
		must(t, runLine(db, "XADD raised MAXLEN ~ 1 * f v").Err())
		return db.XLen(t.Context(), "raised").Val() == 1
	})
	must(t, runLine(db, "XCFGSET s IDMP-MAXSIZE 5").Err())
}

func TestNewGroupsReceiveLoggedSettings(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	db := c.client(0)
	must(t, db.ConfigSet(t.Context(), "script-max-steps", "5000").Err())
	c.reshard(2)
	wantRefusal(t, db.Eval(t.Context(), "for i = 1, 1e5 do end return 1", []string{keyIn(2, 2, "key")}).Err(), "script-max-steps")
}
