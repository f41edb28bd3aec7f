package follow

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"coordd/internal/testing/redistest"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

const (
	commonWrites = `INCR count; APPEND text x; SET s# v EX 900; SET short# v PX 30; INCRBYFLOAT float 0.1; GETEX s# EX 800;
		MSET a # b # c #; MSETNX n# 1 m# 2; UNLINK n# c none; RENAME m# renamed; COPY a copy DB 3 REPLACE; SET mv# 1; MOVE mv# 2;
		RPUSH list # 1 2; LMOVE list other LEFT RIGHT; BLPOP list 0; SORT list BY s* ALPHA STORE sorted; SETBIT bits # 1; BITOP OR or bits text;
		SADD set # x y; SPOP set; SUNIONSTORE union set none; ZINCRBY z 0.3 m#; ZRANGESTORE top z 0 3; HINCRBYFLOAT h f 0.7; EXPIRE h 900;
		PFADD hll #; PFCOUNT hll; GEOADD geo 1.# 2 p#; GEOSEARCHSTORE near geo FROMLONLAT 1 2 BYRADIUS 90 km STOREDIST;
		XADD x MAXLEN ~ 50 * f #; XREADGROUP GROUP g c STREAMS x >; XAUTOCLAIM x g d 0 0 COUNT 1; PUBLISH channel m;
		EVAL redis.call('incr','lua')·redis.call('set','time',redis.call('time')[2]) 0;
		MULTI; INCR t; SELECT 5; INCR t; EXEC; SELECT 0`
	fieldWrites = `; HSETEX hf EX 900 FIELDS 2 a# 1 b# 2; HPEXPIRE hf 30 FIELDS 1 a#; HGETEX hf EX 700 FIELDS 1 b#;
		HINCRBYFLOAT hf b# 0.5; HPERSIST hf FIELDS 1 b1; SET a new IFEQ #`
	redis8Writes = `; MSETEX 2 e# 1 f# 2 EX 900; DELEX b IFEQ #; INCREX limit EX 900; HGETDEL hf FIELDS 1 b2; XADD i IDMP p # * f v;
		XADD y #-1 f v; XADD y #-2 f v; XREADGROUP GROUP g c STREAMS y >; XNACK y g FAIL IDS 1 #-1; XACKDEL y g IDS 1 #-2`
)

func TestFollowUnderLoad(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		server                   redistest.Server
		diskless, groups, writes string
	}{
		{"", "no", "1", commonWrites},
		{"", "yes", "4", commonWrites},
		{redistest.Redis8, "yes", "1", commonWrites + fieldWrites + redis8Writes},
		{redistest.Valkey9, "yes", "2", commonWrites + fieldWrites + "; DELIFEQ b #"},
	} {
		t.Run(fmt.Sprintf("%v groups=%s", c.server, c.groups), func(t *testing.T) {
			t.Parallel()
			target := startCoordd(t, servertest.WithSetting("groups", c.groups))
			args := []string{"--repl-diskless-sync", c.diskless, "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb"}
			var source node
			if c.server == "" {
				source = startRedis(t, args...)
			} else {
				source = node{t, redistest.Start(t, c.server, args...)}
			}
			source.do("XGROUP CREATE x g 0 MKSTREAM; XGROUP CREATE y g 0 MKSTREAM;" + library("old"))
			stop := source.load(c.writes)
			source.await("EXISTS s3", "1")
			j := start(t, source.addr, target.addr).await("it replays", func(s *Status) bool { return s.Commands > 500 })
			source.do("CLIENT KILL TYPE replica; SWAPDB 2 5; FUNCTION DELETE old;" + library("new"))
			j.await("it resumes", func(s *Status) bool { return s.PartialResyncs > 0 })
			stop()
			j.wantEqual()
			for _, read := range []string{"GET count", "LRANGE other 0 -1", "PEXPIRETIME h", "SELECT 5; GET t", "XPENDING x g", "FCALL new 0"} {
				target.want(read, source.do(read))
			}
			target.want("FUNCTION LIST LIBRARYNAME old", "")
			if s := j.status.Load(); s.FullSyncs != 1 || j.result.OtherKeys != 0 {
				t.Errorf("status %+v, result %+v", s, j.result)
			}
		})
	}
}

