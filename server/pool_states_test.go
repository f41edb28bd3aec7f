package server_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

// The ways in which the member B of the pool P gets a state. P starts with the member A, which stays up. The lease L
// lasts, S expires, and R is revoked. Groups differ by key, so some commands span them.
var poolRoutes = map[string][]string{
	"up": {
		"ZADD P 1 B", "POOLFAIL P B x; ZADD P 1 B", "POOLDRAIN P B; ZADD P 1 B; POOLUNDRAIN P B", "ZADD P 1 B; PICKMARK P B DOWN PX 1000",
		"ZADD P 1 B; PICKMARK P B DOWN; ZREM P B; ZADD P 1 B",
	},
	"down": {"ZADD P 1 B; PICKMARK P B DOWN", "ZADD P 1 B; PICKMARK P B DOWN PX 9000000", "ZADD P 0 B; PICKMARK P B DOWN"},
	"drained": {
		"ZADD P 0 B", "ZADD P -1 B", "ZADD P 1 B; POOLDRAIN P B", "POOLDRAIN P B; LEASE DO L ZADD P 1 B", "POOLDRAIN P B; ZADD P 1 B; PICKMARK P B DOWN",
		"POOLDRAIN P B; ZADD P 1 B; PICKMARK P B UP", "POOLDRAIN P B; DEL P; SADD P A B", "POOLDRAIN P B; ZADD P.new 1 A 1 B; RENAME P.new P",
		"POOLDRAIN P B; SADD P.new A B; SUNIONSTORE P P.new; POOLCONVERT P; DEL P.new", "POOLDRAIN P B; LEASE DO S ZADD P 1 B", "POOLDRAIN P B; POOLFAIL P B x",
	},
	"failed":  {"POOLFAIL P B x", "POOLDRAIN P B; POOLFAIL P B x; POOLUNDRAIN P B"},
	"expired": {"ZADD P 1 B; PEXPIREMEMBER P B 5000", "LEASE DO S ZADD P 1 B", "DEL P; SADD P A; LEASE DO S SADD P B; POOLCONVERT P"},
	"":        {"ZADD P 1 B; ZREM P B", "LEASE DO R ZADD P 1 B", "POOLFAIL P B x; POOLFORGET P B", "POOLFAIL P B x; ZADD P.new 1 A 1 B; RENAME P.new P; ZREM P B"},
}

const memberA, memberB = "10.0.0.1:80", "10.0.0.2:80"

// sweptPool is the result of one route.
type sweptPool struct {
	name, route, state string
	view               *client.PoolView // opened before the route
}

func TestEveryViewAgreesOnAMembersState(t *testing.T) {
	t.Parallel()
	srv := start(t, server.Config{DNSAddr: anyPort, HTTPAddr: anyPort, Ephemeral: true, Settings: map[string]string{"metrics-pools": "*", "groups": "3"}})
	db := redis.NewClient(&redis.Options{Addr: srv.Addr(), PoolSize: 64})
	defer db.Close()
	run := func(line string) string {
		t.Helper()
		reply, err := runLine(db, line).Result()
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return fmt.Sprint(reply)
	}
	names := map[string]string{"A": memberA, "B": memberB, "L": run("LEASE GRANT 9000000"), "S": run("LEASE GRANT 500000"), "R": run("LEASE GRANT 500000")}
	var pools []sweptPool
	for state, routes := range poolRoutes {
		for _, route := range routes {
			p := sweptPool{name: fmt.Sprint("svc:p", len(pools)), route: route, state: state}
			var err error
			p.view, err = client.NewPool(db, p.name).View(t.Context())
			must(t, err)
			defer p.view.Close()
			names["P"] = p.name
			expanded := regexp.MustCompile(`\b[ABLPRS]\b`).ReplaceAllStringFunc("ZADD P 1 A; PICK P; "+route, func(name string) string { return names[name] })
			for line := range strings.SplitSeq(expanded, "; ") {
				run(line)
			}
			pools = append(pools, p)
		}
	}
	run("LEASE REVOKE " + names["R"])
	run("DEBUG FAST-FORWARD 600000")
	for _, p := range pools {
		t.Run(p.route, func(t *testing.T) { p.check(t, srv, db) })
	}
}

