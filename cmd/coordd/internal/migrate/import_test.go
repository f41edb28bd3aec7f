package migrate

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/internal/testing/redistest"
	"coordd/resp"
	"coordd/server/servertest"
)

// fill creates every type in its compact encoding, in its general one, and large enough
// to be written in pieces.
const fill = `
for _, n in ipairs{5, 200, 1200} do
  for i = 1, n do
    local v = i .. string.rep('x', n)
    redis.call('APPEND', 'string' .. n, v)
    redis.call('RPUSH', 'list' .. n, v, -i * 1000)
    redis.call('SADD', 'set' .. n, v)
    redis.call('SADD', 'ints' .. n, i * i)
    redis.call('HSET', 'hash' .. n, i, v)
    redis.call('ZADD', 'zset' .. n, i == 1 and '-inf' or i / 3, v)
    redis.call('XADD', 'stream' .. n, i, 'f', v)
  end
  redis.call('XGROUP', 'CREATE', 'stream' .. n, 'g', 0)
  redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 3, 'STREAMS', 'stream' .. n, '>')
  redis.call('XDEL', 'stream' .. n, 2, n)
  redis.call('PEXPIREAT', 'list' .. n, '4102444800123')
  redis.pcall('HPEXPIREAT', 'hash' .. n, '4102444800456', 'FIELDS', 1, 2)
  redis.pcall('XNACK', 'stream' .. n, 'g', 'FAIL', 'IDS', 1, '3-0')
end
redis.call('XADD', 'ambiguous', 1, 'f', string.rep('x', 16378))
redis.call('XGROUP', 'CREATE', 'empty', 'g', 0, 'MKSTREAM')
redis.call('SELECT', 15)
redis.call('SET', '', '\0\255')`

func TestRoundTripWithRealServers(t *testing.T) {
	for target, server := range map[string]redistest.Server{"redis-7.2": redistest.Redis72, "redis-8.8": redistest.Redis8, "valkey-9.1": redistest.Valkey9} {
		t.Run(target, func(t *testing.T) {
			redis := startRedis(t, server, "--maxmemory-policy", map[bool]string{true: "allkeys-lru", false: "allkeys-lfu"}[server == redistest.Redis72])
			must(redis.conn.Call("EVAL", fill, "0"))
			must(redis.conn.Call("FUNCTION", "LOAD", library(7)))
			state := func() string {
				all := []string{redis.run("DEBUG DIGEST"), redis.run("FCALL f 0")}
				for _, n := range []string{"5", "200", "1200"} {
					_, stream, _ := strings.Cut(redis.run("XINFO STREAM stream"+n+" FULL COUNT 3"), "last-generated-id")
					fields, _ := redis.conn.Call("HPEXPIRETIME", "hash"+n, "FIELDS", "2", "1", "2")
					all = append(all, strings.ReplaceAll(stream, "xx", ""), flatten(fields), redis.run("PEXPIRETIME list"+n))
				}
				return strings.Join(all, "\n")
			}
			want := state()
			cluster := connect(t, servertest.Start(t, servertest.WithSetting("groups", "3")).Addr())
			if report := must(cluster.importFile(redis.save(), Options{})); report.Keys != 24 || report.Functions != 1 || report.Warnings != nil {
				t.Errorf("imported %+v", report)
			}
			file, summary := cluster.export(target)
			redis.reload(file)
			if got := state(); got != want || summary.Omitted != nil {
				t.Errorf("omitted %v; got\n%s\nwant\n%s", summary.Omitted, got, want)
			}
		})
	}
}

