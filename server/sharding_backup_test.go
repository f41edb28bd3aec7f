package server_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/crossgroup"
	"coordd/frontend/move"
	"coordd/internal/rdb"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
	"coordd/server"
	"coordd/server/internal/shards"
	"coordd/server/servertest"
	"coordd/server/standalone"
	"coordd/store"
)

const (
	savedKeys = 300
	savedLog  = "bolt" // its files are quick to copy
)

// startSaved is startPlaced, and waits until the former replicas are deleted.
func startSaved(t *testing.T, nodes int, hosts [][]int) *placedCluster {
	c := startPlaced(t, nodes, hosts, servertest.WithSetting("raft-log", savedLog))
	for node, n := range c.Nodes {
		for i, on := range hosts {
			testwait.Until(t, "a replica to be deleted", func() bool {
				_, err := os.Stat(filepath.Join(n.Dir(), fmt.Sprint("group-", i+1)))
				return err != nil || slices.Contains(on, node)
			})
		}
	}
	return c
}

func savedKey(i int) string { return fmt.Sprint("saved", i) }

// writeSaved stores what checkSaved expects. The keys fill several chunks of a remote view.
func writeSaved(t *testing.T, db *redis.Client, value string) {
	t.Helper()
	ctx, pipe := t.Context(), db.Pipeline()
	for i := range savedKeys {
		pipe.Set(ctx, savedKey(i), value+strings.Repeat(" ", 2000), time.Hour)
	}
	pipe.FunctionLoadReplace(ctx, "#!lua name=saved\nredis.register_function('length', function(k) return redis.call('STRLEN', k[1]) end)")
	pipe.Do(ctx, "ACL", "SETUSER", "saved", "on", ">secret", "~*", "+@all")
	pipe.ConfigSet(ctx, "maxmemory-samples", "9")
	_, err := pipe.Exec(ctx)
	must(t, err)
}

// checkSaved starts a node on a restored or recovered directory. want returns "" for a lost key.
func checkSaved(t *testing.T, dir string, owners ring.Ring, want func(slot uint16) string) (*server.Server, *redis.Client) {
	t.Helper()
	srv := start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}})
	ctx, db := t.Context(), connect(t, redis.Options{Dialer: srv.Dial, Username: "saved", Password: "secret"})
	var keys int64
	for i := range savedKeys {
		key := savedKey(i)
		got, err := db.Get(ctx, key).Result()
		if value := want(ring.SlotOf(key)); strings.TrimSpace(got) != value || err != nil && err != redis.Nil {
			t.Fatalf("%s is %.10q (%v), want %q", key, got, err, value)
		}
		if got != "" {
			keys++
		}
		if i < 10 {
			must(t, db.FCall(ctx, "length", []string{key}).Err())
		}
	}
	if size, samples := db.DBSize(ctx).Val(), db.ConfigGet(ctx, "maxmemory-samples").Val(); size != keys || samples["maxmemory-samples"] != "9" {
		t.Errorf("%d keys, want %d; settings %v", size, keys, samples)
	}
	cluster, placement := srv.Node().Shards(), srv.Node().Raft().Placement()
	if !slices.Equal(cluster.Map().Ring.Ranges(), owners.Ranges()) || len(placement.Replicas) > 0 || placement.Groups != owners.Groups() {
		t.Errorf("wrong slot map, or a placement: %+v", placement)
	}
	for i := range owners.Groups() {
		if state, err := move.StateOf(ctx, cluster.Group(i)); err != nil || state.In.Phase+state.Out.Phase != "" {
			t.Errorf("group %d remembers a move: %q, %q, %v", i+1, state.In.Phase, state.Out.Phase, err)
		}
	}
	return srv, db
}

func everySlot(value string) func(uint16) string { return func(uint16) string { return value } }

func dumpAll(ctx context.Context, addr string) (*bytes.Buffer, error) {
	c, err := resp.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var file bytes.Buffer
	reply, err := c.Do("DUMPALL", "STREAM")
	for ; err == nil && reply.Kind != resp.OK.Kind; reply, err = c.Receive() {
		if reply.IsError() {
			return nil, errors.New(reply.Str)
		}
		file.WriteString(reply.Str)
	}
	return &file, err
}

func restoreSaved(t *testing.T, file io.Reader) (dir string) {
	t.Helper()
	dir = t.TempDir()
	restored, err := standalone.Restore(dir, savedLog, file)
	if must(t, err); restored.Backup.Keys != savedKeys {
		t.Errorf("the backup lists %d keys", restored.Backup.Keys)
	}
	return dir
}

