package dashboard_test

import (
	"fmt"
	"slices"
	"testing"
)

func TestTheSelectedItemIsOnTheFirstPage(t *testing.T) {
	r := start(t, "3")
	names := append(numbered("web-%d", 300), "web", "w[e]b*", "a\\\xff")
	var leases []string
	for _, name := range names {
		r.run("POOLFAIL "+name+" a refused", "SELECT 1", "QUEUEPUSH "+name+" job", "SELECT 0")
		leases = append(leases, grant(r, r.db))
	}
	for i := len(names) - 10; i < len(names); i++ {
		selected := fmt.Sprintf(`"id":%q`, id(names[i])[len("id="):])
		r.expect("/api/pools?limit=2&"+id(names[i]), 200, selected)
		r.expect("/api/queues?db=1&limit=2&"+id(names[i]), 200, selected)
		r.expect("/api/leases?limit=2&id="+leases[i], 200, leases[i])
	}
	r.expect("/api/pools?match=none&"+id("gone"), 200, `"items":[]`)
}

func TestMembersWithoutTrafficComeFirst(t *testing.T) {
	r := start(t, "1")
	r.run("ZADD web 1 a 1 down 1 drained 0 weightless", "PICKMARK web down DOWN", "POOLDRAIN web drained", "POOLDRAIN web zero", "POOLFAIL web x refused")
	if got, want := r.list("/api/members?"+id("web"), 2), []string{"x", "zero", "down", "drained", "weightless", "a"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.expect("/api/pools", 200, `"drained":3`, `"zero-weight":1`, `"infinite-weight":0`)
	r.run("ZADD web inf down", "POOLDRAIN web weightless")
	r.expect("/api/pools", 200, `"drained":3`, `"zero-weight":0`, `"infinite-weight":1`)
}

func TestALockWithoutATTLTellsWhetherItHasALease(t *testing.T) {
	r := start(t, "3")
	r.run("LEASE DO "+grant(r, r.db)+" LOCK leased me 0", "LOCK persisted me 600000", "PERSIST persisted")
	r.expect("/api/locks?match=leased", 200, `"ttl":-1`, `"leased":1`)
	r.expect("/api/locks?match=persisted", 200, `"ttl":-1`, `"leased":0`)
}

func TestAStackTraceKeepsItsLines(t *testing.T) {
	r := start(t, "1")
	r.run("QUEUEPUSH mail a", "RESERVE mail w PX 600000", "DEADLETTER mail 1 ERROR boom\r\n\tat\x1b\nend")
	for _, list := range []string{"failures", "dead-letters"} {
		r.expect("/api/"+list+"?"+id("mail"), 200, `"error":"boom\n    at\\x1b\nend"`)
	}
}
