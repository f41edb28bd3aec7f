package dashboard_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/internal/testing/short"
)

func (r *rig) expectTargets(query string, want ...string) {
	r.Helper()
	var groups []struct{ Targets []string }
	if err := json.Unmarshal([]byte(r.get("/api/targets?"+query, 200)), &groups); err != nil || groups == nil {
		r.Fatalf("%s: not a JSON list: %v", query, err)
	}
	var got []string
	for _, g := range groups {
		got = append(got, g.Targets...)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.Errorf("%s: got %d targets %.200q, want %.200q", query, len(got), strings.Join(got, " "), strings.Join(want, " "))
	}
}

func TestPrometheusTargets(t *testing.T) {
	short.Skip(t)
	r := start(t, "6")
	r.run("ZADD svc:web 2.5 a:1 0 http://b/x 1 ::1 1 no/address", "PICKMARK svc:web ::1 DOWN", "SADD svc:db c:1", "SET svc:text x", "SADD other d:1")
	r.run(numbered("SADD many:%[1]d h%[1]d:1", 7000)...)
	r.expectTargets("", "a:1", "b:80", "[::1]", "c:1")
	r.expectTargets("pool=other&pool=svc:db&match=svc:d*", "c:1", "d:1")
	r.expectTargets("match=many:*", numbered("h%d:1", 7000)...)
	r.expectTargets("pool=none")
	r.expectTargets("db=1")
	r.expect("/api/targets", 200, `"__meta_coordd_state":"drained"`, `"__meta_coordd_state":"down"`,
		`{"targets":["a:1"],"labels":{"__meta_coordd_health":"up","__meta_coordd_member":"a:1","__meta_coordd_pool":"svc:web","__meta_coordd_service":"web",`+
			`"__meta_coordd_state":"up","__meta_coordd_weight":"2.5"}}`)
	r.run("POOLDRAIN svc:db c:1", "PICKMARK svc:db c:1 DOWN PX 600000")
	r.expect("/api/targets?pool=svc:db", 200, `"__meta_coordd_health":"down"`, `"__meta_coordd_state":"drained"`)
	for query, text := range map[string]string{"pool=svc:web&pool=svc:text": "svc:text", "pools=a": "unknown parameter", "pool=%zz": "escape", "db=x": "db must"} {
		r.expect("/api/targets?"+query, 400, text)
	}

	r.run("ACL SETUSER db on >pw %R~svc:db +scan +pickinfo", "ACL SETUSER scanner on >pw ~* +scan", "ACL SETUSER default -@all +acl")
	r.expect("/api/targets", 401)
	r.user = "scanner:pw@"
	r.expect("/api/targets", 403, "pickinfo")
	r.user = "db:pw@"
	r.expectTargets("", "c:1")
	if log, err := r.db.Do(t.Context(), "ACL", "LOG").Slice(); strings.Contains(fmt.Sprint(log), "svc:web") || err != nil {
		t.Errorf("ACL LOG has %v (%v)", log, err)
	}
	r.expect("/api/targets?pool=svc:db&pool=svc:web", 403, "NOPERM")
}
