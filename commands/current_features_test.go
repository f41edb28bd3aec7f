package commands_test

import (
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/resp"
)

// expectReply runs a command at log time now and compares its reply, rendered on one line.
func expectReply(l *enginetest.Log, now int64, line, want string) {
	l.T.Helper()
	reply, _, err := resp.Parse(l.Do(now, strings.Fields(line)...).Append(nil, resp.RESP2))
	if err != nil {
		l.T.Fatal(err)
	}
	lines := transcript.Render(reply)
	if got := strings.Join(strings.Fields(strings.Join(lines, " ")), " "); got != want {
		l.T.Errorf("%s: got %s, want %s", line, got, want)
	}
}

func TestNewOptionsNeedFeatureVersion2(t *testing.T) {
	const syntax, badID = "ERR syntax error", "ERR Invalid stream ID specified as stream command argument"
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(features.V1)
	expectReply(l, 1, "XGROUP CREATE s g 0 MKSTREAM", "OK")
	expectReply(l, 1, "ZADD z 1 a", "(integer) 1")
	for line, want := range map[string]string{
		"SET k v IFNE w":                           syntax,
		"XADD s ACKED * f v":                       badID,
		"XTRIM s MAXLEN 0 KEEPREF":                 syntax,
		"XREAD STREAMS s +":                        badID,
		"XREADGROUP GROUP g c STREAMS s +":         badID,
		"XREADGROUP GROUP g c CLAIM 0 STREAMS s >": syntax,
		"ZSCAN z 0 NOSCORES":                       syntax,
		"BITOP ONE a b":                            syntax,
		"ZUNION 1 z AGGREGATE COUNT":               syntax,
	} {
		expectReply(l, 1, line, "(error) "+want)
	}
}

func TestHashFieldClocks(t *testing.T) {
	l := enginetest.NewLog(t)
	expectReply(l, 1000, "HSETEX h PX 9000 FIELDS 3 relative 1 absolute 2 lease 3", "(integer) 1")
	expectReply(l, 1000, "HPEXPIREAT h 10000 FIELDS 1 absolute", "1) (integer) 1")
	expectReply(l, 1000, "PEXPIREMEMBER h lease 9000", "(integer) 1")
	l = l.Restored()
	l.Store.AdjustClocks(1000, 3000) // a second without a leader, and the wall clock steps forward
	expectReply(l, 2000, "HPTTL h FIELDS 3 relative absolute lease", "1) (integer) 8000 2) (integer) 5000 3) (integer) 9000")
	expectReply(l, 2000, "PTTL h relative", "(integer) 8000")
	expectReply(l, 10000, "HKEYS h", `1) "lease"`)
}

func TestClaimOrderSurvivesSnapshot(t *testing.T) {
	l := enginetest.NewLog(t)
	for _, line := range []string{
		"XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "XNACK s g FAIL IDS 2 3 2",
	} {
		l.Do(1000, strings.Fields(line)...)
	}
	l = l.Restored()
	const claim = "XREADGROUP GROUP g d COUNT 1 CLAIM 500 STREAMS s >"
	entry := func(id, idle string) string {
		return `1) 1) "s" 2) 1) 1) "` + id + `" 2) 1) "f" 2) "v" 3) (integer) ` + idle + " 4) (integer) 1"
	}
	expectReply(l, 1100, claim, entry("3-0", "1100"))
	expectReply(l, 1100, claim, entry("2-0", "1100"))
	expectReply(l, 1499, claim, "(nil)")
	expectReply(l, 1500, claim, entry("1-0", "500"))
}

func TestConditionalWritesKeepLocks(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Do(1, "LOCK", "lock", "owner", "1000")
	for _, line := range []string{"SET lock v IFNE w", "MSETEX 2 k v lock v EX 1", "INCREX lock", "DELIFEQ lock owner"} {
		expectReply(l, 1, line, "(error) WRONGTYPE Operation against a key holding the wrong kind of value")
	}
	expectReply(l, 1, "EXISTS k", "(integer) 0")
}
