package dashboard_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

type rig struct {
	*testing.T
	node *servertest.Node
	db   *redis.Client
	user string // "name:password@", or ""
}

func start(t *testing.T, groups string, options ...servertest.Option) *rig {
	t.Parallel()
	r := &rig{T: t, node: servertest.Start(t, append(options,
		servertest.WithSetting("http-addr", "127.0.0.1:0"), servertest.WithSetting("groups", groups), servertest.WithSetting("request-timeout", "1m"),
		servertest.WithSetting("dns-addr", "127.0.0.1:0"),
	)...)}
	r.db = r.connect("", "")
	return r
}

func (r *rig) connect(user, password string) *redis.Client {
	db := redis.NewClient(&redis.Options{Addr: r.node.Addr(), Username: user, Password: password, ReadTimeout: time.Minute, PoolSize: 1})
	r.Cleanup(func() { db.Close() })
	return db
}

// run pipelines commands whose arguments are separated by spaces.
func (r *rig) run(lines ...string) {
	r.Helper()
	pipe := r.db.Pipeline()
	for _, line := range lines {
		var args []any
		for arg := range strings.SplitSeq(line, " ") {
			args = append(args, arg)
		}
		pipe.Do(r.Context(), args...)
	}
	if _, err := pipe.Exec(r.Context()); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) get(path string, status int) string {
	r.Helper()
	res, err := http.Get("http://" + r.user + r.node.Server().HTTPAddr() + path)
	if err != nil {
		r.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status {
		r.Fatalf("%s: status %d, want %d: %s (%v)", path, res.StatusCode, status, body, err)
	}
	return string(body)
}

func (r *rig) expect(path string, status int, parts ...string) {
	r.Helper()
	body := r.get(path, status)
	for _, part := range parts {
		if !strings.Contains(body, part) {
			r.Errorf("%s: no %s in %s", path, part, body)
		}
	}
}

// list returns the names or items on all pages.
func (r *rig) list(path string, limit int) (got []string) {
	r.Helper()
	for cursor := ""; cursor != "0"; {
		var page struct {
			Items  []struct{ Name, Item string }
			Cursor string
		}
		if err := json.Unmarshal([]byte(r.get(fmt.Sprintf("%s&limit=%d&cursor=%s", path, limit, cursor), 200)), &page); err != nil {
			r.Fatal(err)
		}
		if len(page.Items) > 2*limit {
			r.Fatalf("%s: a page of %d for limit %d", path, len(page.Items), limit)
		}
		for _, item := range page.Items {
			got = append(got, item.Name+item.Item)
		}
		cursor = page.Cursor
	}
	return got
}

// expectAll compares a list in any order.
func (r *rig) expectAll(path string, limit int, want ...string) {
	r.Helper()
	got := r.list(path, limit)
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		r.Errorf("%s: got %d entries, want %d; the first are %q", path, len(got), len(want), got[:min(len(got), 10)])
	}
}

func numbered(format string, n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf(format, i))
	}
	return lines
}

func id(key string) string { return "id=" + base64.RawURLEncoding.EncodeToString([]byte(key)) }

func TestPagingThrough100000Locks(t *testing.T) {
	short.Skip(t)
	r := start(t, "3")
	for batch := range slices.Chunk(numbered("LOCK job:%d w 3600000", 100_000), 5000) {
		r.run(batch...)
	}
	r.expectAll("/api/locks?", 1000, numbered("job:%d", 100_000)...)
	r.expectAll("/api/locks?match=job:9999?", 50, numbered("job:9999%d", 10)...)
	r.expectAll("/api/locks?db=1", 50)

	// Matches are rare overall, but dense in one slot.
	r.run(numbered("LOCK {tag}%d w 3600000", 500)...)
	r.expectAll("/api/locks?match={tag}*", 50, numbered("{tag}%d", 500)...)

	page, err := r.db.Do(t.Context(), "LOCKSCAN", 0, "MATCH", "none", "COUNT", 1<<40).Slice()
	if err != nil || page[0] == "0" {
		t.Errorf("one call must not examine every key: %v, %v", page, err)
	}
}

