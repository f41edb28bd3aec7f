package eventlog

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
)

// expectLines returns a logger, and a check of the lines logged since the previous check.
func expectLines(t *testing.T) (*slog.Logger, func(want ...string)) {
	var out strings.Builder
	return slog.New(slog.NewTextHandler(&out, nil)), func(want ...string) {
		t.Helper()
		if !slices.EqualFunc(slices.Collect(strings.Lines(out.String())), want, strings.Contains) {
			t.Errorf("logged\n%swant %q", &out, want)
		}
		out.Reset()
	}
}

func TestLogLeaderChanges(t *testing.T) {
	log, expect := expectLines(t)
	e := newEventLog(log, "a", 3, func() map[string]cluster.Member {
		return map[string]cluster.Member{"a": {ClientAddr: "a:1", PeerAddr: "a:2"}, "b": {ClientAddr: "b:1", PeerAddr: "b:2"}}
	})
	now := time.Now()
	hold := func(d time.Duration, leaders ...leadership) {
		for end := now.Add(d); now.Before(end); now = now.Add(eventInterval) {
			e.leaders(now, leaders)
		}
	}
	a, b, none := leadership{"a", 2}, leadership{"b", 3}, leadership{}
	hold(time.Second, a, none, none)
	hold(time.Second, a, a, a)
	expect("leader=a addr=a:1 peer_addr=a:2 self=true groups=1,2,3")
	hold(time.Minute, none, none, none)
	hold(time.Minute, a, a, a)
	expect()
	hold(time.Minute, a, b, none)
	expect("leader=b addr=b:1 peer_addr=b:2 self=false groups=2 terms=3")
	hold(time.Second, b, b, none)
	hold(time.Minute, leadership{"a", 4}, b, none)
	expect("self=false groups=1 terms=3", "self=true groups=1 terms=4")
}

func TestLogMembershipChanges(t *testing.T) {
	log, expect := expectLines(t)
	e, now := newEventLog(log, "a", 1, nil), time.Now()
	hold := func(silence time.Duration, servers ...raft.Server) {
		for range 3 {
			now = now.Add(slowJoinAfter)
			e.members(now, cluster.Servers(servers))
			e.health(now, func(id string) time.Duration { return map[string]time.Duration{"b": silence}[id] })
		}
	}
	a, b := raft.Server{ID: "a", Address: "a:2"}, raft.Server{ID: "b", Address: "b:2"}
	hold(0, a)
	expect("peer_addrs=a:2 voters=1")
	hold(0, a, raft.Server{ID: "b", Address: "b:2", Suffrage: raft.Nonvoter})
	expect(`joined" node=b peer_addr=b:2 voter=false`, "has not caught up")
	hold(time.Hour, a, b)
	expect("promoted", `WARN msg="node is unreachable" node=b`)
	hold(0, a, raft.Server{ID: "b", Address: "c:2"})
	expect("new address", "reachable again")
	hold(0, a)
	expect(`removed" node=b`)
}

func TestLogOmitsRoutineRaftMessages(t *testing.T) {
	log, expect := expectLines(t)
	l := RaftLogger(log, nil)
	l.Warn("found temporary snapshot", "name", "x")
	l.Error("failed to heartbeat to", "peer", "a:2")
	l.Error("failed to get log", "index", 1, "error", raft.ErrLogNotFound)
	l.Error("failed to install snapshot", "peer", "a")
	expect()
	l.Error("failed to get log", "index", 1, "error", "I/O error")
	l.Error("failed to install snapshot", "error", "disk full")
	expect("I/O error", "disk full")
}
