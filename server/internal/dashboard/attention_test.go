package dashboard_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"coordd/internal/testing/short"
)

// expectAttention compares the findings, as "KIND DB/NAME", and then the notices.
func (r *rig) expectAttention(want ...string) {
	r.Helper()
	type findings struct {
		Items []struct {
			DB   int
			Name string
		}
	}
	var report struct {
		Pools, Backlogs, Paused, Dead findings
		Notices                       []string
	}
	if err := json.Unmarshal([]byte(r.get("/api/attention", 200)), &report); err != nil {
		r.Fatal(err)
	}
	var got []string
	for i, list := range []findings{report.Pools, report.Backlogs, report.Paused, report.Dead} {
		for _, item := range list.Items {
			got = append(got, fmt.Sprintf("%s %d/%s", []string{"pool", "backlog", "paused", "dead"}[i], item.DB, item.Name))
		}
	}
	if got := strings.Join(append(got, report.Notices...), "\n"); got != strings.Join(want, "\n") {
		r.Errorf("got\n%s\nwant %q", got, want)
	}
}

func TestAttention(t *testing.T) {
	r := start(t, "3")
	r.expectAttention()
	r.run(
		"ZADD svc:up 1 a", "ZADD svc:zero 0 a", "ZADD svc:infinite 1 a inf b", "ZADD ranking 0 a", "SADD marked a", "PICKMARK marked a DOWN",
		"SADD drained a", "POOLDRAIN drained a", "POOLFAIL é[*\xff a refused",
		"QUEUEPUSH forgotten a", "QUEUEPUSH paused a", "QUEUEPAUSE paused", "QUEUEPAUSE empty", "QUEUEPUSH busy a", "QUEUEPUSH busy b", "RESERVE busy w PX 600000",
		"EVAL redis.call('RESERVE',KEYS[1],'w','PX',1000);return(1) 1 asked", "QUEUEPUSH asked a",
		"QUEUEPUSH mail a", "RESERVE mail w PX 600000", "LPUSH {mail}:dead a",
		"SELECT 15", "POOLFAIL far a refused", "SELECT 0",
	)
	r.expectAttention("pool 0/drained", "pool 0/marked", "pool 0/svc:infinite", "pool 0/svc:zero", `pool 0/é[*\xff`, "pool 15/far",
		"backlog 0/forgotten", "paused 0/paused", "dead 0/mail")

	r.run("ACL SETUSER some on >pw %R~f* +@read", "ACL SETUSER pools on >pw %R~m* +poolscan")
	r.user = "some:pw@"
	r.expectAttention("pool 15/far", "backlog 0/forgotten")
	r.user = "pools:pw@"
	r.expectAttention("pool 0/marked", "The search of queues needs permission for QUEUESCAN.")
	if log, err := r.db.Do(t.Context(), "ACL", "LOG").Slice(); len(log) > 0 || err != nil {
		t.Errorf("ACL LOG has %v (%v)", log, err)
	}
}

func TestAttentionIsBounded(t *testing.T) {
	short.Skip(t)
	r := start(t, "1")
	r.run(numbered("POOLFAIL pool:%d a refused", 25)...)
	if body := r.get("/api/attention", 200); strings.Count(body, `"db"`) != 10 || !strings.Contains(body, `"total":25`) {
		t.Errorf("got %s", body)
	}
	r.run("SELECT 3")
	for batch := range 105 {
		r.run("MSET " + strings.Join(numbered(fmt.Sprint(batch, ":%d v"), 10_000), " "))
	}
	r.expect("/api/attention", 200, "The search of pools is incomplete in database 3")
}