func TestPoolsAndQueues(t *testing.T) {
	r := start(t, "3")
	r.run(slices.Concat(numbered("LPUSH q%d x", 2000), numbered("RESERVE q%d w PX 3600000", 2000))...)
	r.expectAll("/api/queues?", 100, numbered("q%d", 2000)...)
	r.run(append(numbered("LPUSH big %d", 1000), "RESERVE big w PX 3600000 COUNT 1000")...)
	r.expectAll("/api/reserved?"+id("big"), 100, numbered("%d", 1000)...)
	r.run(numbered("SCHEDULE big %d DELAY 3600000", 1000)...)
	r.expectAll("/api/scheduled?"+id("big"), 100, numbered("%d", 1000)...)
	r.expect("/api/queues?match=big", 200, `"scheduled":1000`)
	r.run("LPUSH {big}:dead a b c")
	r.expect("/api/dead?limit=2&"+id("big"), 200, `["c","b"],"cursor":"2"`)
	r.expect("/api/dead?limit=2&cursor=2&"+id("big"), 200, `["a"],"cursor":"0"`)
	r.expect("/api/dead-letters?limit=1&"+id("big"), 200, `"item":"c"`, `"time":0`, `"cursor":"1"`)
	r.expect("/api/failures?"+id("big"), 200, `"items":[]`)
	r.expect("/api/queues?match=big", 200, `"idle":`)
	r.expect("/api/reserved?"+id("big"), 200, `"age":`)
	r.expect("/api/scheduled?"+id("big"), 200, `"skipped":0`)

	r.run("SADD plain a", "ZADD web 3 a 1 b 4 c", "PICKMARK web c DOWN", "PICK web")
	r.expectAll("/api/pools?", 50, "web")
	r.expect("/api/pools", 200, `"states":{"down":1,"drained":0,"up":2}`)
	r.expect("/api/members?limit=1&cursor=1&"+id("web"), 200, `"actual":1,`, `"name":"a"`, `"target":0.75`)
	r.run("ZADD web inf a")
	r.expectAll("/api/members?"+id("web"), 1, "a", "b", "c")

	r.run(numbered("LOCK shared w%d 3600000 SHARED", 100)...)
	if body := r.get("/api/locks", 200); strings.Count(body, `"owner"`) != 16 || !strings.Contains(body, `"holding":100`) {
		t.Errorf("want 16 of 100 holders: %s", body)
	}
}

func TestReservedJobsComeBeforeDelayedOnes(t *testing.T) {
	r := start(t, "1")
	const delay = `for _ = 1, 600 do -- a smaller hash is scanned in one call
				redis.call('LPUSH', 'q', 'delayed')
				redis.call('NACK', 'q', redis.call('RESERVE', 'q', 'w', 'PX', 3600000)[1], 'DELAY', 3600000)
			end return 1`
	if err := r.db.Eval(t.Context(), delay, []string{"q"}).Err(); err != nil {
		t.Fatal(err)
	}
	r.run("LPUSH q"+strings.Repeat(" running", 30), "RESERVE q w PX 3600000 COUNT 30")
	want := slices.Concat(slices.Repeat([]string{"running"}, 30), slices.Repeat([]string{"delayed"}, 600))
	for _, limit := range []int{7, 30, 50, 1000} {
		if got := r.list("/api/reserved?"+id("q"), limit); !slices.Equal(got, want) {
			t.Errorf("limit %d: got %d jobs, and the first delayed one is at %d", limit, len(got), slices.Index(got, "delayed"))
		}
	}
}

