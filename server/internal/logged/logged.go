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
	"coordd/commands/script"
	"coordd/commands/script/lua"
	"coordd/frontend/changes"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/memory"
	"coordd/server/internal/shards"
	"coordd/store"
)

// PrepareCall is the group call that readies a group to receive slots.
const PrepareCall = "prepare"

const checkInterval = 100 * time.Millisecond

// Raft is the part of shards.Raft that a Syncer uses.
type Raft interface {
	Map() *shard.Map
	Led() iter.Seq[shards.Replica]
	Do(ctx context.Context, group int, args ...string) (resp.Reply, error)
	RequireVersion(v int) error
	RegistryFeatureVersion() int
}

// Syncer keeps the logged values equal to the settings.
type Syncer struct {
	Raft           Raft
	Value          func(name string) int64     // returns a setting
	Sync           func(context.Context) error // waits until Value reflects all committed changes
	Budget         func() int                  // the memory that one request may use
	Sizing         func() memory.Sizing
	Full           func(group int) bool // reports whether a group refuses growing writes
	RequestTimeout time.Duration
}

// A setting is one log command, made from one or more CONFIG names.
type setting struct {
	names []string
	// since, unless 0, is the feature version that allows the command. The names are stored until then.
	// Without it they are refused below feature version 2.
	since    int
	command  func(group int) []string
	outdated func(shards.Replica) bool
}

func (s *Syncer) settings() []setting {
	return []setting{{
		names:   []string{"fence-max-released"},
		command: func(group int) []string { return []string{commands.FenceTrimName, strconv.Itoa(s.fenceShare(group))} },
		outdated: func(r shards.Replica) bool {
			status, settable := r.Engine.FenceStatus()
			return settable && status.Limit != s.fenceShare(r.ID)
		},
	}, {
		names:   []string{"script-max-steps", "script-max-memory"},
		command: func(int) []string { return script.SetLimits(s.scriptLimits()) },
		outdated: func(r shards.Replica) bool {
			limits, settable := script.LimitsOf(r.Engine)
			return settable && limits != s.scriptLimits()
		},
	}, {
		names:   []string{"changes-retention", "changes-max-bytes"},
		command: func(int) []string { return s.changesLimits().Command() },
		outdated: func(r shards.Replica) bool {
			limits, settable := changes.LimitsOf(r.Engine)
			return settable && limits != s.changesLimits()
		},
	}, {
		names: []string{"stream-node-max-entries", "stream-node-max-bytes", "stream-idmp-duration", "stream-idmp-maxsize"}, since: store.FeatureV3,
		command: func(int) []string { return commands.SetStreamLimits(s.streamLimits()) },
		outdated: func(r shards.Replica) (outdated bool) {
			want := s.streamLimits()
			r.Engine.Inspect(0, func(tx *store.Tx) { outdated = tx.FeatureVersion() >= store.FeatureV3 && tx.StreamLimits() != want })
			return outdated
		},
	}, {
		names: []string{"once-retention", "once-max-memory"}, since: store.FeatureV3,
		command: func(int) []string { return s.onceLimits().Command() },
		outdated: func(r shards.Replica) (outdated bool) {
			r.Engine.Inspect(0, func(tx *store.Tx) {
				limits, _, _ := commands.OnceUsage(tx)
				outdated = tx.FeatureVersion() >= store.FeatureV3 && limits != s.onceLimits()
			})
			return outdated
		},
	}, {
		names: []string{"request-max-steps"}, since: store.FeatureV4,
		command: func(int) []string { return s.requestLimits().Command() },
		outdated: func(r shards.Replica) (outdated bool) {
			want := s.requestLimits()
			r.Engine.Inspect(0, func(tx *store.Tx) {
				outdated = tx.FeatureVersion() >= store.FeatureV4 && commands.RequestLimitsOf(tx) != want
			})
			return outdated
		},
	}}
}

