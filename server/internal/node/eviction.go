package node

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/evict"
	"coordd/commands/script"
	"coordd/commands/shard"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

const policySetting = "maxmemory-policy"

func (n *Node) wireEviction() {
	n.evictor = evict.New(evict.Config{
		Table: n.table, RequestTimeout: n.settings.RequestTimeout, Applied: n.applied, ScriptSource: script.Source,
		Placed: n.shards.Placed, PeerLagging: n.pressure.lagging.Load, SyncSettings: n.syncEvictionSettings,
		HeapFull:       n.memory.Full,
		FeatureVersion: func() int { return n.raft.FeatureVersion() },
		Broadcast:      func(message []byte) { n.raft.Broadcast(message) },
		View:           func(key string, args []string) resp.Reply { return n.viewSlot(ring.SlotOf(key), 0, args) },
	})
	n.onEngine(func(id int, e *commands.Engine) {
		n.evictor.Add(evict.Group{Index: id - 1, Log: evictionLog{n.shard(id), n, id}, Engine: e})
	})
	n.background(n.sharePressure)
	n.background(func(ctx context.Context) { every(ctx, time.Second, n.limitLogCaches) }) // replicas come and go
}

// evictionLog implements evict.Log.
type evictionLog struct {
	shard.Group
	node *Node
	id   int
}

func (l evictionLog) Serves() bool {
	_, ok := l.node.replica(l.id)
	return ok
}

func (l evictionLog) HasLeader() bool { return l.node.raft.Route(uint32(l.id)).Ready() }

func (l evictionLog) Leads() bool {
	r, ok := l.node.replica(l.id)
	return ok && r.Raft.Leads()
}

// syncEvictionSettings does not wait for an election in the registry: nobody can change the
// settings meanwhile, and the data would outgrow the limit.
func (n *Node) syncEvictionSettings(ctx context.Context) {
	if n.raft.Route(raftfsm.MetaGroup).Ready() {
		_ = n.readIndex(ctx, raftfsm.MetaGroup)
	}
}

// startEviction ties the evictor and the heap limiter to the settings.
func (n *Node) startEviction() {
	n.memory.YieldTo(n.evictor.Enabled)
	for _, name := range []string{"maxmemory", policySetting, "maxmemory-samples", "lfu-log-factor", "lfu-decay-time"} {
		n.live.Watch(name, func(string) { n.configureMemory() })
	}
	for _, task := range []func(context.Context){n.evictor.Run, n.evictor.ShareReads, n.receiveReads} {
		n.tasks.Go(func() { task(n.running) })
	}
}

func (n *Node) configureMemory() {
	s := evict.Settings{
		MaxMemory: n.live.Int("maxmemory"), Policy: n.live.Get(policySetting), Samples: int(n.live.Int("maxmemory-samples")),
		LogFactor: n.live.Int("lfu-log-factor"), DecayMinutes: n.live.Int("lfu-decay-time"),
	}
	n.evictor.Configure(s)
	n.memory.SetLimit(uint64(s.MaxMemory))
	n.limitLogCaches()
}

// limitLogCaches keeps the replicas' caches of entries and effects from dwarfing a small maxmemory.
func (n *Node) limitLogCaches() {
	replicas := slices.Collect(n.hosted())
	var bytes int64 // the default
	if limit := n.live.Int("maxmemory"); limit > 0 && len(replicas) > 0 {
		bytes = max(1<<20, limit/16/int64(len(replicas)))
	}
	n.shards.LimitHistory(bytes)
	for _, r := range replicas {
		r.Raft.LimitLogCache(bytes)
	}
}

func (n *Node) receiveReads(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case message := <-n.raft.Broadcasts():
			n.evictor.Receive(message)
		}
	}
}

// noteApplied wakes the evictor, and counts expired keys except during log replay.
func (n *Node) noteApplied(group int, e *commands.Effects) {
	if n.shards.Group(group).Engine() == nil {
		return
	}
	for i := range e.Touched {
		if e.Touched[i].Expired && e.Now >= n.started.UnixMilli() {
			n.expired.Add(1)
		}
		if members := e.Touched[i].ExpiredMembers; members > 0 && e.Now >= n.started.UnixMilli() {
			n.info.expiredMembers.Add(uint64(members))
		}
	}
	select {
	case n.applied <- struct{}{}:
	default:
	}
}

// memoryFull reports whether growing writes are refused with OOM.
func (n *Node) memoryFull() bool {
	if n.evictor.Enabled() {
		return n.evictor.Full()
	}
	return n.memory.Full()
}

// prepareEviction refuses an evicting policy until every node supports it. Otherwise
// CONFIG SET lets eviction catch up before it answers.
func (n *Node) prepareEviction(name, value string) (done func(), refusal string) {
	if name != policySetting && name != "maxmemory" {
		return func() {}, ""
	}
	if name == policySetting && value != evict.NoEviction {
		if err := n.requireFeatureVersion(store.FeatureV2); err != nil {
			return nil, err.Error()
		}
	}
	return n.evictor.Settle, ""
}

// cachedBytes is the size that eviction compares with maxmemory, if eviction is enabled.
func (n *Node) cachedBytes() (bytes uint64, ok bool) {
	if !n.evictor.Enabled() {
		return 0, false
	}
	return uint64(n.evictor.Used()), true
}
