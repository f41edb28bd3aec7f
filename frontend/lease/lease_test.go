package lease_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
)

func TestLeaseEndsExactlyOnTimeWithAllItsAttachments(t *testing.T) {
	run(t, 1, func(f *fixture) {
		id := f.grant(0, 1000)
		f.do("LPUSH jobs a b c")
		f.do("ZADD pool 1 stays")
		for _, command := range []string{
			"SET key v PX 0", "SADD set m", "HSET hash f v", "LOCK lock me 0", "RESERVE jobs w PX 0 COUNT 2", "PICK pool LEAST PX 0", "ZADD pool 1 goes",
		} {
			f.do("LEASE DO %s %s", id, command)
		}
		f.want("-1", "TTL key")
		f.want("-1", "TTL lock")
		f.pass(900)
		f.want("1000", "LEASE RENEW %s", id)
		f.pass(999)
		f.want("4", "EXISTS key set hash lock")
		f.want("[id "+id+" name  user default granted-ttl 1000 ttl 1 attachments 8...", "LEASE INFO %s", id)
		f.pass(1)
		f.want("0", "EXISTS key set hash lock")
		f.want("[c b a]", "LRANGE jobs 0 -1")
		f.want("[stays]", "ZRANGE pool 0 -1")
		if info := f.do("PICKINFO pool"); !strings.Contains(info, "outstanding 0") {
			t.Errorf("the ticket is still out: %s", info)
		}
		for _, command := range []string{"RENEW %s", "REVOKE %s", "INFO %s", "DO %s SET key v"} {
			f.want("NOLEASE...", "LEASE "+command, id)
		}
		if n := f.hiddenKeys(0); n != 0 {
			t.Errorf("%d hidden keys remain", n)
		}
	})
}

// Each case runs under lease $A, then something else, and is checked after $A is revoked.
func TestLastWriterOwnsAnAttachment(t *testing.T) {
	for _, c := range []struct{ leased, then, check, want string }{
		{"SET k 1", "SET k 2", "GET k", "2"},
		{"SET k 1", "LEASE DO $B SET k 2", "GET k", "2"},
		{"SET k 1", "LEASE DO $B SET k 2 NX", "GET k", "nil"},
		{"SET k 1", "DEL k; SET k 2 KEEPTTL", "GET k", "2"},
		{"SET k 1", "DEL k; SADD k m", "SCARD k", "1"},
		{"SET k 1", "FLUSHALL; INCR k", "GET k", "1"},
		{"SET k 1", "INCR k; APPEND k 0; SET k 5 KEEPTTL; PERSIST k", "GET k", "nil"},
		{"SET k 1", "RENAME k j; INCR k", "MGET k j", "[1 nil]"},
		{"SET k 1", "COPY k j", "EXISTS k j", "0"},
		{"SET k 1", "SWAPDB 0 1; INCRBY k 7", "GET k", "7"},
		{"SET k 1", "SWAPDB 0 1", "SWAPDB 0 1; GET k", "nil"},
		{"SADD k a b", "SADD k a", "SMEMBERS k", "[a]"},
		{"SADD k a b", "LEASE DO $B SADD k b", "SMEMBERS k", "[b]"},
		{"SADD k a b", "SET k 1", "GET k", "1"},
		{"ZADD k 1 a 1 b", "ZADD k 1 a", "ZRANGE k 0 -1", "[a]"},
		{"ZADD k 1 a 1 b", "ZADD k XX 0 a; ZINCRBY k 2 b; ZADD k NX 5 a", "EXISTS k", "0"},
		{"ZADD k 1 a 1 b", "ZREM k a; ZINCRBY k 1 a", "ZRANGE k 0 -1", "[a]"},
		{"HSET k a 1 b 1", "HSET k a 2; HINCRBY k b 1", "HGETALL k", "[a 2]"},
		{"LOCK k me 0", "LOCK k me 5000", "PTTL k", "5000"},
		{"LOCK k me 0", "UNLOCK k me; LOCK k you 5000", "PTTL k", "5000"},
		{"LOCK k me 0", "LEASE DO $B LOCK k me 0", "PTTL k", "-1"},
		{"LOCK k me 0 SHARED", "LOCK k you 5000 SHARED", "PTTL k", "5000"},
		{"RESERVE q w PX 0", "ACK q 3", "LLEN q", "0"},
		{"RESERVE q w PX 0", "NACK q 3 DELAY 5000", "LLEN q", "0"},
		{"RESERVE q w PX 0", "EXTEND q 3 PX 5000", "LLEN q", "1"},
	} {
		t.Run(c.leased+", "+c.then, func(t *testing.T) {
			run(t, 1, func(f *fixture) {
				a, b := f.grant(0, 1000), f.grant(0, 1000)
				all := func(commands string) (reply string) {
					for command := range strings.SplitSeq(strings.ReplaceAll(commands, "$B", b), ";") {
						if reply = f.do("%s", command); strings.HasPrefix(reply, "ERR") {
							f.t.Fatalf("%s: %s", command, reply)
						}
					}
					return reply
				}
				all("LPUSH q item; LEASE DO " + a + " " + c.leased + ";" + c.then + "; LEASE REVOKE " + a)
				if got := all(c.check); got != c.want {
					f.t.Errorf("%s: got %s, want %s", c.check, got, c.want)
				}
				if f.do("LEASE REVOKE %s", b); f.hiddenKeys(0) != 0 {
					f.t.Errorf("%d hidden keys remain", f.hiddenKeys(0))
				}
			})
		})
	}
}

