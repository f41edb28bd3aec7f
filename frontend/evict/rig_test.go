package evict

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"coordd/commands/core"
	evictstate "coordd/commands/state/evict"
	"coordd/frontend/testnode"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// rig is a test node whose two replicas have an Evictor each.
type rig struct {
	testnode.Node
	t                *testing.T
	placed           bool
	leader, follower *Evictor
}

type nodeLog struct {
	*testnode.Log
	leads bool
}

func (l nodeLog) Leads() bool   { return l.leads }
func (nodeLog) Serves() bool    { return true }
func (nodeLog) HasLeader() bool { return true }

func newRig(t *testing.T, policy string, groups int) *rig {
	r := &rig{t: t}
	r.Start(testnode.Config{Groups: groups, Replicas: 2})
	r.SetNow(time.UnixMilli(1_800_000_000_000)) // a whole minute, as LFU decay counts those
	node := func(i int) *Evictor {
		cfg := Config{Table: r.Table, RequestTimeout: time.Minute}
		cfg.Placed, cfg.PeerLagging, cfg.SyncSettings = func() bool { return r.placed }, func() bool { return false }, func(context.Context) {}
		e := New(cfg)
		for index, l := range r.Logs {
			e.Add(Group{index, nodeLog{l, i == 0}, l.Replicas[i]})
		}
		e.Configure(Settings{Policy: policy, Samples: 5, DecayMinutes: 1})
		return e
	}
	r.leader, r.follower = node(0), node(1)
	t.Cleanup(func() {
		for _, l := range r.Logs {
			if err := l.CompareStates(); err != nil {
				t.Error(err)
			}
		}
	})
	return r
}

func (r *rig) propose(group int, args ...string) resp.Reply {
	reply := r.Logs[group].Apply(0, args)
	if reply.IsError() {
		r.t.Fatalf("%q: %v", args, reply)
	}
	return reply
}

// do runs a command in the first group as a client of the follower.
func (r *rig) do(format string, a ...any) resp.Reply {
	args := strings.Fields(fmt.Sprintf(format, a...))
	if spec, _ := r.Table.Resolve(args); spec != nil && spec.Flags&core.Read != 0 {
		return r.Logs[0].Replicas[1].View(r.Now().UnixMilli(), rand.Uint64(), 0, spec, args)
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
	r.Logs[0].Replicas[0].Inspect(0, func(tx *store.Tx) {
		command = fmt.Sprintf("%s %d %s 0 %s", logcmd.Evict, evictstate.Round(tx), scope, strings.Join(keys, " 0 "))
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
