package once_test

import (
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/internal/coordination/once"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

// group applies ONCE requests at a log time that the test sets.
type group struct {
	*enginetest.Log
	now int64
}

func newGroup(t rapid.TB) *group { return &group{enginetest.NewLog(t), 1_000_000} }

func (g *group) do(session string, seq, acked uint64, args ...string) resp.Reply {
	r := once.Request{Session: session, Seq: seq, Acked: acked}
	return g.Do(g.now, commands.Request{Once: r.Encode(), Command: args}.Encode()...)
}

func (g *group) usage() (sessions, bytes int) {
	g.Engine.Inspect(0, func(tx *store.Tx) { _, sessions, bytes = commands.OnceUsage(tx) })
	return sessions, bytes
}

// advance applies the entries that the group's deadlines ask for.
func (g *group) advance(ms int64) {
	g.now += ms
	for due := g.Engine.NextDeadline(); due != 0 && due <= g.now; due = g.Engine.NextDeadline() {
		g.Do(due, "DEL", "nothing")
	}
}

func TestRequestsInAnyOrderRunOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, replies, acked := newGroup(t), map[uint64]int64{}, uint64(0)
		for range 60 {
			seq, ack := acked+rapid.Uint64Range(1, 8).Draw(t, "seq")-min(acked, 2), acked/2
			if rapid.IntRange(0, 4).Draw(t, "acknowledges") == 0 {
				ack = seq - 1
			}
			if rapid.IntRange(0, 9).Draw(t, "restarts") == 0 {
				g.Log = g.Restored()
			}
			got := g.do("s", seq, ack, "INCR", "n")
			if acked = max(acked, ack); seq <= acked {
				if !strings.HasPrefix(got.Str, "STALE") {
					t.Fatalf("seq %d after acked %d: %v", seq, acked, got)
				}
				continue
			}
			if replies[seq] == 0 {
				replies[seq] = int64(len(replies) + 1)
			}
			if got.Int != replies[seq] {
				t.Fatalf("seq %d: %v, want %d", seq, got, replies[seq])
			}
		}
	})
}

func TestMemoryFollowsSessionsNotWrites(t *testing.T) {
	g := newGroup(t)
	g.do("s", 1, 0, "INCR", "n")
	_, first := g.usage()
	for seq := uint64(2); seq < 2000; seq++ {
		g.do("s", seq, seq-1, "INCR", "n")
	}
	if sessions, bytes := g.usage(); sessions != 1 || bytes != first || bytes == 0 {
		t.Errorf("%d sessions and %d bytes, after %d bytes for the first write", sessions, bytes, first)
	}
}

func TestIdleSessionsAreForgotten(t *testing.T) {
	const retention = once.DefaultRetention * 1000
	g := newGroup(t)
	for i := range 600 { // more than one entry expires
		g.do(strconv.Itoa(i), 1, 0, "INCR", "n")
	}
	g.advance(retention - 1)
	if got := g.do("0", 1, 0, "INCR", "n"); got.Int != 1 {
		t.Fatalf("a repeat within the retention: %v", got)
	}
	g.advance(2000)
	if sessions, _ := g.usage(); sessions != 1 {
		t.Errorf("%d sessions are left, want the one that was used again", sessions)
	}
	g.Engine.AdjustClocks(retention, 0)
	g.now += retention
	if got := g.do("0", 1, 0, "INCR", "n"); got.Int != 1 {
		t.Errorf("a repeat after an outage: %v", got)
	}
	g.advance(retention + 2000)
	if sessions, bytes := g.usage(); sessions != 0 || bytes != 0 || g.Engine.NextDeadline() != 0 {
		t.Errorf("%d sessions, %d bytes and deadline %d are left", sessions, bytes, g.Engine.NextDeadline())
	}
}

func TestLimitStopsTheSessionThatDoesNotAcknowledge(t *testing.T) {
	g := newGroup(t)
	g.Do(g.now, once.Limits{Retention: 300, MaxBytes: 16 << 10}.Command()...)
	g.do("polite", 1, 0, "INCR", "other")
	seq := uint64(1)
	for ; !g.do("greedy", seq, 0, "INCR", "n").IsError(); seq++ {
		if seq > 1000 {
			t.Fatal("the limit was never reached")
		}
	}
	if got := g.do("new", 1, 0, "INCR", "n"); !strings.HasPrefix(got.Str, "OOM ONCE") {
		t.Errorf("a new session: %v", got)
	}
	if got := g.do("polite", 2, 1, "INCR", "other"); got.Int != 2 {
		t.Errorf("a session that acknowledges: %v", got)
	}
	if got := g.do("greedy", 1, 0, "INCR", "n"); got.Int != 1 {
		t.Errorf("the oldest record: %v", got)
	}
	if got := g.do("greedy", seq, seq-1, "INCR", "n"); got.Int != int64(seq) {
		t.Errorf("the refused request, with an acknowledgement: %v, want %d", got, seq)
	}
}

func TestOneUserCannotLockOutAnother(t *testing.T) {
	g := newGroup(t)
	g.Do(g.now, once.Limits{Retention: 10, MaxBytes: 4096}.Command()...)
	g.Do(g.now, "SET", "large", strings.Repeat("x", 10_000))
	admitted := func(user string, command ...string) (sessions int) {
		for ; sessions < 100; sessions++ {
			r := once.Request{User: user, Session: strconv.Itoa(sessions), Seq: 1}
			if g.Do(g.now, commands.Request{Once: r.Encode(), Command: command}.Encode()...).IsError() {
				break
			}
		}
		return sessions
	}
	careless := admitted("careless", "GETEX", "large")
	g.Log = g.Restored()
	shared := admitted("other", "INCR", "n")
	g.advance(12_000)
	if again := admitted("careless", "GETEX", "large") + admitted("third", "INCR", "n"); careless != 1 || shared != 4 || again != 5 {
		t.Errorf("admitted %d and %d sessions, and %d after their expiry; want 1, 4 and 5", careless, shared, again)
	}
}