func TestOnlyImportedDataIsRemoved(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t, "--enable-debug-command", "yes"), startCoordd(t)
	target.do("SET mine 1;" + library("mine"))
	source.do("MSET gone 1 changed 1;" + library("gone"))
	addr, gate := gated(source)
	j := start(t, addr, target.addr).following()
	source.do("SET streamed 1")
	target.await("GET streamed", "1")

	gate.Lock()
	source.do("CLIENT KILL TYPE replica; DEL gone streamed; INCR changed; FUNCTION FLUSH; DEBUG CHANGE-REPL-ID")
	gate.Unlock()
	target.await("GET changed", "2")
	target.want("MGET gone streamed mine", ",,1,")

	source.do("DEL changed mine; SET a 1; SWAPDB 0 1; SET b 1; FLUSHALL; SET c 1; SELECT 1; SET d 1; FLUSHDB")
	j.wantEqual()
	target.want("MGET mine a b c", "1,,,1,")
	target.want("SELECT 1; DBSIZE", "0")
	target.want("FCALL mine 0; FUNCTION LIST LIBRARYNAME gone", "")
	if s := j.status.Load(); s.FullSyncs != 2 || j.result.OtherKeys != 1 {
		t.Errorf("status %+v, result %+v", s, j.result)
	}
}

// Redis does this if it takes a diskless transfer for failed, although all of it has arrived.
func TestKeepaliveAfterTheSnapshotIsNoPartOfTheStream(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	var dropped atomic.Bool
	addr := proxy(t, source.addr, func(data string, client, server net.Conn) bool {
		if !strings.Contains(data, "ACK") || dropped.Swap(true) {
			return false
		}
		source.do("SET after 1") // Redis holds the stream back until the first ACK
		fmt.Fprint(client, "\n")
		client.Close()
		server.Close()
		return true
	})
	j := start(t, addr, target.addr).following()
	target.await("GET after", "1")
	j.wantEqual()
}

func TestTTLExtendedDuringLag(t *testing.T) {
	t.Parallel()
	source, target := node{t, redistest.Start(t, redistest.Redis8, "--repl-diskless-sync", "no")}, startCoordd(t)
	addr, gate := gated(source)
	j := start(t, addr, target.addr).following()
	gate.Lock()
	source.do("CLIENT KILL TYPE replica")
	source.do(`MULTI; SET k v PX 200; SET old 1 PX 200; RENAME old n; INCR n; HSETEX h PX 200 FIELDS 1 f v;
			PERSIST k; EXPIRE n 900; HEXPIRE h 900 FIELDS 1 f; SET timer 1 PX 300; EXEC`)
	source.await("EXISTS timer", "0")
	gate.Unlock()
	j.wantEqual()
	target.want("MGET k n", "v,2,")
	target.want("HGET h f", "v")
}

func TestWriteWithUnknownOutcomeAppliesOnce(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	late := make(chan func(), 1)
	var writes atomic.Int64
	addr := proxy(t, target.addr, func(data string, client, server net.Conn) bool {
		if !strings.Contains(data, "INCR") {
			return false
		}
		switch writes.Add(1) {
		case 1: // applied, but the reply is lost
			client.Close()
			fmt.Fprint(server, data)
		case 2: // UNKNOWN, and delivered after the import has moved on
			fmt.Fprint(client, "+OK\r\n", strings.Repeat("+QUEUED\r\n", strings.Count(data, "*")-2), "-UNKNOWN timeout\r\n")
			late <- func() { fmt.Fprint(server, data, "SET delivered 1\r\n") }
		default:
			return false
		}
		t.Cleanup(func() { server.Close() })
		return true
	})
	j := start(t, source.addr, addr).following()
	for i := range int64(2) {
		source.do("INCR n")
		j.await("it recovers", func(s *Status) bool { return s.RecopiedKeys > i })
	}
	testwait.Until(t, "the second write is held back", func() bool { return len(late) > 0 })
	(<-late)()
	target.await("GET delivered", "1")
	source.do("INCR n")
	j.wantEqual()
	target.want("GET n", "3")
}

