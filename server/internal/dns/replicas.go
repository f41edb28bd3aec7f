package dns

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/queries"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/shards"
)

const (
	// readTimeout bounds a read in a group that has a leader. Resolvers have asked elsewhere by then.
	readTimeout = 2 * time.Second
	// electionWait is how long a read waits for a group's next leader.
	electionWait = 250 * time.Millisecond
	leaderPoll   = 25 * time.Millisecond
)

var errNoLeader = errors.New("the pool's group has no leader")

// Replicas reads pools linearizably, or from the local replica while their group has no leader.
type Replicas struct {
	Stale atomic.Uint64 // reads without a leader

	raft        *shards.Raft
	prefix      string
	maxStale    time.Duration
	unconfirmed [ring.MaxGroups + 1]atomic.Bool // by group: the last linearizable read failed
}

// NewReplicas returns a Replicas for the keys with a prefix. It uses a replica for up to maxStale
// after its last contact with a leader.
func NewReplicas(raft *shards.Raft, prefix string, maxStale time.Duration) *Replicas {
	return &Replicas{raft: raft, prefix: prefix, maxStale: maxStale}
}

// Read implements Config.Read.
func (r *Replicas) Read(ctx context.Context, key string) (members resp.Reply, stale bool, err error) {
	read := poolRead{Replicas: r}
	members, err = read.run(ctx, key)
	return members, read.stale, err
}

// poolRead is one call of Read, which may ask several groups.
type poolRead struct {
	*Replicas
	stale bool // one had no leader
}

// run lets a key with capitals stand in for a pool without eligible members.
func (r *poolRead) run(ctx context.Context, key string) (resp.Reply, error) {
	members, err := r.readPool(ctx, key)
	if err != nil || len(members.Elems) > 0 {
		return members, err
	}
	others, unsure := r.spellings(ctx, key[len(r.prefix):])
	for _, other := range others {
		if members, err = r.readPool(ctx, other); err != nil || len(members.Elems) > 0 {
			return members, err
		}
	}
	return members, unsure
}

// readPool follows the key's slot if that moves.
func (r *poolRead) readPool(ctx context.Context, key string) (resp.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	cmds := [][]byte{core.EncodeCommand(nil, 0, queries.Eligible(key))}
	for {
		m := r.raft.Map()
		replies, err := r.view(ctx, m.Ring.Owner(ring.SlotOf(key)), cmds)
		switch {
		case err != nil:
			return resp.Reply{}, err
		case !replies[0].IsError():
			return replies[0], nil
		case !commands.IsWrongGroup(replies[0]):
			return resp.Reply{}, errors.New(replies[0].Str)
		}
		if err := r.raft.AwaitMap(ctx, m); err != nil {
			return resp.Reply{}, err
		}
	}
}

func (r *poolRead) view(ctx context.Context, group int, cmds [][]byte) ([]resp.Reply, error) {
	if r.raft.HasLeader(group) || !r.unconfirmed[group].Load() {
		replies, err := r.viewWhileLed(ctx, group, cmds)
		if r.unconfirmed[group].Store(err != nil); err == nil || err != errNoLeader && r.raft.HasLeader(group) {
			return replies, err
		}
	}
	// After a restart a replica needs a leader to replay its log. Until then it would deny pools
	// that exist, and proxies would drop their servers.
	replica, ok := r.raft.Replica(group)
	if !ok || !replica.Raft.Loaded() || time.Since(replica.Raft.Status().LastContact) >= r.maxStale {
		return nil, errNoLeader
	}
	r.stale = true
	r.Stale.Add(1)
	return replica.Engine.ViewEncoded(replica.Engine.LogTime(), 0, cmds) // nothing expires without a leader
}

// viewWhileLed returns errNoLeader once the group has had no leader for electionWait.
func (r *Replicas) viewWhileLed(ctx context.Context, group int, cmds [][]byte) ([]resp.Reply, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(leaderPoll, func() {
		for led := time.Now(); time.Since(led) < electionWait && wait.Sleep(ctx, leaderPoll); {
			if r.raft.HasLeader(group) {
				led = time.Now()
			}
		}
		cancel(errNoLeader)
	}).Stop()
	replies, err := r.raft.Shard(group).View(ctx, cmds)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return replies, nil
}