func TestLongJobsShowWhereTheyDiffer(t *testing.T) {
	r := start(t, "1")
	padding := strings.Repeat("x", 1000)
	for _, order := range []string{"4711", "4712"} {
		job := padding + "order:" + order + padding
		r.run("LPUSH q "+job, "RESERVE q w PX 3600000", "SCHEDULE q "+job+" DELAY 3600000", "LPUSH {q}:dead "+job)
	}
	for _, list := range []string{"reserved", "scheduled", "dead-letters"} {
		r.expect("/api/"+list+"?"+id("q"), 200, "order:4711", "order:4712", "x… (2010 bytes)")
	}
}

func grant(r *rig, db *redis.Client, options ...any) string {
	r.Helper()
	id, err := db.Do(r.Context(), append([]any{"LEASE", "GRANT", 3600000}, options...)...).Text()
	if err != nil {
		r.Fatal(err)
	}
	return id
}

func TestLeases(t *testing.T) {
	r := start(t, "3")
	r.expect("/api/leases", 200, `"items":[]`)
	r.run(numbered("LEASE GRANT 3600000 NAME job:%d", 500)...)
	unnamed, web := grant(r, r.db), grant(r, r.db, "NAME", "web\xff")
	r.expectAll("/api/leases?", 50, append(numbered("job:%d", 500), unnamed, `web\xff`)...)
	r.expectAll("/api/leases?match=job:49?", 50, numbered("job:49%d", 10)...)
	r.expect("/api/leases?match="+web, 200, `"id":"`+web+`"`, `"granted-ttl":3600000`, `"user":"default"`)

	r.run("LEASE DO "+web+" SADD pool a\n", "SELECT 2", "LEASE DO "+web+" SET k v", "SELECT 0")
	r.expect("/api/attached?id="+web, 200, `{"db":0,"key":"pool","kind":"member","name":"a\\n"}`, `{"db":2,"key":"k","kind":"key"}`)
	r.run("LEASE DO " + unnamed + " SADD big " + strings.Join(numbered("%d", 300), " "))
	r.expectAll("/api/attached?id="+unnamed, 70, numbered("%d", 300)...)
	r.run("LEASE DO " + unnamed + " SADD big " + strings.Join(numbered("%d", 1001), " "))
	r.expect("/api/attached?id="+unnamed, 200, "Only 1000 of 1001")

	r.run("ACL SETUSER app on >pw +lease")
	grant(r, r.connect("app", "pw"), "NAME", "mine")
	r.user = "app:pw@"
	r.expectAll("/api/leases?", 50, "mine")
	r.expect("/api/attached?id="+web, 403, "NOPERM")
	r.user = ""
	r.run("LEASE REVOKE " + web)
	r.expect("/api/attached?id="+web, 404, "NOLEASE")
}

func TestPermissions(t *testing.T) {
	for _, groups := range []string{"1", "3"} {
		t.Run("groups="+groups, func(t *testing.T) {
			r := start(t, groups)
			for _, p := range []string{"mine", "secret", "writable"} {
				r.run("LOCK "+p+":l w 3600000", "SADD "+p+":p a", "PICK "+p+":p", "LPUSH "+p+":q a", "RESERVE "+p+":q w PX 3600000")
			}
			r.run("LPUSH {mine:q}:dead x", "ACL SETUSER app on >pw +@read %R~mine:* %W~writable:* (+get ~secret:*)", "ACL SETUSER default >root")
			r.get("/", 401)
			r.get("/api/locks", 401)
			r.user = "app:wrong@"
			r.get("/api/locks", 401)

			r.user = "app:pw@"
			r.expectAll("/api/locks?", 50, "mine:l")
			r.expectAll("/api/pools?", 50, "mine:p")
			r.expectAll("/api/queues?", 50, "mine:q")
			r.expectAll("/api/reserved?"+id("mine:q"), 50, "a")
			for _, path := range []string{"stats", "cluster", "locate?keys=mine:l", "members?" + id("secret:p"), "reserved?" + id("writable:q"), "scheduled?" + id("writable:q"), "dead?" + id("mine:q"), "dead-letters?" + id("mine:q"), "failures?" + id("writable:q")} {
				r.expect("/api/"+path, 403, "NOPERM")
			}
			r.expect("/api/dead-letters?"+id("mine:q"), 403, "{mine:q}:dead")
			r.run("ACL SETUSER app -lockscan -pickinfo")
			r.expectAll("/api/pools?", 50, "mine:p")
			r.get("/api/locks", 403)
		})
	}
}