func checkSavedRDB(t *testing.T, srv *server.Server) {
	t.Helper()
	conn, err := srv.Dial(t.Context(), "", "")
	must(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "SYNC\r\n")
	in := bufio.NewReader(conn)
	line, size := "\n", int64(0)
	for err == nil && line == "\n" {
		line, err = in.ReadString('\n')
	}
	if _, bad := fmt.Sscanf(line, "$%d", &size); bad != nil {
		t.Fatalf("SYNC: %q, %v", line, err)
	}
	file, err := rdb.NewFileReader(in) // reads until the node closes the connection
	must(t, err)
	keys, records := map[string]bool{}, map[rdb.RecordType]int{}
	for record, err := file.Next(); err != io.EOF; record, err = file.Next() {
		must(t, err)
		if records[record.Type]++; record.Type == rdb.KeyRecord {
			keys[strings.Clone(record.Key)] = true
		}
	}
	if len(keys) != savedKeys || !maps.Equal(records, map[rdb.RecordType]int{rdb.KeyRecord: savedKeys, rdb.FunctionRecord: 1, rdb.AuxRecord: 1}) {
		t.Errorf("the RDB file has %d distinct keys, and records %v", len(keys), records)
	}
}

var errStepRefused = errors.New("step refused")

// stepRefuser refuses a step of a move.
type stepRefuser struct {
	move.Log
	step string
}

func (l stepRefuser) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	if _, args, _ := core.DecodeCommand(cmds[len(cmds)-1]); args[1] == l.step {
		return nil, errStepRefused
	}
	return l.Log.Propose(ctx, cmds)
}

// unevenMove returns some slots of group 1 of 2, and the irregular map with them in group 2.
func unevenMove() (moved ring.SlotSet, after ring.Ring) {
	before := ring.New(2)
	for slot := uint16(0); moved.Len() < ring.Slots/4; slot++ {
		if before.Owner(slot) == 1 {
			moved.Add(slot)
		}
	}
	return moved, before.Assign(moved, 2)
}

// moveUntil has node 0 drive unevenMove up to, but without, a step.
func (c *placedCluster) moveUntil(step string) {
	c.t.Helper()
	ctx, cluster := c.t.Context(), c.Nodes[0].Server().Node().Shards()
	moved, after := unevenMove()
	m := move.Move{ID: 1, Slots: moved, To: 1, Source: stepRefuser{cluster.Group(0), step}, Dest: stepRefuser{cluster.Group(1), step}}
	must(c.t, errors.Join(move.Init(ctx, m.Source, ring.New(2).SlotsOf(1)), move.Init(ctx, m.Dest, ring.New(2).SlotsOf(2))))
	_, err := m.Source.ReadIndex(ctx)
	must(c.t, err)
	if err = m.Transfer(ctx); err == nil {
		_, err = c.raft(0).SwapMeta(ctx, shards.MapName, "", shards.EncodeMap(1, after))
		must(c.t, err)
		err = m.Purge(ctx)
	}
	if !errors.Is(err, errStepRefused) {
		must(c.t, err)
	}
}

func TestBackupOfPlacedClusterDuringMove(t *testing.T) {
	t.Parallel()
	c := startSaved(t, 2, [][]int{{0}, {1}})
	writeSaved(t, c.client(0), "v")
	c.moveUntil("release")
	file, err := dumpAll(t.Context(), c.Nodes[0].Addr())
	must(t, err)
	checkSaved(t, restoreSaved(t, file), ring.New(2), everySlot("v"))
	checkSavedRDB(t, c.Nodes[0].Server())

	c.moveUntil("activate") // no group serves the slots, so the backup has to wait
	done := make(chan struct{})
	go func() {
		defer close(done)
		file, err = dumpAll(t.Context(), c.Nodes[1].Addr())
	}()
	c.moveUntil("purge")
	<-done
	must(t, err)
	checkSavedRDB(t, c.Nodes[1].Server())
	_, after := unevenMove()
	srv, db := checkSaved(t, restoreSaved(t, file), after, everySlot("v"))

	// The restored cluster can reshard, and its idle group is then left out.
	must(t, db.Do(t.Context(), "CLUSTER", "RESHARD", "START", 1).Err())
	testwait.Until(t, "one group", func() bool { return srv.Node().Shards().Map().Ring.Groups() == 1 })
	file, err = dumpAll(t.Context(), srv.Addr())
	must(t, err)
	checkSaved(t, restoreSaved(t, file), ring.New(1), everySlot("v"))
}

func copyOfDir(t *testing.T, from string) string {
	t.Helper()
	to := t.TempDir()
	must(t, os.CopyFS(to, os.DirFS(from)))
	return to
}

// copyDirs stops the cluster for a copy of each node's directory.
func (c *placedCluster) copyDirs() (dirs []string) {
	for _, n := range c.Nodes {
		n.Kill()
		dirs = append(dirs, copyOfDir(c.t, n.Dir()))
	}
	for _, n := range c.Nodes {
		n.Restart()
	}
	return dirs
}