func (p sweptPool) check(t *testing.T, srv *server.Server, db *redis.Client) {
	ctx, isUp := t.Context(), p.state == "up"
	whilePresent := p.state // the state in views that show only the set
	if db.Do(ctx, "PTTL", p.name, memberB).Val() == int64(-2) {
		whilePresent = ""
	}
	agree := func(view string, got, want any) {
		if got != want {
			t.Errorf("%s says %v, want %v", view, got, want)
		}
	}
	stateIn := func(command ...any) string {
		member, _ := db.Do(ctx, command...).Val().(map[any]any)[memberB].(map[any]any)
		state, _ := member["state"].(string)
		return state
	}
	agree("PICKINFO", stateIn("PICKINFO", p.name), whilePresent)
	agree("PICKINFO FULL", stateIn("PICKINFO", p.name, "FULL"), p.state)
	for _, rule := range []string{"RR", "RANDOM", "LEAST", "HASH s", "HASH s BOUND 100"} {
		agree("PICK "+rule, strings.Contains(fmt.Sprint(runLine(db, "PICK "+p.name+" "+rule+" COUNT 2").Val()), memberB), isUp)
	}
	agree("DNS", strings.Contains(lookUp(srv, strings.TrimPrefix(p.name, "svc:")+".coordd.", dns.TypeA), "10.0.0.2"), isUp)

	get := func(path string) string { return httpCall{url: "http://" + srv.HTTPAddr() + path}.do() }
	stateAfter := func(page, pattern string) string {
		return append(regexp.MustCompile(pattern).FindStringSubmatch(page), "", "")[1]
	}
	agree("HTTP discovery", stateAfter(get("/api/targets?pool="+p.name), memberB+`"[^}]*_state":"(\w+)"`), whilePresent)
	listed := get("/api/pools?match=" + url.QueryEscape(p.name))
	agree("the dashboard's members", stateAfter(get("/api/members?id="+stateAfter(listed, `"id":"([^"]+)"`)), memberB+`"[^}]*"state":"(\w+)"`), p.state)

	counts := map[string]int{"up": 1, "down": 0, "drained": 0}
	if p.state != "" {
		counts[p.state]++
	}
	states, _ := json.Marshal(counts)
	agree("the dashboard's list", stateAfter(listed, `"states":({[^}]*})`), string(states))
	testwait.Until(t, "the metrics", func() bool {
		page := get("/metrics")
		return !slices.ContainsFunc([]string{"up", "down", "drained", "failed", "expired"}, func(state string) bool {
			return !strings.Contains(page, fmt.Sprintf(`pool=%q,state=%q} %d`, p.name, state, counts[state]))
		})
	})
	testwait.Until(t, "the package's view", func() bool { return p.view.States()[memberB] == whilePresent })
	agree("its weight", p.view.Members()[memberB] > 0, isUp || p.state == "down" && !strings.Contains(p.route, " 0 "))
}

func TestMetricsShowAPoolThatServesNobody(t *testing.T) {
	short.Keep(t)
	srv := start(t, server.Config{HTTPAddr: anyPort, Ephemeral: true, Settings: map[string]string{"metrics-pools": "web"}})
	db := dial(t, srv)
	for _, step := range []struct {
		commands    string
		unavailable int
	}{
		{"SADD cache a; PEXPIREMEMBER cache a 1; DEBUG FAST-FORWARD 5; POOLFAIL web a sick", 1},
		{"SADD web a; PICK web", 0},
		{"POOLDRAIN web a", 1},
	} {
		for line := range strings.SplitSeq(step.commands, "; ") {
			must(t, runLine(db, line).Err())
		}
		awaitPage(t, srv, "/metrics", fmt.Sprintf(`coordd_named_pool_unavailable{db="0",group="1",pool="web"} %d`, step.unavailable))
		awaitPage(t, srv, "/metrics", fmt.Sprintf(`coordd_pools_unavailable{group="1"} %d`, step.unavailable))
	}
}