func TestRedirectingCluster(t *testing.T) {
	t.Parallel()
	source := startRedis(t)
	cluster := servertest.StartCluster(t, 3, servertest.WithSetting("redirect", "yes"))
	leader := cluster.Leader().Addr()
	followers := slices.DeleteFunc(cluster.Addrs(), func(addr string) bool { return addr == leader })
	stop := source.load("INCR n; SELECT 1; RPUSH list #")
	j := start(t, source.addr, strings.Join(followers, ",")).await("it replays", func(s *Status) bool { return s.Commands > 20 })
	cluster.KillLeader()
	cluster.Leader()
	stop()
	j.wantEqual()
}

func TestSourceFailover(t *testing.T) {
	t.Parallel()
	master, target := startRedis(t, "--repl-ping-replica-period", "3600"), startCoordd(t)
	hostPort := strings.Replace(master.addr, ":", " ", 1)
	replica := startRedis(t)
	replica.do("REPLICAOF " + hostPort)
	replica.await("INFO replication", "master_link_status:up")
	config := filepath.Join(t.TempDir(), "sentinel.conf")
	if err := os.WriteFile(config, []byte("sentinel monitor m "+hostPort+" 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sentinel := startRedis(t, config, "--sentinel")
	start(t, sentinel.addr, target.addr).wantError("--from-master")
	start(t, master.addr, target.addr, func(c *Config) { c.Source.Master = "m" }).wantError("is not a Sentinel")
	j := start(t, sentinel.addr, target.addr, func(c *Config) { c.Source.Master = "m" }).following()

	sentinel.do("SENTINEL REMOVE m; SENTINEL MONITOR m " + hostPort + " 1") // rediscovers the replicas
	sentinel.await("SENTINEL REPLICAS m", replica.addr)
	sentinel.await("SENTINEL MASTER m", "num-slaves,1,")

	sentinel.do("SENTINEL REMOVE m")
	master.do("INCR n; CLIENT PAUSE 600000 WRITE")
	target.await("GET n", "1")
	_, offset, _ := strings.Cut(master.do("INFO replication"), "master_repl_offset:")
	replica.await("INFO replication", "master_repl_offset:"+strings.Fields(offset)[0])
	replica.do("REPLICAOF NO ONE; INCR n")
	sentinel.do("SENTINEL MONITOR m " + strings.Replace(replica.addr, ":", " ", 1) + " 1")
	j.wantEqual() // the link to the old master is still up
	target.want("GET n", "2")
	if s := j.status.Load(); s.FullSyncs != 1 || s.PartialResyncs == 0 {
		t.Errorf("want a partial resync: %+v", s)
	}
}

func TestVerificationFindsDifferences(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	source.do(`MSET same 1 value 1 missing 1 ttl 1; SADD type 1; SADD set 1; ZADD z 1 m; HSET h f 1; HSET field f 1; RPUSH l 1 2;
		XADD x 1-1 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >;` + library("f"))
	j := start(t, source.addr, target.addr).following()
	target.do(`INCR value; DEL missing; EXPIRE ttl 900; SET type 1; SADD set 2; ZADD z 2 m; HSET h f 2; HEXPIRE field 900 FIELDS 1 f;
		LMOVE l l LEFT RIGHT; XACK x g 1-1; FUNCTION FLUSH`)
	if v := j.finish(); v.Equal || v.Differences != 11 {
		t.Errorf("want 11 differences: %+v", v)
	}
}

func TestCutOverGoesBackToFollowing(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	whileVerifying := make(chan func(), 1)
	addr := proxy(t, source.addr, func(data string, _, _ net.Conn) bool {
		if strings.Contains(data, "keyspace") && len(whileVerifying) > 0 {
			(<-whileVerifying)()
		}
		return false
	})
	j := start(t, addr, target.addr).following()
	whileVerifying <- func() { source.try("INCR late") }
	j.cutOver.Store(true)
	j.await("it follows after a late write", func(s *Status) bool { return s.FailedCutOvers == 1 && s.Phase == Following })

	whileVerifying <- func() { j.cutOver.Store(false) }
	j.cutOver.Store(true)
	j.await("the cut-over is canceled", func(s *Status) bool { return len(whileVerifying) == 0 && s.Phase == Following })

	source.do("INCR late")
	j.wantEqual()
	target.want("GET late", "2")
}

func TestResume(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	path := filepath.Join(t.TempDir(), "state", "journal")
	fresh := func(c *Config) { c.Journal = path }
	resume := func(c *Config) { c.Journal, c.Resume = path, true }
	source.do("MSET gone 1 changed 1 reused 1;" + library("gone"))
	j := start(t, source.addr, target.addr, resume).following()
	source.do("SET two·|words 1; SET streamed 1")
	target.await("GET streamed", "1")
	source.do("DEL reused")
	testwait.Until(t, "the deletion is in the file, where it survives SIGKILL", func() bool {
		keys, err := (&journal{path: path}).read()
		return err == nil && !keys[key{0, "reused"}]
	})
	start(t, source.addr, target.addr, resume).wantError(fmt.Sprint("already running as process ", os.Getpid()))
	j.abort()
	j.wantError("canceled")

	source.do("DEL gone two·|words; INCR changed; INCR streamed; FUNCTION FLUSH")
	target.do("MSET mine 1 reused mine")
	start(t, source.addr, target.addr, fresh).wantError("--resume continues it")
	start(t, source.addr, target.addr, resume).wantEqual()
	target.want("MGET gone two·|words changed streamed mine reused", ",,2,2,1,mine,")
	target.want("FUNCTION LIST", "")
	// A verified import hands its keys over to the application.
	start(t, source.addr, target.addr, resume).wantError("already exists")
}

func TestSentinelCredentials(t *testing.T) {
	t.Parallel()
	master, target := startRedis(t), startCoordd(t)
	master.do("ACL SETUSER importer on >master-pw ~* +@all; SET k v")
	config, password := filepath.Join(t.TempDir(), "sentinel.conf"), filepath.Join(t.TempDir(), "password")
	monitor := "sentinel monitor m " + strings.Replace(master.addr, ":", " ", 1) + " 1\n"
	if err := errors.Join(os.WriteFile(config, []byte(monitor), 0o600), os.WriteFile(password, []byte("sentinel-pw\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	sentinel := startRedis(t, config, "--sentinel")
	master.do("ACL SETUSER default off")
	cfg := copyConfig(t, "redis://importer:master-pw@"+sentinel.addr, target.addr)
	cfg.Source.Master = "m"
	if _, err := Copy(t.Context(), cfg, true); err != nil {
		t.Errorf("a Sentinel without a password: %v", err)
	}
	sentinel.do("ACL SETUSER default >sentinel-pw")
	if _, err := Copy(t.Context(), cfg, true); err == nil || !strings.Contains(err.Error(), "--from-sentinel-password-file") {
		t.Errorf("without the Sentinel's password: %v", err)
	}
	cfg.Source.SentinelPasswordFile = password
	if _, err := Copy(t.Context(), cfg, false); err != nil {
		t.Error(err)
	}
	target.want("GET k", "v")
}

func TestConflictsAndUnsupportedKeys(t *testing.T) {
	t.Parallel()
	source := node{t, redistest.Start(t, redistest.Redis8, "--repl-diskless-sync", "no", "--databases", "32")}
	target := startCoordd(t)
	target.do("SET mine 1")
	for write, want := range map[string]string{"SET mine 2": "already exists", "ARSET array 0 v": "--skip-unsupported", "SELECT 20; SET k v": "--skip-unsupported"} {
		j := start(t, source.addr, target.addr).following()
		source.do(write)
		j.wantError(want)
		start(t, source.addr, target.addr).wantError("nothing was written")
		source.do("FLUSHALL")
	}
	target.want("GET mine", "1")

	source.do("ARSET array 0 v; ARSET deleted 0 v")
	j := start(t, source.addr, target.addr, func(c *Config) { c.Options.Replace, c.Options.SkipUnsupported = true, true }).following()
	source.do("RPUSH mine a; SET k v; RENAME array k; DEL deleted; SELECT 20; SET k v")
	j.wantEqual()
	target.want("KEYS *", "mine,")
	if j.result.SkippedKeys != 2 {
		t.Errorf("want 2 skipped keys: %+v", j.result)
	}
}
