package server_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

// Other keys are in other groups, so the last two forms run across groups.
var commandForms = map[string]func(ctx context.Context, db *redis.Client, args []any) error{
	"alone": func(ctx context.Context, db *redis.Client, args []any) error { return db.Do(ctx, args...).Err() },
	"MULTI": func(ctx context.Context, db *redis.Client, args []any) error {
		tx := db.TxPipeline()
		tx.MSet(ctx, "a", 1, "b", 1, "c", 1, "d", 1)
		tx.Do(ctx, args...)
		_, err := tx.Exec(ctx)
		return err
	},
	"script": func(ctx context.Context, db *redis.Client, args []any) error {
		return db.Eval(ctx, "redis.call('MSET', 'a', 1, 'b', 1, 'c', 1, 'd', 1) return redis.call(unpack(ARGV))", nil, args...).Err()
	},
}

func eachCommandForm(t *testing.T, test func(t *testing.T, srv *server.Server, db *redis.Client, run func(lines string))) {
	for name, send := range commandForms {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			srv := start(t, server.Config{HTTPAddr: anyPort, Ephemeral: true, Settings: map[string]string{"metrics-pools": "*", "groups": "3"}})
			db := dial(t, srv)
			test(t, srv, db, func(lines string) {
				t.Helper()
				for line := range strings.SplitSeq(lines, "; ") {
					var args []any
					for word := range strings.FieldsSeq(line) {
						args = append(args, word)
					}
					if err := send(t.Context(), db, args); err != nil {
						t.Fatalf("%s: %v", line, err)
					}
				}
			})
		})
	}
}

func TestListingsAndMetricsAgreeOnWhatIsAPool(t *testing.T) {
	eachCommandForm(t, func(t *testing.T, srv *server.Server, db *redis.Client, run func(string)) {
		lease := runLine(db, "LEASE GRANT 500000").Val()
		for _, key := range []string{"online", "picked", "declared", "svc:named", "deleted", "retired"} {
			must(t, runLine(db, fmt.Sprint("LEASE DO ", lease, " SADD ", key, " a")).Err())
		}
		run("PICK picked; POOLDECLARE declared; PICK deleted; POOLDRAIN retired b")
		member, err := client.NewPool(db, "registered").Register(t.Context(), "a", client.MemberConfig{TTL: 24 * time.Hour})
		must(t, err)
		defer member.Leave(t.Context())
		expectPools(t, srv, "declared deleted picked registered retired svc:named", 0)
		must(t, runLine(db, "DEBUG FAST-FORWARD 600000").Err())
		awaitPage(t, srv, "/metrics", `pool="deleted"} 1`)
		run("DEL deleted; POOLRETIRE retired; PICKMARK registered a DOWN REASON sick; POOLDRAIN registered a")

		want := "declared picked registered svc:named"
		expectPools(t, srv, want, 4)
		run("POOLUNDRAIN registered a; PICKMARK registered a UP; SADD picked a")
		expectPools(t, srv, want, 2)
	})
}

func TestChangesGiveADrainedMemberNoWeight(t *testing.T) {
	eachCommandForm(t, func(t *testing.T, _ *server.Server, db *redis.Client, run func(string)) {
		weights, cursor := map[string]any{}, "0"
		for _, step := range []struct{ commands, want string }{
			{"ZADD p 2 a 3 b", "map[a:2 b:3]"}, {"POOLDRAIN p a", "map[a:0 b:3]"}, {"ZINCRBY p 2 a", "map[a:0 b:3]"},
			{"ZREM p a; ZADD p 5 a", "map[a:0 b:3]"}, {"POOLUNDRAIN p a", "map[a:5 b:3]"}, {"POOLDRAIN p b; RENAME p q; RENAME q p", "map[a:5 b:0]"},
			{"DEL p; SADD p a b", "map[a:<nil> b:0]"}, {"POOLDRAIN p a; POOLUNDRAIN p b", "map[a:0 b:<nil>]"}, {"POOLCONVERT p", "map[a:0 b:1]"},
		} {
			run(step.commands)
			cursor = followPool(t, db, cursor, weights)
			initial := map[string]any{}
			followPool(t, db, "0", initial)
			if fmt.Sprint(weights) != step.want || fmt.Sprint(initial) != step.want {
				t.Errorf("after %s, the events give %v and the initial state %v; want %s", step.commands, weights, initial, step.want)
			}
		}
	})
}

