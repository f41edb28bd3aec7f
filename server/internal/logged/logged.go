// Package logged writes the settings that apply depends on to each group's log.
//
// Replicas must stop a script at the same step and trim the same records, but flags differ
// between nodes and groups share no order. So apply never reads such a setting, only the value
// in its group's log. CONFIG SET proposes a new value in all groups before it answers, and each
// leader keeps comparing its group's value with the setting, in case that has failed.
package logged

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script"
	"coordd/commands/script/lua"
	changesstate "coordd/commands/state/changes"
	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/memory"
	"coordd/server/internal/shards"
	"coordd/store"
	"coordd/store/stream"
)

// PrepareCall is the group call that readies a group to receive slots.
const PrepareCall = "prepare"

const checkInterval = 100 * time.Millisecond

// Raft is the part of shards.Raft that a Syncer uses.
type Raft interface {
	Map() *shard.Map
	Led() iter.Seq[shards.Replica]
	Do(ctx context.Context, group int, args ...string) (resp.Reply, error)
	ClusterFeatureVersion() int
}

// Syncer keeps the logged values equal to the settings.
type Syncer struct {
	Raft           Raft
	Value          func(name string) int64     // returns a setting
	IsDefault      func(name string) bool      // nobody has given the setting a value
	Sync           func(context.Context) error // waits until Value reflects all committed changes
	Budget         func() int                  // the memory that one request may use
	Sizing         func() memory.Sizing
	Full           func(group int) bool // reports whether a group refuses growing writes
	RequestTimeout time.Duration
}

// A setting is one log command, made from one or more CONFIG names.
type setting struct {
	names    []string
	command  func(group int) []string
	outdated func(shards.Replica) bool
}

func (s *Syncer) settings() []setting {
	return []setting{{
		names:   []string{"fence-max-released"},
		command: func(group int) []string { return []string{logcmd.FenceTrim, strconv.Itoa(s.fenceShare(group))} },
		outdated: func(r shards.Replica) bool {
			return r.Engine.FenceStatus().Limit != s.fenceShare(r.ID)
		},
	}, {
		names:   []string{"script-max-steps", "script-max-memory"},
		command: func(int) []string { return script.SetLimits(s.scriptLimits()) },
		outdated: func(r shards.Replica) bool {
			return script.LimitsOf(r.Engine) != s.scriptLimits()
		},
	}, {
		names:   []string{"changes-retention", "changes-max-bytes"},
		command: func(int) []string { return s.changesLimits().Command() },
		outdated: func(r shards.Replica) bool {
			return changesstate.LimitsOf(r.Engine) != s.changesLimits()
		},
	}, {
		names:   []string{"stream-node-max-entries", "stream-node-max-bytes", "stream-idmp-duration", "stream-idmp-maxsize"},
		command: func(int) []string { return commands.SetStreamLimits(s.streamLimits()) },
		outdated: func(r shards.Replica) (outdated bool) {
			want := s.streamLimits()
			r.Engine.Inspect(0, func(tx *store.Tx) { outdated = tx.StreamLimits() != want })
			return outdated
		},
	}, {
		names:   []string{"once-retention", "once-max-memory"},
		command: func(int) []string { return s.onceLimits().Command() },
		outdated: func(r shards.Replica) (outdated bool) {
			r.Engine.Inspect(0, func(tx *store.Tx) {
				limits, _, _ := commands.OnceUsage(tx)
				outdated = limits != s.onceLimits()
			})
			return outdated
		},
	}, {
		names:   []string{"request-max-steps"},
		command: func(int) []string { return s.requestLimits().Command() },
		outdated: func(r shards.Replica) (outdated bool) {
			want := s.requestLimits()
			r.Engine.Inspect(0, func(tx *store.Tx) {
				outdated = core.LimitsOf(tx) != want
			})
			return outdated
		},
	}}
}

func (s *Syncer) requestLimits() core.RequestLimits {
	return core.RequestLimits{Steps: int(s.Value("request-max-steps")), Budget: s.Budget()}
}

// fenceShare is a group's part of the limit. Those of the groups with slots add up to it.
func (s *Syncer) fenceShare(group int) int {
	groups := max(group, s.Raft.Map().Ring.Groups())
	return (int(s.Value("fence-max-released")) + groups - group) / groups
}

func (s *Syncer) scriptLimits() lua.Limits {
	l := lua.Limits{Steps: int(s.Value("script-max-steps")), Bytes: int(s.Value("script-max-memory"))}
	if s.IsDefault("script-max-memory") {
		l.Bytes = min(l.Bytes, s.Budget())
	}
	return l
}