func recoverFrom(dir string, allowMissing bool, with ...string) error {
	_, err := standalone.Recover(dir, standalone.RecoverOptions{With: with, AllowMissing: allowMissing}, func([]raftfsm.Finding) error { return nil })
	return err
}

func TestRecoverGroupThatLostItsMajority(t *testing.T) {
	t.Parallel()
	c := startSaved(t, 3, [][]int{{0}, {1, 2}})
	c.place(3, 0) // idle
	writeSaved(t, c.client(0), "v")
	for _, n := range c.Nodes {
		n.Kill()
	}
	dir := c.Nodes[0].Dir()
	if err := recoverFrom(dir, false); err == nil || !strings.Contains(err.Error(), "group 2: its replicas were on other nodes") {
		t.Fatalf("from one directory: %v", err)
	}
	foreign := t.TempDir()
	must(t, start(t, server.Config{Dir: foreign}).Kill())
	if err := recoverFrom(dir, false, foreign); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Fatalf("with another cluster's directory: %v", err)
	}
	must(t, recoverFrom(dir, false, dir, c.Nodes[1].Dir()))
	if _, err := os.Stat(filepath.Join(dir, "group-3")); err == nil {
		t.Error("the idle group was kept")
	}
	checkSaved(t, dir, ring.New(2), everySlot("v"))
}

func TestRecoverEndsOpenTransactions(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}})
	anyHeld := func(srv *server.Server) (held bool) {
		srv.Node().Shards().Group(0).Engine().Inspect(0, func(tx *store.Tx) { held = tx.Holds().Any() })
		return held
	}
	barrier, err := crossgroup.New(crossgroup.Config{
		Cluster: c.Nodes[1].Server().Node().Shards(), Budget: func() int { return core.MaxBudget }, MaxStep: 1 << 20, RequestTimeout: time.Minute,
	}).Await(t.Context(), time.Now(), 1<<1, commands.AllKeys)
	must(t, err)
	first := keyIn(1, 2, "k")
	go c.client(0).MSet(t.Context(), first, "v", keyIn(2, 2, "k"), "v")
	testwait.Until(t, "a key to be held", func() bool { return anyHeld(c.Nodes[0].Server()) })
	for _, n := range c.Nodes {
		n.Kill()
	}
	barrier.Leave()

	must(t, recoverFrom(c.Nodes[0].Dir(), false, c.Nodes[1].Dir()))
	srv := start(t, server.Config{Dir: c.Nodes[0].Dir()})
	if anyHeld(srv) {
		t.Error("the key is still held")
	}
	if got, err := connect(t, redis.Options{Dialer: srv.Dial}).Get(t.Context(), first).Result(); err != redis.Nil {
		t.Errorf("half of the MSET was applied: %q, %v", got, err)
	}
}

// Surviving replicas may lag, so the two groups of a move can be at any two of its steps.
func TestRecoverDuringMove(t *testing.T) {
	t.Parallel()
	c := startSaved(t, 2, [][]int{{0}, {1}})
	writeSaved(t, c.client(0), "old")
	c.moveUntil("release")
	copying := c.copyDirs()
	c.moveUntil("activate")
	released := c.copyDirs()
	c.moveUntil("")
	writeSaved(t, c.client(0), "new")
	finished := c.copyDirs()
	_, after := unevenMove()
	for name, test := range map[string]struct {
		dirs       []string
		owners     ring.Ring
		values     []string // by group
		incomplete bool
	}{
		"released":       {released, ring.New(2), []string{"old", "old"}, false},
		"source lags":    {[]string{copying[0], finished[1]}, after, []string{"old", "new"}, false},
		"newest replica": {slices.Concat(copying, finished, released), after, []string{"new", "new"}, false},
		"group lost":     {finished[1:], after, []string{"", "new"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyOfDir(t, test.dirs[0])
			must(t, recoverFrom(dir, test.incomplete, test.dirs[1:]...))
			checkSaved(t, dir, test.owners, func(slot uint16) string { return test.values[test.owners.Owner(slot)-1] })
		})
	}
	if err := recoverFrom(finished[0], false, copying[1]); err == nil || !strings.Contains(err.Error(), "group 2: no replica here holds") {
		t.Errorf("the source has purged what the destination lacks: %v", err)
	}
}

func TestRecoverKeepsUsersWithoutTheRegistry(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := servertest.Start(t, servertest.WithSetting("request-timeout", "30s"), servertest.WithSetting("raft-log", savedLog))
	awaitMigration(t, n.Server())
	writeSaved(t, dial(t, n.Server()), "v")
	n.Stop()
	must(t, os.RemoveAll(filepath.Join(n.Dir(), "group-0")))
	must(t, recoverFrom(n.Dir(), false))
	checkSaved(t, n.Dir(), ring.New(1), everySlot("v"))
}
