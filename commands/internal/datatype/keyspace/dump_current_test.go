package keyspace_test

import (
	"reflect"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// endpoint is either side of a DUMP and RESTORE.
type endpoint struct {
	t      *testing.T
	player transcript.Player
}

func newEngine(t *testing.T, featureVersion int) endpoint {
	p := &enginetest.Player{}
	_ = p.Reset()
	p.Engine.SetFeatureVersion(featureVersion)
	return endpoint{t, p}
}

func newServer(t *testing.T, s redistest.Server, args ...string) endpoint {
	p := transcript.NewTCP(redistest.Start(t, s, args...))
	t.Cleanup(p.Close)
	return endpoint{t, p}
}

func (e endpoint) try(args ...string) resp.Reply {
	e.t.Helper()
	reply, err := e.player.Do("", resp.RESP2, args)
	if err != nil {
		e.t.Fatalf("%.60q: %v", args, err)
	}
	return reply
}

// run sends space-separated commands and returns the last reply.
func (e endpoint) run(lines ...string) (reply resp.Reply) {
	e.t.Helper()
	for _, line := range lines {
		if reply = e.try(strings.Fields(line)...); reply.IsError() {
			e.t.Fatalf("%.60s: %s", line, reply.Str)
		}
	}
	return reply
}

// restoreFrom copies the key k from another endpoint.
func (e endpoint) restoreFrom(source endpoint) resp.Reply {
	e.t.Helper()
	return e.try("RESTORE", "k", "0", source.run("DUMP k").Str, "REPLACE")
}

// checkCopy copies the key k and compares the replies to reads.
func checkCopy(from, to endpoint, reads ...string) {
	from.t.Helper()
	if reply := to.restoreFrom(from); reply.IsError() {
		from.t.Fatalf("RESTORE before %q: %s", reads, reply.Str)
	}
	for _, read := range reads {
		if got, want := to.run(read), from.run(read); !reflect.DeepEqual(got, want) {
			from.t.Errorf("%s: got %.200q, want %.200q", read, got.Append(nil, resp.RESP2), want.Append(nil, resp.RESP2))
		}
	}
}

func TestDumpsOfCurrentServers(t *testing.T) {
	for _, name := range []redistest.Server{redistest.Redis8, redistest.Valkey9} {
		server, engine := newServer(t, name), newEngine(t, features.V2)
		for _, fill := range fillings() {
			if len(fill) > 2000 {
				continue
			}
			server.run("DEL k")
			server.try(fill...)
			read := func(e endpoint) any { return valueOf(e.try(readers[fill[0]]...), fill[0]) }
			want := read(server)
			checkCopy(server, engine)
			checkCopy(engine, server)
			if !reflect.DeepEqual(read(engine), want) || !reflect.DeepEqual(read(server), want) {
				t.Errorf("%s: %.20q with %d arguments changed", name, fill[:3], len(fill))
			}
		}
		if reply := newEngine(t, features.V1).restoreFrom(server); !strings.Contains(reply.Str, "version or checksum") {
			t.Errorf("%s at feature version 1: %s", name, reply.Str)
		}
	}
}

func TestDumpKeepsFieldTTLs(t *testing.T) {
	redis := newServer(t, redistest.Redis8)
	hashTable := newServer(t, redistest.Redis8, "--hash-max-listpack-entries", "0")
	reads := []string{"HMGET k a b c", "HPEXPIRETIME k FIELDS 3 a b c"}
	for _, source := range []endpoint{redis, hashTable, newServer(t, redistest.Valkey9)} {
		source.run("HSET k a 1 b two c 3", "HPEXPIREAT k 5000000000000 FIELDS 1 a", "HPEXPIREAT k 5000000000007 FIELDS 1 b")
		engine := newEngine(t, features.V2)
		checkCopy(source, engine, reads...)
		checkCopy(engine, redis, reads...)
		if reply := newEngine(t, features.V1).restoreFrom(engine); !reply.IsError() {
			t.Error("feature version 1 restored field TTLs")
		}
	}
}

func TestRestoreDropsExpiredFields(t *testing.T) {
	source, later := newEngine(t, features.V2), newEngine(t, features.V2)
	later.player.Advance(2000)
	source.run("HSET k a 1 b 2", "HEXPIRE k 1 FIELDS 1 a")
	checkCopy(source, later)
	if fields := later.run("HKEYS k").Elems; len(fields) != 1 || fields[0].Str != "b" {
		t.Errorf("fields %v, want b", fields)
	}
	source.run("HDEL k b")
	checkCopy(source, later)
	if later.run("EXISTS k").Int != 0 {
		t.Error("a hash with only expired fields exists")
	}
}

func TestDumpKeepsReleasedEntries(t *testing.T) {
	redis, engine := newServer(t, redistest.Redis8), newEngine(t, features.V2)
	redis.run("XADD k 1 f v", "XADD k 2 f v", "XADD k 3 f v", "XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >",
		"XNACK k g FAIL IDS 1 3", "XNACK k g FAIL IDS 1 1", "XADD k IDMP producer message * f v")
	checkCopy(redis, engine, "XRANGE k - +", "XPENDING k g")
	checkCopy(engine, redis, "XRANGE k - +", "XPENDING k g")
	for _, e := range []endpoint{redis, engine} {
		stream := e.run("XREADGROUP GROUP g d COUNT 1 CLAIM 0 STREAMS k >").Elems[0]
		if id := stream.Elems[1].Elems[0].Elems[0].Str; id != "3-0" {
			t.Errorf("%T redelivers %s first, want 3-0", e.player, id)
		}
	}
}

// A listpack element is five bytes longer than these values.
func TestAmbiguousBackLengthCrashesNoServer(t *testing.T) {
	old, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	redis8 := newServer(t, redistest.Redis8)
	servers := []endpoint{{t, old}, redis8, newServer(t, redistest.Valkey9)}
	for size, ambiguous := range map[int]bool{16377: false, 16378: true, 16379: false, 2097146: true} {
		engine := newEngine(t, features.V2)
		for _, server := range servers {
			server.run("DEL k", "XADD k 1 f "+strings.Repeat("x", size)+" g v")
			checkCopy(server, engine, "XRANGE k - +")
			if !ambiguous || server == redis8 {
				checkCopy(engine, server, "XRANGE k - +", "XREVRANGE k + -")
			} else if reply := server.restoreFrom(engine); !strings.Contains(reply.Str, "version or checksum") {
				t.Errorf("%d bytes: RESTORE replied %s", size, reply.Str)
			}
		}
	}
}