func TestProblemsAreReportedBeforeWriting(t *testing.T) {
	redis := startRedis(t, redistest.Redis8, "--databases", "20")
	must(redis.conn.Call("FUNCTION", "LOAD", library(1)))
	redis.run("MSET a new b new held new", "SETRANGE large 2000000 x", "ARSET array 0 1 1.5 s "+strings.Repeat("long", 9), "ARINSERT array x", "SELECT 16", "SET far 1")
	file := redis.save()
	cluster := connect(t, servertest.Start(t).Addr())
	must(cluster.conn.Call("FUNCTION", "LOAD", library(2)))
	cluster.run("MSET a old large old", "LOCK held me 600000", "ACL SETUSER limited on >pw +@all -setrange %R~* ~a ~held ~large*")

	_, err := cluster.importFile(file, Options{})
	expectText(t, err, "already exists", `"a"`, `"large"`, `library "lib"`, "unsupported type array", `above 15 (use --skip-unsupported): "far" (db 16)`)
	_, err = connect(t, "redis://limited:pw@"+cluster.Addr).importFile(file, Options{Replace: true, SkipUnsupported: true})
	expectText(t, err, `access a key: "b"`, `'setrange' command: "large"`, "held lock")
	_, err = cluster.importFile(file[:len(file)-1], Options{SkipExisting: true, SkipUnsupported: true})
	expectText(t, err, "truncated")
	cluster.expect("DBSIZE", "3")

	if r := must(cluster.importFile(file, Options{SkipExisting: true, SkipUnsupported: true})); r.Keys != 1 || r.Skipped != 6 {
		t.Errorf("imported %+v", r)
	}
	cluster.expect("MGET a b large", "old new old")
	cluster.expect("FCALL f 0", "2")
	cluster.run("DEL held")
	must(cluster.importFile(file, Options{Replace: true, SkipUnsupported: true}))
	cluster.expect("GET a", "new")
	cluster.expect("STRLEN large", "2000001")
	cluster.expect("FCALL f 0", "1")
	cluster.expect("DBSIZE", "4")
}

func TestLimits(t *testing.T) {
	huge := string(make([]byte, maxElementBytes))
	for want, v := range map[string]rdb.Value{
		"":           {Kind: rdb.String, Text: huge},
		"over 59 MB": {Kind: rdb.List, Elems: []string{huge}},
	} {
		got := (&filePass{capacity: ParseCapacity(nil)}).whyUnsupported(&rdb.Record{Value: v}, measure(&v))
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// tripwire calls trip after a write that contains marker.
type tripwire struct {
	net.Conn
	marker string
	trip   func()
}

func (w tripwire) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(w.marker)) {
		defer w.trip()
	}
	return w.Conn.Write(b)
}

func TestImportSurvivesFailoverAndRedirects(t *testing.T) {
	var file bytes.Buffer
	w, list := rdb.NewFileWriter(&file, rdb.Target{}, 9), rdb.Value{Kind: rdb.List}
	for i := range 3000 {
		w.Key(2, fmt.Sprint("k", i), &rdb.Value{Kind: rdb.String, Text: "v"}, 0)
		list.Elems = append(list.Elems, fmt.Sprint(strings.Repeat("x", 1000), i))
	}
	w.Key(2, "list", &list, 0)
	w.Key(2, "expired", &list, 1)
	w.Close()
	nodes := servertest.StartCluster(t, 3, servertest.WithSetting("redirect", "yes"))
	leader := nodes.Leader()
	options := remote.Options{Addr: leader.Addr() + "," + strings.Join(nodes.Addrs(), ",")}
	kill := sync.OnceFunc(leader.Kill)
	dial := func(ctx context.Context) (*remote.Conn, error) {
		conn, err := options.Dial(ctx)
		if err != nil {
			return nil, err
		}
		conn.Client.Close()
		raw, err := net.Dial("tcp", conn.Addr)
		if err != nil {
			return nil, err
		}
		conn.Client = resp.NewClient(tripwire{raw, "x1500", kill})
		return conn, nil
	}
	if r := must(Load(t.Context(), dial, &file, Options{})); r.Keys != 3001 || r.Expired != 1 {
		t.Errorf("imported %+v", r)
	}
	cluster := connect(t, nodes.Leader().Addr())
	cluster.run("SELECT 2")
	cluster.expect("DBSIZE", "3001")
	cluster.expect("LRANGE list 0 -1", strings.Join(list.Elems, " "))
}
