package node

import (
	"log/slog"
	"math"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
	"coordd/commands/config"
	"coordd/commands/observe"
	"coordd/resp"
	"coordd/store"
)

// watchSettings applies CONFIG SET changes to the node's components.
func (n *Node) watchSettings() {
	for _, name := range []string{
		"maxclients", "timeout", "tcp-keepalive", "proto-max-bulk-len", "client-query-buffer-limit", "client-output-buffer-limit",
	} {
		n.live.Watch(name, func(string) { n.wire.SetLimits(n.wireLimits()) })
	}
	for _, name := range []string{requestBudgetSetting, "maxmemory"} {
		n.live.Watch(name, func(string) { n.budget.Configure(n.live.Int(requestBudgetSetting), n.live.Int("maxmemory")) })
	}
	for _, name := range observe.Settings {
		n.live.Watch(name, func(value string) { n.observed.Set(name, value) })
	}
	n.live.Watch("tracking-table-max-keys", func(string) { n.tracker.Limit() })
	n.live.Watch("max-feature-version", func(string) { n.raft.SetMaxFeatureVersion(int(n.live.Int("max-feature-version"))) })
	n.live.Watch("loglevel", func(word string) { n.level.Set(n.slogLevel(word)) })
	n.live.Watch("notify-keyspace-events", func(value string) {
		classes, _ := config.Events(value) // already validated
		if classes&(commands.EventsByKey|commands.EventsByName|commands.SubkeyChannels) == 0 {
			classes = 0 // no kind of channel, so nothing is published
		}
		n.shards.Listen(classes)
		n.hub.SetEvents(classes)
	})
}

// prepareValue implements config.Config.PrepareValue.
func (n *Node) prepareValue(name, value string) (done func(), refusal string) {
	if classes, _ := config.Events(value); name == "notify-keyspace-events" && classes&commands.SubkeyChannels != 0 {
		if err := n.requireFeatureVersion(store.FeatureV3); err != nil { // older nodes could not read the value
			return nil, err.Error()
		}
	}
	return n.prepareEviction(name, value)
}

func (n *Node) wireLimits() resp.Limits {
	keepAlive := time.Duration(n.live.Int("tcp-keepalive")) * time.Second
	if keepAlive == 0 {
		keepAlive = -1 // disabled
	}
	output := config.OutputLimits(n.live.Get("client-output-buffer-limit"))
	return resp.Limits{
		Normal: outputLimit(output["normal"]), PubSub: outputLimit(output["pubsub"]),
		MaxClients: int(n.live.Int("maxclients")),
		MaxBulk:    int(n.live.Int("proto-max-bulk-len")), MaxQuery: int(n.live.Int("client-query-buffer-limit")),
		IdleTimeout: time.Duration(n.live.Int("timeout")) * time.Second, KeepAlive: keepAlive,
	}
}

func outputLimit(l config.OutputLimit) resp.OutputLimit {
	return resp.OutputLimit{Hard: int(l.Hard), Soft: int(l.Soft), SoftFor: time.Duration(min(l.SoftSeconds, math.MaxInt32)) * time.Second}
}

// slogLevel converts a Redis log level.
func (n *Node) slogLevel(word string) slog.Level {
	if word == n.settings.RedisConfig()["loglevel"] {
		return n.settings.Level()
	}
	switch word {
	case "debug":
		return slog.LevelDebug
	case "warning":
		return slog.LevelWarn
	case "nothing":
		return slog.LevelError // fatal errors are always logged
	}
	return slog.LevelInfo
}

// resetStats implements CONFIG RESETSTAT.
func (n *Node) resetStats() {
	counters := n.counters()
	n.statsBase.Store(&counters)
	n.observed.Reset()
}

// counters returns the INFO counters since the node started.
func (n *Node) counters() (stats admin.Node) {
	wire, done := n.wire.Stats(), n.handler.Stats()
	stats.Connections, stats.Rejected = wire.Total+wire.Rejected, wire.Rejected+wire.TurnedAway
	stats.BytesIn, stats.BytesOut = wire.BytesIn, wire.BytesOut
	stats.Commands, stats.Errors = done.Commands, done.Errors+n.observed.ScriptErrors()
	stats.InputOverruns, stats.OutputOverruns = wire.InputOverruns, wire.Overruns-wire.InputOverruns
	stats.WatchedKeys, stats.EvictedScripts = done.WatchedKeys, n.info.evictedScripts.Load()
	cache := n.evictor.Stats()
	stats.Hits, stats.Misses, stats.Evicted, stats.Expired = cache.Hits, cache.Misses, cache.Evicted, n.expired.Load()
	stats.ExpiredMembers = n.info.expiredMembers.Load()
	stats.Denied = admin.Denied(n.users.Stats())
	return stats
}

// countersSinceReset are those since the last CONFIG RESETSTAT.
func (n *Node) countersSinceReset() admin.Node {
	stats := n.counters()
	if was := n.statsBase.Load(); was != nil {
		stats.Connections -= was.Connections
		stats.Rejected -= was.Rejected
		stats.BytesIn -= was.BytesIn
		stats.BytesOut -= was.BytesOut
		stats.Commands -= was.Commands
		stats.Errors -= was.Errors
		stats.InputOverruns -= was.InputOverruns
		stats.OutputOverruns -= was.OutputOverruns
		stats.EvictedScripts -= was.EvictedScripts
		stats.Hits -= was.Hits
		stats.Misses -= was.Misses
		stats.Evicted -= was.Evicted
		stats.Expired -= was.Expired
		stats.ExpiredMembers -= was.ExpiredMembers
		stats.Denied.Auth -= was.Denied.Auth
		stats.Denied.Command -= was.Denied.Command
		stats.Denied.Key -= was.Denied.Key
		stats.Denied.Channel -= was.Denied.Channel
	}
	return stats
}
