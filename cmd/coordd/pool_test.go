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
		{"show web", `\nabsent +drained +- +- +- +- +` + time + ` +-\nb +drained +1 +0 +0 +- +` + time + ` +upgrade\na +up +1 +0 +0 +\d+m\d+s +- +-\n$`},
		{"show web --match b --json", `(?s)^\[\s*\{[^{]*"member": "b"[^{]*"reason": "upgrade"[^{]*\]\n$`},
		{"show zone", `failed .*` + regexp.QuoteMeta(`"\x1b[2Jstatus 503"`)},
		{"show missing --json", `^\[\]\n$`},
		{"undrain web b", `^ended the drain of b in web\n$`},
		{"undrain web b", `^exit 1: b in web has no drain`},
		{"convert web", `^web takes weights now\n$`},
		{"convert web --json", `"converted": 0`},
		{"convert missing", `^exit 1: there is no pool missing`},
		{"show text", `^exit 1: .*WRONGTYPE`},
		{"drain text a", `^exit 1: .*WRONGTYPE`},
		{"drain web", `^exit 2: drain needs a POOL and a MEMBER`},
		{"list web", `^exit 2: unexpected argument`},
		{"", `^exit 2: expected list`},
	} {
		r.expect(step[0], "", step[1])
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
	r.expect("--match rep* --json", "", `(?s)"holders": \[\s*\{\s*"age": \d+,\s*"owner": "host:1".*"waiters": \[\s*"host:2"\s*\]`)
	r.expect("report", "", `^exit 2: unexpected argument`)
}

func TestPoolAndLocksNameTheFeatureVersion(t *testing.T) {
	r := newCLIRig(t, "", map[string]string{"max-feature-version": "6"})
	for _, line := range []string{"pool list", "pool show web", "pool drain web a", "pool undrain web a", "pool convert web", "locks"} {
		r.expect(line, "", `^exit 1: .* feature version 7`)
	}
}
