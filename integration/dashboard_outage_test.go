package integration

import (
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

type dashboardAnswer struct {
	body  string
	stale bool
}

// askDashboard returns the answer of each view. None may wait for a leader, which would take the request timeout.
func askDashboard(t *testing.T, addr string, paths []string) map[string]dashboardAnswer {
	t.Helper()
	answers := make([]dashboardAnswer, len(paths))
	var requests sync.WaitGroup
	for i, path := range paths {
		requests.Go(func() {
			response, err := (&http.Client{Timeout: 30 * time.Second}).Get("http://" + addr + "/api/" + path)
			if err != nil {
				t.Error(err)
				return
			}
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			answers[i] = dashboardAnswer{string(body), response.Header.Get("Coordd-Stale") != ""}
		})
	}
	requests.Wait()
	byPath := map[string]dashboardAnswer{}
	for i, path := range paths {
		byPath[path] = answers[i]
	}
	return byPath
}

// Each view shows a node's copy and marks it, or says that the node has none.
func TestDashboardWithoutAQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3", "--request-timeout", "5m"}})
	addr, watched := fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)), c.Nodes[2]
	watched.Args = append(watched.Args, "--http-addr", addr)
	c.StartAll(t)
	c.WaitUpgraded(t)
	lease := watched.Do(t, "LEASE", "GRANT", "3600000", "NAME", "web-4").Str
	for _, command := range []string{
		"LEASE DO ? LOCK backup host:1/? 0", "LEASE DO ? SADD web a:80", "POOLFAIL sick a:80 refused", "QUEUEPUSH mail welcome",
		"RESERVE mail mailer PX 3600000", "SCHEDULE mail digest DELAY 3600000", "LPUSH {mail}:dead bounced",
	} {
		watched.Do(t, strings.Fields(strings.ReplaceAll(command, "?", lease))...)
	}
	of := func(key string) string { return "?id=" + base64.RawURLEncoding.EncodeToString([]byte(key)) }
	views := map[string]string{
		"attention": "sick", "locks": "backup", "pools": "sick", "members" + of("web"): "a:80", "queues": "mail", "leases": "web-4",
		"reserved" + of("mail"): "welcome", "scheduled" + of("mail"): "digest", "dead-letters" + of("mail"): "bounced",
		"failures" + of("mail"): `"items":[]`, "attached?id=" + lease: "backup",
	}
	paths := append(slices.Collect(maps.Keys(views)), "stats", "cluster")
	await := func(what, stats string, isRight func(dashboardAnswer, string) bool) {
		t.Helper()
		cluster.Poll(t, time.Minute, what, func() error {
			answers := askDashboard(t, addr, paths)
			for path, content := range views {
				if !isRight(answers[path], content) {
					return fmt.Errorf("%s: %+v", path, answers[path])
				}
			}
			if !strings.Contains(answers["stats"].body, stats) || strings.Contains(answers["cluster"].body, `"rebalancing":true`) {
				return fmt.Errorf("%s\n%s", answers["stats"].body, answers["cluster"].body)
			}
			return nil
		})
	}
	isCurrent := func(a dashboardAnswer, content string) bool { return !a.stale && strings.Contains(a.body, content) }
	await("current data", `"keys":3,"old-keys":false`, isCurrent)

	for _, n := range c.Others(watched) {
		n.Pause(t) // like a partition, this gives no sign
	}
	await("marked copies", `"keys":3,"old-keys":true`, func(a dashboardAnswer, content string) bool { return a.stale && strings.Contains(a.body, content) })

	c.KillAll(t)
	watched.Start(t)
	cluster.Poll(t, time.Minute, "the HTTP port", func() error {
		response, err := http.Get("http://" + addr + "/")
		if err == nil {
			response.Body.Close()
		}
		return err
	})
	await("no copies", `"keys":null`, func(a dashboardAnswer, _ string) bool { return strings.Contains(a.body, "this node has no copy") })

	for _, n := range c.Others(watched) {
		n.Start(t)
	}
	await("current data again", `"keys":3,"old-keys":false`, isCurrent)
}
