package commands_test

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// renewalCases create something that expires after 10 s, and renew it for that long. # is a token, ticket or ID.
var renewalCases = []struct {
	create, renew string
	exists        string // replies 1 until it expires
}{
	{"LOCK k me 10000", "LOCK k me 10000 TOKEN #", "EXISTS k"},
	{"SADD k m; EXPIREMEMBER k m 10", "EXPIREMEMBER k m 10", "EXISTS k"},
	{"SADD k m; EXPIREMEMBER k m 10", "EXPIREMEMBER k m 10 S", "EXISTS k"},
	{"SADD k m; EXPIREMEMBER k m 10", "expiremember k m 10000 ms", "EXISTS k"},
	{"SADD k m; EXPIREMEMBER k m 10", "PEXPIREMEMBER k m 10000 LEASE 0", "EXISTS k"},
	{"RPUSH k item; RESERVE k me PX 10000", "EXTEND k # PX 10000", "ACK k #"},
	{"LEASE GRANT 10000; LEASE DO # SET k v", "LEASE RENEW #", "EXISTS k"},
}

// renewalRig runs commands in which # is the token, ticket or ID that the setup has returned.
type renewalRig struct {
	testnode.Node
	handle string
}

func newRenewalRig(t *testing.T, create string) *renewalRig {
	r := &renewalRig{}
	r.Start(testnode.Config{})
	for line := range strings.SplitSeq(create, ";") {
		reply := r.do(line)
		if reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
		for len(reply.Elems) > 0 {
			reply = reply.Elems[0]
		}
		if reply.Str != "OK" {
			r.handle = testnode.Text(reply)
		}
	}
	return r
}

func (r *renewalRig) args(line string) []string {
	return strings.Fields(strings.ReplaceAll(line, "#", r.handle))
}

func (r *renewalRig) do(line string) resp.Reply { return r.Apply(r.args(line)) }

func (r *renewalRig) earlyReply(renewal string) string {
	return string(r.Engine.EarlyReply(core.EncodeCommand(nil, 0, r.args("coordd.renew "+renewal))))
}

func TestEveryRenewalHasItsFactsAndACase(t *testing.T) {
	r, tested := newRenewalRig(t, "LOCK k me 1000"), map[*core.Spec]bool{}
	for _, c := range renewalCases {
		spec, _ := r.Table.Resolve(r.args(c.renew))
		tested[spec] = true
	}
	for _, spec := range append(r.Table.All(), r.Table.LookupSub("lease", "renew")) {
		switch described := spec.Renewal != nil; {
		case described != tested[spec]:
			t.Errorf("%s: has a Renewal: %v, has a case: %v", spec.Name, described, tested[spec])
		case described && !spec.Is(trait.Renews), spec.TakesEarly != nil && !described:
			t.Errorf("%s: TakesEarly requires Renewal, which requires trait.Renews", spec.Name)
		}
	}
}

func TestALateRenewalCountsFromItsReply(t *testing.T) {
	for _, c := range renewalCases {
		for after, want := range map[int64]int64{9_999: 1, 10_001: 0} {
			r := newRenewalRig(t, c.create)
			r.Advance(4000)
			r.do("coordd.postpone 1 500")
			r.do("coordd.renew-late 5000 " + c.renew) // a second more than has passed, so the TTL is the limit
			r.Advance(after)
			if got := r.do(c.exists); got.Int != want {
				t.Errorf("%s: after %d ms, %s replies %s", c.renew, after, c.exists, testnode.Text(got))
			}
		}
	}
}

func TestOnlyALossIsRememberedForEarlyReplies(t *testing.T) {
	const committed = "+COMMITTED\r\n"
	for _, c := range renewalCases {
		r := newRenewalRig(t, c.create)
		if reply := r.do("coordd.renew " + c.renew); reply.Int <= 0 || r.earlyReply(c.renew) != committed {
			t.Errorf("%s: after the reply %s, the early one is %q", c.renew, testnode.Text(reply), r.earlyReply(c.renew))
		}
		if invalid := strings.Replace(c.renew, " 10", " x", 1); invalid != c.renew {
			if reply := r.do("coordd.renew " + invalid); !reply.IsError() || r.earlyReply(c.renew) != committed {
				t.Errorf("%s: after the reply %s, the early one is %q", invalid, testnode.Text(reply), r.earlyReply(c.renew))
			}
		}
		r.Advance(20_000)
		for _, then := range []string{"DEL k", "SET k string"} {
			r.do(then)
			refusal := string(r.do("coordd.renew "+c.renew).Append(nil, resp.Wire))
			otherTTL := strings.Replace(c.renew, " 10", " 20", 1)
			if got := r.earlyReply(otherTTL); got != refusal || got == committed {
				t.Errorf("%s after %s: the early reply is %q, want %q", otherTTL, then, got, refusal)
			}
		}
	}
}