func TestListingsAreFilteredInTransactions(t *testing.T) {
	r := start(t, "1")
	r.run("LOCK mine w 3600000", "LOCK secret w 3600000", "ACL SETUSER app on >pw +@all ~mine*")
	for _, other := range []string{"EXISTS", "INCR"} { // on a view, and through the log
		tx := r.connect("app", "pw").TxPipeline()
		tx.Do(t.Context(), other, "mine:n")
		scan := tx.Do(t.Context(), "LOCKSCAN", 0)
		_, err := tx.Exec(t.Context())
		if got := fmt.Sprint(scan.Val()); err != nil || !strings.Contains(got, "mine") || strings.Contains(got, "secret") {
			t.Errorf("after %s: %s, %v", other, got, err)
		}
	}
}

func TestPollingIsNotCountedAsUse(t *testing.T) {
	r := start(t, "1")
	r.run("CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0", "SADD web a", "PICK web")
	before := r.db.ObjectFreq(t.Context(), "web").Val()
	for range 200 {
		r.get("/api/members?"+id("web"), 200)
	}
	if after, err := r.db.ObjectFreq(t.Context(), "web").Result(); err != nil || after != before {
		t.Errorf("access frequency went from %d to %d (%v)", before, after, err)
	}
	if info := r.db.Info(t.Context(), "commandstats").Val(); strings.Contains(info, "pickinfo") {
		t.Errorf("polling is in the statistics:\n%s", info)
	}
	var stats struct{ Commands, Clients, Keys int }
	if err := json.Unmarshal([]byte(r.get("/api/stats", 200)), &stats); err != nil || stats.Commands == 0 || stats.Commands >= 200 || stats.Keys != 1 {
		t.Errorf("stats: %+v, %v", stats, err)
	}
}

func TestNamesAreReadable(t *testing.T) {
	r := start(t, "1")
	var want []string
	for name, shown := range map[string]string{
		"":                           "",
		"\x00\xff\n":                 `\x00\xff\n`,
		`"a\"`:                       `"a\\"`,
		"größe\u202e":                `größe\u202e`,
		strings.Repeat("€", 100_000): strings.Repeat("€", 66) + "… (300000 bytes)",
	} {
		r.run("LPUSH "+name+" item", "RESERVE "+name+" w PX 3600000")
		want = append(want, shown)
	}
	r.expectAll("/api/queues?", 50, want...)
	r.expect("/api/queues", 200, `"id":"AP8K"`)
	r.expectAll("/api/reserved?id=AP8K", 50, "item")
}

func TestBadRequests(t *testing.T) {
	r := start(t, "3")
	r.run("SET text v")
	for path, cause := range map[string]string{
		"locks?db=16": "db must", "locks?limit=0": "limit must", "locks?cursor=x": "invalid cursor",
		"attached": "id must", "leases?cursor=x": "invalid cursor",
		"reserved": "id must", "dead?id=!": "id must", "dead?id=&cursor=-1": "cursor must", "members?" + id("text"): "WRONGTYPE",
	} {
		r.expect("/api/"+path, 400, cause)
	}
	r.get("/api/queues?cursor=18446744073709551615", 200)
	for _, path := range []string{"/missing", "/assets/", "/package.json", "/api/missing"} {
		r.get(path, 404)
	}
}

