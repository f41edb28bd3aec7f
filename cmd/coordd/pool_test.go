package main

import (
	"regexp"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
)

func TestPoolSubcommands(t *testing.T) {
	r := newCLIRig(t, "pool", map[string]string{"groups": "3"})
	r.do("SADD", "web", "a", "b")
	r.do("EXPIREMEMBER", "web", "a", 600)
	r.do("SADD", "plain", "a")
	r.do("SET", "text", "a")
	r.do("POOLFAIL", "zone", "c", "\x1b[2Jstatus 503")
	const time = `20\d\d-\S+`
	for _, step := range [][2]string{
		{"drain web b --reason upgrade", `^drained b in web\n$`},
		{"drain web b --json", `"drained": 0`},
		{"drain web absent", `^drained absent in web; it is not in the pool now`},
		{"list", `^POOL +UP +DOWN +DRAINED +FAILED +EXPIRED\nzone +0 +0 +0 +1 +0\nweb +1 +0 +2 +0 +0\n$`},
		{"list --all --match p* --json", `"name": "plain"`},
		{"show web", `\nabsent +drained +- +- +- +- +` + time + ` +- +absent\nb +drained +1 +0 +0 +- +` + time + ` +upgrade +up\na +up +1 +0 +0 +\d+m\d+s +- +- +up\n$`},
		{"show web --match b --json", `(?s)^\[\s*\{[^{]*"member": "b"[^{]*"reason": "upgrade"[^{]*\]\n$`},
		{"show zone", `failed .*` + regexp.QuoteMeta(`"\x1b[2Jstatus 503"`)},
		{"show web --match none --json", `^\[\]\n$`},
		{"undrain web b", `^ended the drain of b in web\n$`},
		{"undrain web b", `^exit 1: b in web has no drain`},
		{"convert web", `^web takes weights now\n$`},
		{"convert web --json", `"converted": 0`},
		{"convert missing", `^exit 1: database 2 has no pool missing`},
		{"show text", `^exit 1: .*WRONGTYPE`},
		{"drain text a", `^exit 1: .*WRONGTYPE`},
		{"drain web", `^exit 2: drain needs a POOL and a MEMBER`},
		{"list web", `^exit 2: unexpected argument`},
		{"", `^exit 2: expected list`},
	} {
		r.expect(step[0], "", step[1])
	}
}

func TestPoolListingsShowHealthBesideADrain(t *testing.T) {
	const since = ` since 20\d\d-\S+`
	r := newCLIRig(t, "pool", nil)
	r.do("SADD", "web", "a")
	r.do("PICKMARK", "web", "a", "DOWN")
	r.do("POOLFAIL", "web", "b", "status 503")
	r.expect("show web", "", `\na +down .* down\nb +failed .* status 503 +failed\n$`)
	r.do("POOLDRAIN", "web", "a", "REASON", "deploy")
	r.do("POOLDRAIN", "web", "b", "REASON", "deploy")
	r.expect("list", "", `\nweb +0 +1 +2 +1 +0\n$`)
	r.expect("show web", "", `\na +drained .* deploy +down`+since+`\nb +drained .* deploy +failed`+since+`: status 503\n$`)
}

func TestPoolForgetAndRetire(t *testing.T) {
	r := newCLIRig(t, "pool", map[string]string{"groups": "3"})
	for _, pool := range []string{"web", "w[e]b", "plain"} {
		r.do("ZADD", pool, 1, "live")
	}
	for _, pool := range []string{"web", "w[e]b", "empty"} {
		r.do("POOLFAIL", pool, "failed", "refused")
		r.do("POOLFAIL", pool, "both", "refused")
		r.do("POOLDRAIN", pool, "both")
		r.do("POOLDRAIN", pool, "drained")
		r.do("POOLDRAIN", pool, "live")
	}
	r.do("SET", "text", "a")
	for _, step := range [][3]string{
		{"forget web failed", "", `^forgot failed in web: ended its record\n$`},
		{"forget web drained", "", `^forgot drained in web: ended its drain\n$`},
		{"forget web both", "", `^forgot both in web: ended its record and its drain\n$`},
		{"forget empty both --json", "", `(?s)"forgotten": 1.*"undrained": 1`},
		{"forget web both", "", `^exit 1: both in web is not listed`},
		{"forget missing a", "", `^exit 1: a in missing is not listed`},
		{"forget web live", "", `^exit 1: live is still in web`},
		{"forget text a", "", `^exit 1: .*WRONGTYPE`},
		{"forget web", "", `^exit 2: forget needs a POOL and a MEMBER`},
		{"show web", "", `^MEMBER.*\nlive +drained.*\n$`},
		{"retire empty", "", `^retired empty\n$`},
		{"retire empty", "", `^exit 1: database 2 has no pool empty`},
		{"retire plain --yes", "", `^exit 1: database 2 has no pool plain`},
		{"retire text --yes", "", `^exit 1: database 2 has no pool text`},
		{"retire web", "", `^exit 1: not confirmed`},
		{"retire web", "y\n", `^retired web, and deleted its members\n$`},
		{"retire w[e]b --yes --json", "", `(?s)"deleted": 1.*"retired": 1`},
		{"retire", "", `^exit 2: retire needs a POOL`},
		{"list --all", "", `^POOL.*\nplain .*\n$`},
	} {
		r.expect(step[0], step[1], step[2])
	}
}

func TestLocksListing(t *testing.T) {
	r := newCLIRig(t, "locks", map[string]string{"groups": "3"})
	r.expect("--json", "", `^\[\]\n$`)
	r.do("LOCK", "catalog", "r1", 600_000, "SHARED")
	r.do("LOCK", "catalog", "r2", 600_000, "SHARED")
	r.do("LOCK", "report", "host:1", 600_000)
	waiter := redis.NewClient(&redis.Options{Addr: r.addr, DB: 2, ReadTimeout: -1})
	defer waiter.Close()
	go waiter.Do(t.Context(), "LOCK", "report", "host:2", 1000, "WAIT", 0) // ends with Close
	testwait.Until(t, "the waiter", func() bool { return r.do("LOCKINFO", "report").(map[any]any)["waiting"] == int64(1) })
	const held = ` +\d+ +\d+s +\d+m\d+s +`
	r.expect("", "", `^LOCK .* WAITING\nreport +exclusive +host:1`+held+`1: host:2\ncatalog +shared \(2\) +r1`+held+`-\ncatalog +shared \(2\) +r2`+held+`-\n$`)
	r.expect("--match rep* --json", "", `(?s)"holders": \[\s*\{\s*"age": \d+,\s*"leased": 0,\s*"owner": "host:1".*"waiters": \[\s*"host:2"\s*\]`)
	r.expect("report", "", `^exit 2: unexpected argument`)
}
