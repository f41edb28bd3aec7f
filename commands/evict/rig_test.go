package evict

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// rig is a leader and a follower that apply each proposal at once, on a simulated clock.
type rig struct {
	t                *testing.T
	table            *commands.Table
	placed           bool
	now              int64
	logs             []*testLog
	leader, follower *Evictor
}

type testLog struct {
	rig      *rig
	index    uint64
	replicas [2]*commands.Engine
}

type nodeLog struct {
	*testLog
	leads bool
}

func (l nodeLog) Leads() bool                               { return l.leads }
func (l *testLog) Serves() bool                             { return true }
func (l *testLog) HasLeader() bool                          { return true }
func (l *testLog) Now() int64                               { return l.rig.now }
func (l *testLog) ReadIndex(context.Context) (int64, error) { return l.rig.now, nil }

func (l *testLog) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	l.index++
	a, b := l.replicas[0].Apply(l.index, l.rig.now, cmds), l.replicas[1].Apply(l.index, l.rig.now, cmds)
	if !bytes.Equal(bytes.Join(a, nil), bytes.Join(b, nil)) {
		l.rig.t.Errorf("replies diverge: %q and %q", a, b)
	}
	return a, nil
}

func newRig(t *testing.T, policy string, groups int) *rig {
	r := &rig{t: t, now: 1_800_000_000_000}
	r.table = commands.NewTable(append(commands.DataGroups(), Groups(func() *commands.Table { return r.table }, nil)...)...)
	for range groups {
		r.logs = append(r.logs, &testLog{rig: r})
	}
	node := func(i int) *Evictor {
		cfg := Config{Table: r.table, RequestTimeout: time.Minute, FeatureVersion: func() int { return store.FeatureV2 }}
		cfg.Placed, cfg.PeerLagging, cfg.SyncSettings = func() bool { return r.placed }, func() bool { return false }, func(context.Context) {}
		e := New(cfg)
		for index, l := range r.logs {
			l.replicas[i] = commands.NewEngine(r.table, store.New(ring.SlotOf))
			e.Add(Group{index, nodeLog{l, i == 0}, l.replicas[i]})
		}
		e.Configure(Settings{Policy: policy, Samples: 5, DecayMinutes: 1})
		return e
	}
	r.leader, r.follower = node(0), node(1)
	t.Cleanup(func() {
		for _, l := range r.logs {
			if l.replicas[0].Hash() != l.replicas[1].Hash() {
				t.Error("states diverge")
			}
		}
	})
	return r
}

func (r *rig) propose(group int, args ...string) resp.Reply {
	replies, _ := r.logs[group].Propose(r.t.Context(), [][]byte{commands.EncodeCommand(nil, 0, args)})
	reply, _, err := resp.Parse(replies[0])
	if err != nil || reply.IsError() {
		r.t.Fatalf("%q: %v %v", args, reply, err)
	}
	return reply
}

// do runs a command in the first group as a client of the follower.
func (r *rig) do(format string, a ...any) resp.Reply {
	args := strings.Fields(fmt.Sprintf(format, a...))
	if spec, _ := r.table.Resolve(args); spec != nil && spec.Flags&commands.Read != 0 {
		return r.logs[0].replicas[1].View(r.now, rand.Uint64(), 0, spec, args)
	}
	return r.propose(0, args...)
}

func (r *rig) want(want int64, command string) {
	r.t.Helper()
	if got := r.do("%s", command); got.IsError() || got.Int != want {
		r.t.Errorf("%s: got %v, want %d", command, got, want)
	}
}

// eviction returns the command that evicts keys in the current round.
func (r *rig) eviction(scope string, keys ...string) (command string) {
	r.logs[0].replicas[0].Inspect(0, func(tx *store.Tx) {
		command = fmt.Sprintf("%s %d %s 0 %s", evictName, roundOf(tx), scope, strings.Join(keys, " 0 "))
	})
	return command
}

// each runs a command for n numbers and adds up the replies.
func (r *rig) each(n int, format string) (sum int64) {
	for i := range n {
		sum += r.do(format, i).Int
	}
	return sum
}

// limit shares the follower's reads, sets maxmemory and evicts.
func (r *rig) limit(bytes int64) {
	r.leader.Receive(r.follower.reads.take())
	for _, e := range []*Evictor{r.leader, r.follower} {
		s := *e.settings.Load()
		s.MaxMemory = bytes
		e.Configure(s)
		for again := true; again; {
			again, _ = e.round(r.t.Context())
		}
	}
}