func TestEveryKindOfPoolIsListed(t *testing.T) {
	r := start(t, "3")
	leased := "LEASE DO " + grant(r, r.db)
	r.run(leased+" SADD set a:80", leased+" ZADD zset 2 a:80", leased+" HSET hash a 1", "SADD beat a:80", "EXPIREMEMBER beat a:80 3600",
		"SADD svc:Web 10.0.0.1:80", "ZADD svc:api 1 10.0.0.1:80", "SET svc:text a", "SADD random a:80", "PICK random RANDOM",
		"POOLDECLARE set", "POOLDECLARE zset", "POOLDECLARE beat", leased+" SADD online ann", "SELECT 1", "SADD svc:web a:80", "SELECT 0")
	pools := []string{"set", "zset", "beat", "svc:Web", "svc:api"}
	r.expectAll("/api/pools?", 50, pools...)
	r.expectAll("/api/pools?all=1", 50, append(pools, "random", "online")...)
	r.expectAll("/api/pools?db=1", 50)

	for name, kind := range map[string]uint16{"WEB.coordd.": dns.TypeA, "_web._tcp.coordd.": dns.TypeSRV, "none.coordd.": dns.TypeA} {
		if _, _, err := (&dns.Client{Timeout: time.Minute}).Exchange(new(dns.Msg).SetQuestion(name, kind), r.node.Server().DNSAddr()); err != nil {
			t.Fatal(err)
		}
	}
	r.expect("/api/pools", 200, `{"name":"web.coordd","queries":2}`, `{"name":"api.coordd","queries":0}`)
	r.expect("/api/stats", 200, `"NOERROR":2`, `"NXDOMAIN":1`)
	r.expect("/api/members?"+id("svc:Web"), 200, `[{"drain":`) // no "actual"

	r.run("ACL SETUSER app on >pw +@read ~svc:api")
	r.user = "app:pw@"
	r.expectAll("/api/pools?all=1", 50, "svc:api")
}

func TestScheduledItemsAreInDueOrder(t *testing.T) {
	r := start(t, "1")
	r.run(numbered("SCHEDULE q %d AT 400000000%04[1]d", 1200)...)
	r.run(numbered("SCHEDULE q tie%d AT 4100000000000 ID %04[1]d", 1200)...)
	r.run("SCHEDULE q soon DELAY 3600000")
	if got := r.list("/api/scheduled?"+id("q"), 500); !slices.Equal(got, slices.Concat([]string{"soon"}, numbered("%d", 1200), numbered("tie%d", 1200))) {
		t.Errorf("out of order: %q", got)
	}
	r.expect("/api/scheduled?limit=1&cursor=1&"+id("q"), 200, `"due":4000000000000`, `"late":0`)

	r.run("MULTI", "SCHEDULE blocked a DELAY 1", "SET blocked text", "EXEC")
	testwait.Until(t, "a postponed item to be late", func() bool {
		var page struct{ Items []struct{ Late, TTL int } }
		err := json.Unmarshal([]byte(r.get("/api/scheduled?"+id("blocked"), 200)), &page)
		return err == nil && page.Items[0].Late > 0 && page.Items[0].TTL > 0
	})
}

func TestQueuesWithoutPermissionForFailures(t *testing.T) {
	r := start(t, "3")
	r.run("ACL SETUSER default -deadscan -failedscan", "LPUSH q a", "RESERVE q w PX 3600000", "SCHEDULE q b DELAY 3600000", "LPUSH {q}:dead c")
	r.expectAll("/api/queues?", 50, "q")
	r.expect("/api/reserved?"+id("q"), 200, `"item":"a"`)
	r.expect("/api/scheduled?"+id("q"), 200, `"item":"b"`)
	r.expect("/api/dead-letters?"+id("q"), 200, `[{"item":"c"}]`)
	r.expect("/api/failures?"+id("q"), 200, `"notice":"Failures need`)
}

func TestFinishedJob(t *testing.T) {
	r := start(t, "3")
	lease := grant(r, r.db)
	r.run("LOCK job host:12/"+lease+" 3600000", "LOCK other host:12/3 3600000")
	r.expect("/api/locks?match=job", 200, `"finished":false`)
	r.run("LEASE REVOKE " + lease)
	r.expect("/api/locks?match=job", 200, `"finished":true`)
	r.expect("/api/locks?match=other", 200, `"finished":false`)
}
