package feature

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/features"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
	"coordd/raftfsm/peer"
)

// pair is a node's view of a cluster with one other member.
type pair struct {
	Groups
	meta   *fsm.FSM
	report monitor.Report
	err    error

	removed, placed bool
}

func (p *pair) Local(uint32) *route.Local {
	return &route.Local{Replica: &replica.Replica{FSM: p.meta}}
}

func (p *pair) Nodes() map[string]cluster.Member {
	return map[string]cluster.Member{"b": {ID: "b", PeerAddr: "b:1"}}
}

func (p *pair) IsRemoved(string) bool { return p.removed }
func (p *pair) Placed() bool          { return p.placed }

func (p *pair) upgrade(log *bytes.Buffer) *Upgrade {
	p.meta = fsm.NewOffline(cluster.MetaGroup, registry.New())
	ask := func(cluster.Member, monitor.Request, time.Duration) (monitor.Report, error) { return p.report, p.err }
	return &Upgrade{Groups: p, Ask: ask, Log: slog.New(slog.NewTextHandler(log, nil))}
}

func TestOldFilesAreRefusedBesideAnOldNode(t *testing.T) {
	const oldest, latest = features.Oldest, features.Latest
	for _, c := range []struct {
		name   string
		peer   pair
		stored int
		advice string // "" if the node may start
	}{
		{"no status", pair{err: peer.RemoteError("unknown request 22")}, 1, "stop all nodes"},
		{"an old release", pair{report: monitor.Report{Supported: oldest - 1, Allowed: oldest - 1}}, oldest - 1, "stop all nodes"},
		{"a held version", pair{report: monitor.Report{Supported: oldest, Allowed: oldest - 1}}, oldest - 1, "from every node, start the old binary again"},
		{"a setting that is left over", pair{report: monitor.Report{Supported: oldest, Allowed: oldest - 1}}, oldest, ""},
		{"the previous release", pair{report: monitor.Report{Supported: oldest, Allowed: oldest}}, oldest - 1, ""},
		{"this release", pair{report: monitor.Report{Supported: latest, Allowed: latest}}, 1, ""},
		{"a stopped node", pair{err: peer.ErrLost}, 1, ""},
	} {
		err := c.peer.upgrade(new(bytes.Buffer)).Begin(c.stored, []cluster.Server{{ID: "b", PeerAddr: "b:1"}})
		if refused := errors.Is(err, ErrOldPeer); refused != (c.advice != "") || refused && !strings.Contains(err.Error(), c.advice) {
			t.Errorf("%s: got %v, want the advice %q", c.name, err, c.advice)
		}
	}
}

func TestOnlyOldEntriesMakeANodeWait(t *testing.T) {
	for _, c := range []struct {
		name            string
		stored, applied int
		logTime         int64
		want            bool
	}{
		{"a new cluster", 0, 1, 0, false},
		{"a new member of an old cluster", 0, features.Oldest - 1, 1, true},
		{"old files before the replay", features.Oldest - 1, 1, 0, true},
		{"old files after the raise", 1, features.Oldest, 1, false},
		{"raised files during the replay", features.Oldest, 1, 1, false},
	} {
		var p pair
		u := p.upgrade(new(bytes.Buffer))
		if err := u.Begin(c.stored, nil); err != nil {
			t.Fatal(err)
		}
		p.meta.Seed(1, c.applied, c.logTime, 0)
		if got := u.Pending(); got != c.want {
			t.Errorf("%s: pending is %v", c.name, got)
		}
	}
}

func TestAMissingMemberIsNamedOnceUntilItReturnsOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		p := pair{err: peer.ErrLost}
		u := p.upgrade(&log)
		if err := u.Begin(1, nil); err != nil {
			t.Fatal(err)
		}
		run := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return u.Run(ctx)
		}
		if err := run(); err != nil || strings.Count(log.String(), "node b at b:1") != 1 {
			t.Errorf("while the member is missing: %v, and the log has %q", err, &log)
		}
		p.report, p.err = monitor.Report{Supported: 7, Allowed: 7}, nil
		if err := run(); !errors.Is(err, ErrOldPeer) {
			t.Errorf("after its return: %v", err)
		}
	})
}

func TestARemovedNodeIsNeededOnlyWithAPlacement(t *testing.T) {
	for _, p := range []pair{{}, {placed: true}, {removed: true}, {removed: true, placed: true}} {
		if _, needed := neededForUpgrade(&p)["b"]; needed != (p.placed || !p.removed) {
			t.Errorf("removed %v, placed %v: needed is %v", p.removed, p.placed, needed)
		}
	}
}
