package node

import (
	"context"
	"time"

	"coordd/commands/script"
	"coordd/frontend/evict"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/memory"
	"coordd/server/internal/shards"
)

const policySetting = "maxmemory-policy"

func (n *Node) buildEviction() {
	n.evictor = evict.New(evict.Config{
		Table: n.table, RequestTimeout: n.settings.RequestTimeout, Applied: n.applied, ScriptSource: script.Source,
		Placed: n.raft.Placed, PeerLagging: n.pressure.PeerLagging, SyncSettings: n.syncEvictionSettings,
		PoolPrefixes: n.exchange.DNSPrefixes,
		Broadcast:    func(message []byte) { n.raft.Broadcast(message) },
		View:         func(key string, args []string) resp.Reply { return n.keyspace.ViewSlot(ring.SlotOf(key), 0, args) },
	})
	n.pressure.Raft, n.pressure.Evictor = n.raft, n.evictor
}

// evictionLog implements evict.Log.
type evictionLog struct {
	shard.Group
	raft *shards.Raft
	id   int
}

func (l evictionLog) Serves() bool    { _, ok := l.raft.Replica(l.id); return ok }
func (l evictionLog) HasLeader() bool { return l.raft.HasLeader(l.id) }
func (l evictionLog) Leads() bool     { return l.Serves() && l.raft.Leads(l.id) }

// syncEvictionSettings does not wait for an election in the registry: nobody can change the
// settings meanwhile, and the data would outgrow the limit.
func (n *Node) syncEvictionSettings(ctx context.Context) {
	if n.raft.HasLeader(shards.Registry) {
		_ = n.raft.ReadIndex(ctx, shards.Registry)
	}
}

// startEviction ties the evictor, the GC and the request budget to the settings.
func (n *Node) startEviction() {
	for _, name := range []string{"maxmemory", policySetting, "maxmemory-samples", "lfu-log-factor", "lfu-decay-time"} {
		n.live.Watch(name, func(string) { n.configureMemory() })
	}
	for _, name := range []string{"request-max-memory", "maxmemory"} {
		n.live.Watch(name, func(string) { n.budget.Configure(n.live.Int("request-max-memory"), n.live.Int("maxmemory")) })
	}
	if n.live.Int("maxmemory") > 0 {
		n.measureNow() // before the first client
	}
	n.background(n.evictor.Run, n.evictor.ShareReads, n.receiveReads, n.measureData, n.logFullness)
	n.every(time.Second, n.shares.limitCaches) // replicas come and go
	if !n.opts.embedded() {
		n.background(func(ctx context.Context) { n.gcLimit.Run(ctx, n.RaftActivity()) })
	}
}

// startReclaimer returns unused memory to the OS, unless the node shares its process.
func (n *Node) startReclaimer() {
	if n.releaseMemory == nil {
		return
	}
	cfg := memory.ReclaimerConfig{Activity: n.activity, Release: n.releaseMemory}
	if n.settings.Durable() {
		cfg.DataSize = func() int64 { return n.evictor.LastUsed() + n.evictor.ChangeHistory() }
	}
	n.background(memory.NewReclaimer(cfg).Run)
}

func (n *Node) configureMemory() {
	s := evict.Settings{
		MaxMemory: n.live.Int("maxmemory"), Policy: n.live.Get(policySetting), Samples: int(n.live.Int("maxmemory-samples")),
		LogFactor: n.live.Int("lfu-log-factor"), DecayMinutes: n.live.Int("lfu-decay-time"),
	}
	n.evictor.Configure(s)
	n.gcLimit.Configure(s.MaxMemory)
	n.shares.limitCaches()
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
