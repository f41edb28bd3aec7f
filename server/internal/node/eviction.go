package node

import (
	"context"

	"coordd/commands"
	"coordd/commands/evict"
	"coordd/commands/script"
	"coordd/store"
)

const policySetting = "maxmemory-policy"

// startEviction creates the evictor and ties it and the heap limiter to the settings.
func (n *Node) startEviction() {
	groups := make([]evict.Group, n.groups)
	for i := range groups {
		groups[i] = evict.Group{Log: n.raft.Group(uint32(i + 1)), Engine: n.engines[i+1]}
	}
	n.evictor = evict.New(evict.Config{
		Groups: groups, Table: n.table, RequestTimeout: n.settings.RequestTimeout, Applied: n.applied,
		FeatureVersion: n.raft.FeatureVersion, Broadcast: n.raft.Broadcast, ScriptSource: script.Source,
	})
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
	var logCache int64 // the default would dwarf a small limit
	if s.MaxMemory > 0 {
		logCache = max(1<<20, s.MaxMemory/16/int64(n.groups))
	}
	for group := firstGroup; group <= n.groups; group++ {
		n.raft.Group(uint32(group)).LimitLogCache(logCache)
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
func (n *Node) noteApplied(_ int, e *commands.Effects) {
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
