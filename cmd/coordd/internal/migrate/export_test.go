package migrate

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/server/servertest"
)

func TestExportReturnsItemsAndReportsLosses(t *testing.T) {
	redis, cluster := startRedis(t, ""), connect(t, servertest.Start(t).Addr())
	const hold = " me PX 600000"
	cluster.run("LPUSH jobs a b c d e f g h i j k l", "RESERVE jobs"+hold+" COUNT 11", "LPUSH later x")
	ticket, _, _ := strings.Cut(cluster.run("RESERVE later"+hold), " ")
	cluster.run("NACK later "+ticket+" DELAY 600000", "LPUSH retyped x", "RESERVE retyped"+hold, "SET retyped 1",
		"FENCE lock "+cluster.run("LOCK lock me 600000")+" SADD pool m", "EXPIREMEMBER pool m 600", "ACL SETUSER alice", "SCRIPT LOAD return",
		"LEASE DO "+cluster.run("LEASE GRANT 600000")+" SET leased v", "SCHEDULE later y DELAY 600000", "POOLDRAIN web a")
	for _, step := range [][]string{
		{"REDIS0009"},
		{"REDIS0010", "XADD s 1 f v", "XGROUP CREATE s g 0"},
		{"REDIS0010", "XGROUP CREATECONSUMER s g idle"},
		{"REDIS0012", "HSET h f v", "HEXPIRE h 600 FIELDS 1 f"},
		{"REDIS0014", "XREADGROUP GROUP g c STREAMS s >", "XNACK s g FAIL IDS 1 1-0"},
	} {
		cluster.run(step[1:]...)
		file, _ := cluster.export("")
		expectText(t, string(file[:9]), step[0])
	}
	if _, summary := cluster.export("redis-7.2"); summary.Version != 11 {
		t.Errorf("active times need RDB 11: %+v", summary)
	}
	for target, version := range map[string]int{"redis-6": 9, "redis-7.0": 10} {
		file, summary := cluster.export(target)
		expectText(t, summary.Omitted, `locks: "lock"`, `scheduled items: "later"`, "fence records", `"pool"`, `"web"`, `"retyped"`, `"leased"`, `"alice"`, "SCRIPT LOAD", "field TTLs", "XNACK", "active times")
		if summary.Version != version || summary.Requeued != 12 || summary.Keys != 7 {
			t.Errorf("%s: %+v", target, summary)
		}
		redis.reload(file)
		redis.expect("RPOP jobs 99", "a b c d e f g h i j k l")
		redis.expect("RPOP later 9", "x")
		redis.expect("HGETALL h", "f v")
		redis.expect("XPENDING s g", "1 1-0 1-0 coordd-released 1")
	}
	cluster.expect("LLEN jobs", "1")
}

func TestExportRefusesEachLossUntilAccepted(t *testing.T) {
	cluster := connect(t, servertest.Start(t, servertest.Ephemeral(), servertest.WithSetting("groups", "3")).Addr())
	export := func(options ExportOptions) (size int, err error) {
		var file strings.Builder
		_, err = Export(must(cluster.Dial(t.Context())), options, &file)
		return file.Len(), err
	}
	cluster.run("ACL SETUSER alice", "SCRIPT LOAD return")
	for _, c := range []struct{ loss, target, commands string }{
		{"scheduled items", "", "SCHEDULE q a DELAY 600000"},
		{"leases", "", "LEASE DO " + cluster.run("LEASE GRANT 600000") + " SET k v"},
		{"member TTLs", "", "SADD p a;EXPIREMEMBER p a 600"},
		{"DOWN marks", "", "SADD p a;PICKMARK p a DOWN"},
		{"drains", "", "SADD p a;POOLDRAIN p a"},
		{"another type", "", "LPUSH q a;RESERVE q me PX 600000;SET q v"},
		{"field TTLs", "redis-7.2", "HSET h f v;HEXPIRE h 600 FIELDS 1 f"},
		{"locks", "", "LOCK l me 600000"},
	} {
		cluster.run("FLUSHALL", "LPUSH jobs a b", "RESERVE jobs me PX 600000")
		if c.target == "" {
			cluster.run("XADD s 1 f v", "XGROUP CREATE s g 0", "XGROUP CREATECONSUMER s g idle")
		}
		if _, err := export(ExportOptions{Target: c.target}); err != nil {
			t.Fatalf("before %s: %v", c.commands, err)
		}
		cluster.run(strings.Split(c.commands, ";")...)
		size, err := export(ExportOptions{Target: c.target})
		expectText(t, err, c.loss, "coordd backup", "--skip-unsupported")
		if size > 0 {
			t.Errorf("%s: the node sent %d bytes", c.commands, size)
		}
		if _, err := export(ExportOptions{Target: c.target, SkipUnsupported: true}); err != nil {
			t.Errorf("%s: %v", c.commands, err)
		}
	}
	out, err := exec.Command(onPath(t, "redis-cli"), "-u", "redis://"+cluster.Addr, "--rdb", filepath.Join(t.TempDir(), "out.rdb")).CombinedOutput()
	expectText(t, string(out), "coordd backup")
	if err == nil {
		t.Error("redis-cli succeeds")
	}
}

func TestRedisCLIDownloadsRDB(t *testing.T) {
	redis, cluster := startRedis(t, ""), startCoordd(t, "")
	must(cluster.conn.Call("FUNCTION", "LOAD", library(7)))
	cluster.run("SET k v")
	for flag, keys := range map[string]string{"--rdb": "k", "--functions-rdb": ""} {
		path := filepath.Join(t.TempDir(), "out.rdb")
		if out, err := exec.Command(onPath(t, "redis-cli"), "-u", "redis://"+cluster.Addr, flag, path).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		redis.reload(must(os.ReadFile(path)))
		redis.expect("KEYS *", keys)
		redis.expect("FCALL f 0", "7")
	}
}

func TestSyncRefusals(t *testing.T) {
	cluster := connect(t, servertest.Start(t).Addr())
	for _, rules := range []string{"+@all ~app:*", "+@all -@admin ~*", "+@all -sync ~*"} {
		cluster.run("ACL SETUSER u reset on >pw " + rules)
		_, err := Export(connect(t, "redis://u:pw@"+cluster.Addr).conn, ExportOptions{}, io.Discard)
		expectText(t, err, "NOPERM")
	}
	log := filepath.Join(t.TempDir(), "redis.log")
	redis := startRedis(t, "", "--logfile", log)
	redis.run("SET own data", "REPLICAOF "+strings.Replace(cluster.Addr, ":", " ", 1))
	const refusal = "aborted replication with an error: ERR Redis cannot be a replica of coordd"
	for start := time.Now(); !strings.Contains(string(must(os.ReadFile(log))), refusal); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("no refusal in:\n%s", must(os.ReadFile(log)))
		}
	}
	redis.expect("GET own", "data")
}