// A long-lived lease must not grow with what has ended by itself.
func TestAttachmentWithATTLLeavesItsLease(t *testing.T) {
	run(t, 1, func(f *fixture) {
		id := f.grant(0, 60_000)
		f.do("LPUSH jobs a")
		f.do("SADD pool a")
		for _, command := range []string{"SET key v PX 10", "LOCK lock me 10", "RESERVE jobs w PX 10", "PICK pool LEAST PX 10", "SADD set m"} {
			f.do("LEASE DO %s %s", id, command)
		}
		f.do("PEXPIREMEMBER set m 10")
		f.pass(10)
		if info := f.do("LEASE INFO %s", id); !strings.HasSuffix(info, "attachments 0 attached []]") {
			t.Error(info)
		}
	})
}

func TestTimeWithoutALeaderIsAdded(t *testing.T) {
	run(t, 1, func(f *fixture) {
		id := f.grant(0, 1000)
		f.do("LEASE DO %s SET key v", id)
		if !f.Engine(0).HasLeases() {
			t.Error("the group does not measure outages")
		}
		f.Engine(0).AdjustClocks(5000, 0)
		f.pass(5999)
		f.want("v", "GET key")
		f.pass(1)
		f.want("nil", "GET key")
	})
}

// Reads wait until no deadline is due, so a backlog must not look like one.
func TestManyLeasesEndOverSeveralEntries(t *testing.T) {
	run(t, 1, func(f *fixture) {
		const leases = 1000
		for i := range leases {
			id := f.grant(0, 100)
			f.do("LEASE DO %s SET a%d v", id, i)
			f.do("LEASE DO %s SET b%d v", id, i)
		}
		f.pass(100)
		e := f.Engine(0)
		if keys, _ := e.Keys(0); keys == 0 || keys == 2*leases || keys%2 != 0 || e.NextDeadline() <= e.LogTime() || e.NextDeadline() > e.LogTime()+10 {
			t.Errorf("%d keys are left, and the next entry is due in %d ms", keys, e.NextDeadline()-e.LogTime())
		}
		for range 10 {
			f.pass(10)
		}
		f.want("0", "DBSIZE")
	})
}

func TestBadInputChangesNothing(t *testing.T) {
	run(t, 1, func(f *fixture) {
		id := f.grant(0, 1000)
		f.do("SADD pool m")
		for command, want := range map[string]string{
			"GRANT 0": "ERR the TTL", "GRANT 1.5": "ERR the TTL", "GRANT 9223372036854775807": "ERR the TTL",
			"GRANT 5 NAME": "ERR syntax", "GRANT 5 TITLE x": "ERR syntax", "GRANT 5 NAME " + strings.Repeat("x", 257): "ERR the NAME",
			"RENEW due": "NOLEASE invalid", "REVOKE 99": "NOLEASE lease 99", "DO alarm SET k v": "NOLEASE invalid",
			"LIST x": "ERR invalid cursor", "LIST 0 COUNT 0": "ERR COUNT", "LIST 0 MATCH x": "ERR syntax",
			"DO $ID GET k": "ERR LEASE DO cannot run 'get'", "DO $ID FENCE l 1 DEL k": "ERR LEASE DO cannot run 'del'",
			"DO $ID LEASE DO $ID SET k v": "ERR LEASE DO cannot run 'lease|do'", "DO $ID SET k": "ERR wrong number",
			"DO $ID PICK pool": "ERR LEASE DO needs a PICK", "DO $ID SET k v PX -1": "ERR invalid expire", "DO $ID HSET pool f v": "WRONGTYPE",
		} {
			f.want(want+"...", "LEASE %s", strings.ReplaceAll(command, "$ID", id))
		}
		f.want("ERR...", "FENCE lock 1 LEASE DO %s SET k v", id)
		f.want("ERR...", "LOCK lock me 0")
		f.want("1", "DBSIZE")
		f.want("[0 [[id "+id+" name  user default granted-ttl 1000 ttl 1000]]]", "LEASE LIST 0")
	})
}

func TestZeroMeansTheLeaseOnlyAsATTL(t *testing.T) {
	forever := fmt.Sprint(core.MaxLeaseTTL)
	for command, want := range map[string]string{
		"SET PX 0":                             "SET PX 0",
		"SET k v IFEQ PX px 0":                 "SET k v IFEQ PX px " + forever,
		"LOCK k 0 0 WAIT 0":                    "LOCK k 0 " + forever + " WAIT 0",
		"FENCE l 1 RESERVE q w BLOCK 0 PX 0":   "FENCE l 1 RESERVE q w BLOCK 0 PX " + forever,
		"PICK p EXCLUDE 2 PX 0 LEAST PX 0":     "PICK p EXCLUDE 2 PX 0 LEAST PX " + forever,
		"HSET h f v PX 0":                      "HSET h f v PX 0",
		"PICK p EXCLUDE 9223372036854775807 a": "PICK p EXCLUDE 9223372036854775807 a",
	} {
		if got := strings.Join(commands.UnderLease(strings.Fields(command)), " "); got != want {
			t.Errorf("%s became %s", command, got)
		}
	}
}