func (s *Syncer) changesLimits() changesstate.Limits {
	return changesstate.Limits{
		Retention: s.Value("changes-retention"),
		MaxBytes:  min(s.Value("changes-max-bytes"), s.Sizing().ChangeHistory()),
	}
}

func (s *Syncer) onceLimits() commands.OnceLimits {
	l := commands.OnceLimits{Retention: s.Value("once-retention"), MaxBytes: s.Value("once-max-memory")}
	if s.IsDefault("once-max-memory") {
		l.MaxBytes = min(l.MaxBytes, int64(s.Budget()))
	}
	return l
}

func (s *Syncer) streamLimits() store.StreamLimits {
	return store.StreamLimits{
		Node:        stream.NodeLimits{Entries: s.Value("stream-node-max-entries"), Bytes: s.Value("stream-node-max-bytes")},
		Idempotency: stream.IdempotencyLimits{Seconds: s.Value("stream-idmp-duration"), PerProducer: s.Value("stream-idmp-maxsize")},
	}
}

func (s *Syncer) propose(ctx context.Context, set setting, group int) error {
	ctx, cancel := context.WithTimeout(ctx, s.RequestTimeout)
	defer cancel()
	err := s.Sync(ctx) // a node that lags would propose a superseded value
	if err == nil {
		_, err = s.Raft.Do(ctx, group, set.command(group)...)
	}
	return err
}

// Propose writes a changed setting to the logs of all groups, if apply depends on it.
func (s *Syncer) Propose(name string) {
	all := s.settings()
	i := slices.IndexFunc(all, func(set setting) bool { return slices.Contains(set.names, name) })
	if i < 0 {
		return
	}
	var proposals sync.WaitGroup
	for _, group := range shards.Active(s.Raft.Map()) {
		proposals.Go(func() { _ = s.propose(context.Background(), all[i], group) }) // on failure the group's leader does it
	}
	proposals.Wait()
}

// ServePrepare answers PrepareCall once the group is at the cluster's feature version, and has logged all settings.
func (s *Syncer) ServePrepare(ctx context.Context, g *raftfsm.Group, _ string, _ []byte) (_ []byte, err error) {
	if g.FeatureVersion() < s.Raft.ClusterFeatureVersion() {
		return nil, raftfsm.ErrUnavailable // the call is repeated
	}
	for _, set := range s.settings() {
		err = errors.Join(err, s.propose(ctx, set, int(g.ID)))
	}
	return nil, err
}

// Run updates the groups that this node leads, and trims their fence records, until ctx ends.
func (s *Syncer) Run(ctx context.Context, activity *wait.Activity) {
	var loops sync.WaitGroup
	defer loops.Wait()
	for _, set := range s.settings() {
		update := func() {
			for r := range s.Raft.Led() {
				if set.outdated(r) {
					_ = s.propose(ctx, set, r.ID) // retried in the next round
				}
			}
		}
		loops.Go(func() { activity.Every(ctx, checkInterval, update) })
	}
	loops.Go(func() { activity.Every(ctx, checkInterval, func() { s.pauseRepeats(ctx) }) })
	activity.Every(ctx, checkInterval, func() {
		for ctx.Err() == nil && s.trimFences(ctx) {
		}
	})
}

// pauseRepeats keeps repeating SCHEDULE items paused in the groups that are full, and only there.
func (s *Syncer) pauseRepeats(ctx context.Context) {
	for r := range s.Raft.Led() {
		full, outdated := s.Full(r.ID), false
		r.Engine.Inspect(0, func(tx *store.Tx) {
			outdated = core.IsGroupFull(tx) != full
		})
		if outdated {
			ctx, cancel := context.WithTimeout(ctx, s.RequestTimeout)
			_, _ = s.Raft.Do(ctx, r.ID, commands.PauseRepeats(full)...) // retried in the next round
			cancel()
		}
	}
}

// trimFences proposes one step in each group that is over its limit, and reports whether it did.
func (s *Syncer) trimFences(ctx context.Context) (progress bool) {
	for r := range s.Raft.Led() {
		if status := r.Engine.FenceStatus(); status.Backlog && status.Limit == s.fenceShare(r.ID) {
			ctx, cancel := context.WithTimeout(ctx, s.RequestTimeout)
			_, err := s.Raft.Do(ctx, r.ID, logcmd.FenceTrim)
			cancel()
			progress = progress || err == nil
		}
	}
	return progress
}
