package load

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/check/changefeed"
	"coordd/resp"
)

// parseLeaseHistory reads "ms action target result; ...", after a grant at time 0. A
// target's first letter is its hash tag, and "-" is the lease. A request takes 1 ms,
// unless its time is written as "call-return".
func parseLeaseHistory(t *testing.T, text string, severalGroups bool) []leaseOp {
	const ms = int64(time.Millisecond)
	ops := []leaseOp{{ret: ms, action: renewLease, result: present}}
	for line := range strings.SplitSeq(text, ";") {
		op := leaseOp{severalGroups: severalGroups}
		var times string
		if _, err := fmt.Sscan(line, &times, &op.action, &op.target, &op.result); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if n, _ := fmt.Sscanf(times, "%d-%d", &op.call, &op.ret); n < 2 {
			op.ret = op.call + 1
		}
		op.call, op.ret = op.call*ms, op.ret*ms
		if op.target = strings.TrimPrefix(op.target, "-"); op.target != "" {
			op.tag = op.target[:1]
		}
		ops = append(ops, op)
	}
	return ops
}

func TestLeaseHistory(t *testing.T) {
	const early, late, returned = "had to last", "had to end", "returned"
	const lateAttachment = "10 attach a1 present; 990-1100 attach a2 present; 1110 probe a1 absent; "
	for _, c := range []struct {
		name, history, want string
		wrongClock, groups  bool
		cut, outage         span // ms
	}{
		{name: "expiry", history: "10 attach a present; 500 renew - present; 1490 probe a present; 1510 probe a absent; 1520 renew - absent"},
		{name: "lease ends early", history: "500 renew - present; 1400 probe - absent", want: early},
		{name: "attachment ends early", history: "10 attach a present; 500 renew - present; 1400 probe a absent", want: early},
		{name: "live lease refused", history: "10 attach a absent", want: early},
		{name: "live lease not revoked", history: "10 revoke - absent", want: early},
		{name: "renewal after an attachment ended", history: "10 attach a present; 1100 probe a absent; 1200 renew - present", want: early},
		{name: "attachment ends before the lease", history: "10 attach a present; 1100 probe a absent; 1200 probe - present", want: returned},
		{name: "lost attach", history: "10 attach a unknown; 20 probe a absent; 30 probe a present"},
		{name: "unknown attach that was seen", history: "10 attach a unknown; 20 probe a present; 30 probe a absent", want: early},
		{name: "revocation", history: "10 attach a present; 20 revoke - present; 30 probe a present; 40 probe a absent"},
		{name: "unknown revocation", history: "20 revoke - unknown; 30 probe - present; 40 probe - absent"},
		{name: "lease survives revocation", history: "20 revoke - present; 30 probe - present", want: returned},
		{name: "attachment survives revocation", history: "10 attach a present; 20 revoke - present; 1100 probe a present", want: late},
		{name: "lease lasts too long", history: "2100 probe - present", want: late},
		{name: "attachment lasts too long", history: "10 attach a present; 2100 probe a present", want: late},
		{name: "cut link", history: "10 attach a present; 2900 probe a present", cut: span{1500, 3000}},
		{name: "after a cut link", history: "10 attach a present; 3100 probe a present", cut: span{1500, 3000}, want: late},
		{name: "link cut too late", history: "10 attach a present; 2900 probe a present", cut: span{2500, 3000}, want: late},
		{name: "cut link does not extend the lease", history: "2900 probe - present", cut: span{1500, 3000}, want: late},
		{name: "slot move", history: "2900 probe - present", outage: span{500, 1500}},
		{name: "after a slot move", history: "3100 probe - present", outage: span{500, 1500}, want: late},
		{name: "slot move does not shorten", history: "900 probe - absent", outage: span{500, 1500}, want: early},
		{name: "outage", history: "10 attach a present; 5000 probe a present", outage: span{20, 5000}},
		{name: "outage does not shorten", history: "900 probe - absent", outage: span{20, 5000}, want: early},
		{name: "delayed renewal", history: "500 renew - unknown; 2900 probe - present"},
		{name: "a renewal is applied once", history: "500 renew - unknown; 4100 probe - present", want: late},
		{name: "lost renewal", history: "500 renew - unknown; 1010 probe - absent"},
		{name: "lease returns", history: "1010 probe - absent; 1020 probe - present", want: returned},
		{name: "attachment returns", history: "10 attach a present; 1010 probe a absent; 1020 probe a present", want: returned},
		{name: "end is not atomic", history: "10 attach a1 present; 20 attach a2 present; 1010 probe a1 absent; 1020 probe a2 present", want: returned},
		{name: "another group follows", history: "10 attach a present; 20 attach b present; 1010 probe a absent; 1020 probe b present"},
		{name: "refusal before the group follows", history: "10 attach a1 present; 1010 attach a2 absent; 1020 probe a1 present"},
		{name: "late attachment", history: lateAttachment + "1120 probe a2 present; 1130 probe a2 absent", groups: true},
		{name: "late attachment in one group", history: lateAttachment + "1120 probe a2 present", want: returned},
		{name: "late attachment returns", history: lateAttachment + "1120 probe a2 absent; 1130 probe a2 present", groups: true, want: returned},
		{name: "late attachment ends first", history: "10 attach a1 present; 990-1100 attach a2 present; 1110 probe a2 absent; 1120 probe a1 present", groups: true, want: returned},
		{name: "attachment just in time", history: "10 attach a1 present; 990-997 attach a2 present; 1110 probe a1 absent; 1120 probe a2 present", groups: true, want: returned},
		{name: "lease outlasts the arrival", history: "10 attach a1 present; 990-1100 attach a2 present; 1105 probe - present; 1110 probe a1 absent; 1120 probe a2 present", groups: true, want: returned},
		{name: "neighbour outlasts the arrival", history: "10 attach a1 present; 990-1100 attach a2 present; 1105 probe a1 present; 1110 probe a1 absent; 1120 probe a2 present", groups: true, want: returned},
		{name: "attachment after the end", history: "10 attach a1 present; 1010 probe a1 absent; 1020 attach a2 present", groups: true, want: returned},
		{name: "attachment after the deadline", history: "2100 attach a present", groups: true, want: late},
		{name: "very late attachment", history: "990-3000 attach a present; 3990 probe a present", groups: true},
		{name: "very late attachment stays", history: "990-3000 attach a present; 4010 probe a present", groups: true, want: late},
		{name: "unknown attach arrives late", history: "990 attach a unknown; 2500 probe a absent; 3000 probe a present; 3990 probe a present", groups: true},
		{name: "unknown attach stays", history: "990 attach a unknown; 3000 probe a present; 4010 probe a present", groups: true, want: late},
		{name: "wrong clock, early", history: "500 probe - absent", wrongClock: true},
		{name: "wrong clock, late", history: "10 renew - unknown; 5000 probe - present", wrongClock: true},
		{name: "wrong clock, returns", history: "500 probe - absent; 600 probe - present", wrongClock: true, want: returned},
	} {
		clock := &Clock{cuts: []span{{c.cut.from * 1e6, c.cut.to * 1e6}}, recorded: delays{outages: []span{{c.outage.from * 1e6, c.outage.to * 1e6}}}}
		if c.wrongClock {
			clock.Disturb(clock.start)
		}
		err := checkLeaseHistory(clock, time.Second, parseLeaseHistory(t, c.history, c.groups))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestAttachmentEvents(t *testing.T) {
	a := &attachment{key: "pool", member: "m", acked: true}
	for kinds, good := range map[string]bool{"set expire": true, "set": false, "expire": false, "set del": false, "set expire expire": false} {
		events := []changefeed.Event{{Kind: "expire", Key: "pool", Member: "other"}}
		for kind := range strings.FieldsSeq(kinds) {
			events = append(events, changefeed.Event{Kind: kind, Key: "pool", Member: "m"})
		}
		if err := a.checkEvents(events); (err == nil) != good {
			t.Errorf("%s: %v", kinds, err)
		}
	}
}

func TestReservedItemIsNeitherLostNorCopied(t *testing.T) {
	for _, c := range []struct {
		ready, reserved int64
		exists, good    bool
	}{{0, 1, true, true}, {1, 0, false, true}, {0, 0, false, false}, {1, 1, false, false}} {
		reply := resp.Array(resp.Bulk("ready"), resp.Int(c.ready), resp.Bulk("reserved"), resp.Int(c.reserved))
		if exists, err := (&attachment{isQueue: true}).exists(reply); exists != c.exists || (err == nil) != c.good {
			t.Errorf("%+v: got %v, %v", c, exists, err)
		}
	}
}