// followPool applies the next events of the pool p to the values of its members.
func followPool(t *testing.T, db *redis.Client, cursor string, values map[string]any) (next string) {
	reply, err := runLine(db, "CHANGES KEY p FROM "+cursor).Slice()
	must(t, err)
	for _, event := range reply[1].([]any) {
		fields := event.([]any)
		switch member, isMember := fields[3].(string); {
		case fields[1] == "set":
			values[member] = fields[4]
		case isMember:
			delete(values, member)
		case fields[1] == "del":
			clear(values)
		}
	}
	return reply[0].(string)
}

// expectPools takes the sorted names of all pools.
func expectPools(t *testing.T, srv *server.Server, want string, unavailable int) {
	t.Helper()
	find := func(page, pattern string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
			found = append(found, match[1])
		}
		slices.Sort(found)
		return found
	}
	sum := func(page, metric string) (total int) {
		for _, text := range find(page, `\ncoordd_`+metric+`\{.*\} (\d+)`) {
			n, _ := strconv.Atoi(text)
			total += n
		}
		return total
	}
	get := func(path string) string { return httpCall{url: "http://" + srv.HTTPAddr() + path}.do() }
	if got := strings.Join(find(get("/api/pools"), `"name":"([^"]+)"`), " "); got != want {
		t.Errorf("the dashboard lists %s, want %s", got, want)
	}
	testwait.Until(t, fmt.Sprint("metrics of ", unavailable, " unavailable pools among ", want), func() bool {
		page := get("/metrics")
		hasThePools := strings.Join(find(page, `named_pool_unavailable\{.*pool="(.*)"`), " ") == want && sum(page, "pools") == len(strings.Fields(want))
		counts := []int{sum(page, "pools_unavailable"), sum(page, "named_pool_unavailable"), sum(page, "pool_unhealthy_members"), sum(page, "named_pool_unhealthy_members")}
		return hasThePools && slices.Min(counts) == unavailable && slices.Max(counts) == unavailable // each has one unhealthy member
	})
}

func TestOtherSetsDoNotDisplaceTheRecordsOfPools(t *testing.T) {
	db := dial(t, start(t, server.Config{Ephemeral: true}))
	// expire runs a Lua statement for each of 900 members m of a key k, and lets them expire. id is a lease.
	expire := func(key, statement string) {
		lease := runLine(db, "LEASE GRANT 500000").Val()
		script := "local k, id = KEYS[1], ARGV[1] for m = 1, 900 do " + statement + " end return 1"
		must(t, db.Eval(t.Context(), script, []string{key}, lease).Err())
		must(t, runLine(db, "DEBUG FAST-FORWARD 600000").Err())
		testwait.Until(t, "the expiry", func() bool { return db.SCard(t.Context(), key).Val() == 0 })
	}
	records := func(key string) int { return len(runLine(db, "PICKINFO "+key+" FULL").Val().(map[any]any)) }
	const leased = "redis.call('LEASE', 'DO', id, 'SADD', k, m)"
	expire("picked", leased+" redis.call('POOLDECLARE', k)")
	expire("svc:web", leased)
	for i := range 3 {
		expire(fmt.Sprint("cache", i), "redis.call('SADD', k, m) redis.call('PEXPIREMEMBER', k, m, 500000)")
	}
	if got := fmt.Sprint(records("picked"), records("svc:web"), records("cache0")); got != "900 900 0" {
		t.Errorf("caches must displace only each other, but the records are %s", got)
	}
	for i := range 24 {
		expire(fmt.Sprint("online", i), leased)
	}
	if got := fmt.Sprint(records("picked"), records("online0")); got != "900 0" {
		t.Errorf("sets with leased members must displace only each other, but the records are %s", got)
	}
}