func (s *Syncer) requestLimits() commands.RequestLimits {
	return commands.RequestLimits{Steps: int(s.Value("request-max-steps")), Budget: s.Budget()}
}

// fenceShare is a group's part of the limit. Those of the groups with slots add up to it.
func (s *Syncer) fenceShare(group int) int {
	groups := max(group, s.Raft.Map().Ring.Groups())
	return (int(s.Value("fence-max-released")) + groups - group) / groups
}

func (s *Syncer) scriptLimits() lua.Limits {
	l := lua.Limits{Steps: int(s.Value("script-max-steps")), Bytes: int(s.Value("script-max-memory"))}
	if l.Bytes == script.DefaultMaxMemory {
		l.Bytes = min(l.Bytes, s.Budget())
	}
	return l
}

func (s *Syncer) changesLimits() changes.Limits {
	return changes.Limits{
		Retention: s.Value("changes-retention"),
		MaxBytes:  min(s.Value("changes-max-bytes"), s.Sizing().ChangeHistory()),
	}
}

func (s *Syncer) onceLimits() commands.OnceLimits {
	l := commands.OnceLimits{Retention: s.Value("once-retention"), MaxBytes: s.Value("once-max-memory")}
	if l.MaxBytes == commands.DefaultOnceMaxBytes {
		l.MaxBytes = min(l.MaxBytes, int64(s.Budget()))
	}
	return l
}

func (s *Syncer) streamLimits() store.StreamLimits {
	return store.StreamLimits{
		Node:        store.StreamNodeLimits{Entries: s.Value("stream-node-max-entries"), Bytes: s.Value("stream-node-max-bytes")},
		Idempotency: store.IdempotencyLimits{Seconds: s.Value("stream-idmp-duration"), PerProducer: s.Value("stream-idmp-maxsize")},
	}
}

func (s *Syncer) propose(ctx context.Context, set setting, group int) error {
	if s.Raft.RegistryFeatureVersion() < set.since {
		return nil // Run does it after the raise
	}
	ctx, cancel := context.WithTimeout(ctx, s.RequestTimeout)
	defer cancel()
	err := s.Sync(ctx) // a node that lags would propose a superseded value
	if err == nil {
		_, err = s.Raft.Do(ctx, group, set.command(group)...)
	}
	return err
}

// Prepare implements config.Config.PrepareShared.
func (s *Syncer) Prepare(name string) (done func(), refusal string) {
	all := s.settings()
	i := slices.IndexFunc(all, func(set setting) bool { return slices.Contains(set.names, name) })
	if i < 0 {
		return func() {}, ""
	}
	if all[i].since == 0 {
		if err := s.Raft.RequireVersion(store.FeatureV2); err != nil {
			return nil, err.Error()
		}
	}
	return func() {
		var proposals sync.WaitGroup
		for _, group := range shards.Active(s.Raft.Map()) {
			proposals.Go(func() { _ = s.propose(context.Background(), all[i], group) }) // on failure the group's leader does it
		}
		proposals.Wait()
	}, ""
}

// ServePrepare answers PrepareCall once the group is at the cluster's feature version, 2 or
// higher, and has logged all settings.
func (s *Syncer) ServePrepare(ctx context.Context, g *raftfsm.Group, _ string, _ []byte) (_ []byte, err error) {
	if g.FeatureVersion() < max(store.FeatureV2, s.Raft.RegistryFeatureVersion()) {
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
			outdated = tx.FeatureVersion() >= store.FeatureV3 && commands.RepeatsPaused(tx) != full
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
		if status, ok := r.Engine.FenceStatus(); ok && status.Backlog && status.Limit == s.fenceShare(r.ID) {
			ctx, cancel := context.WithTimeout(ctx, s.RequestTimeout)
			_, err := s.Raft.Do(ctx, r.ID, commands.FenceTrimName)
			cancel()
			progress = progress || err == nil
		}
	}
	return progress
}
