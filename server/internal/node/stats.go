package node

import (
	"sync"

	"coordd/server/internal/memory"
	"coordd/server/internal/status"
)

// stats declares the node's counters, in the order of INFO. A row yields the INFO field, its
// reset by CONFIG RESETSTAT, the Prometheus metric and the line in docs/reference/METRICS.md.
func (n *Node) stats() []status.Stat { return append(n.redisStats(), n.ownStats()...) }

func (n *Node) redisStats() []status.Stat {
	// A report reads each source at most once, since some walk all subscriptions or tracked keys.
	wire, cache := sync.OnceValue(n.wire.Stats), sync.OnceValue(n.evictor.Stats)
	topics, tracked := sync.OnceValue(n.hub.Stats), sync.OnceValue(n.tracker.Stats)
	return []status.Stat{
		{Info: "total_connections_received", Metric: "connections_total", Help: "Client connections received.",
			Value: func() uint64 { return wire().Total + wire().Rejected }},
		{Info: "total_commands_processed", Help: "Commands answered.", Value: n.commandsServed},
		{Info: "total_net_input_bytes", Metric: "network_received_bytes_total", Help: "Bytes read from clients.",
			Value: func() uint64 { return wire().BytesIn }},
		{Info: "total_net_output_bytes", Metric: "network_sent_bytes_total", Help: "Bytes written to clients.",
			Value: func() uint64 { return wire().BytesOut }},
		{Info: "rejected_connections", Metric: "connections_rejected_total", Help: "Connections refused by maxclients or protected mode.",
			Value: func() uint64 { return wire().Rejected + wire().TurnedAway }},
		{Info: "expired_subkeys", Help: "Expired hash fields and members of sets and sorted sets.", Value: n.counters.ExpiredMembers.Load},
		{Info: "expired_keys", Metric: "keys_expired_total", Help: "Keys deleted by their TTL.", Value: n.counters.Expired.Load},
		{Info: "evicted_keys", Metric: "keys_evicted_total", Help: "Keys evicted because of maxmemory.",
			Value: func() uint64 { return cache().Evicted }},
		{Info: "evicted_scripts", Help: "Scripts dropped from the cache of EVAL.", Value: n.counters.EvictedScripts.Load},
		{Info: "keyspace_hits", Metric: "keyspace_hits_total", Help: "Lookups that found their key.",
			Value: func() uint64 { return cache().Hits }},
		{Info: "keyspace_misses", Metric: "keyspace_misses_total", Help: "Lookups that did not find their key.",
			Value: func() uint64 { return cache().Misses }},
		{Info: "pubsub_channels", Gauge: true, Help: "Channels with subscribers.", Value: func() uint64 { return uint64(topics().Channels) }},
		{Info: "pubsub_patterns", Gauge: true, Help: "Patterns with subscribers.", Value: func() uint64 { return uint64(topics().Patterns) }},
		{Info: "pubsubshard_channels", Gauge: true, Help: "Shard channels with subscribers.",
			Value: func() uint64 { return uint64(topics().Shards) }},
		{Info: "tracking_total_keys", Gauge: true, Help: "Keys tracked for client-side caches.",
			Value: func() uint64 { return uint64(tracked().Keys) }},
		{Info: "tracking_total_items", Gauge: true, Help: "Clients, summed over all tracked keys.",
			Value: func() uint64 { return uint64(tracked().Items) }},
		{Info: "tracking_total_prefixes", Gauge: true, Help: "Prefixes tracked in broadcast mode.",
			Value: func() uint64 { return uint64(tracked().Prefixes) }},
		{Info: "total_error_replies", Help: "Error replies, including those inside transactions and scripts.",
			Value: func() uint64 { return n.handler.Stats().Errors + n.observed.ScriptErrors() }},
		{Info: "client_query_buffer_limit_disconnections", Help: "Connections closed by client-query-buffer-limit.",
			Value: func() uint64 { return wire().InputOverruns }},
		{Info: "client_output_buffer_limit_disconnections", Help: "Connections closed by client-output-buffer-limit.",
			Value: func() uint64 { return wire().Overruns - wire().InputOverruns }},
		aclDenials("acl_access_denied_auth", "auth", func() uint64 { return n.users.Stats().Auth }),
		aclDenials("acl_access_denied_cmd", "command", func() uint64 { return n.users.Stats().Command }),
		aclDenials("acl_access_denied_key", "key", func() uint64 { return n.users.Stats().Key }),
		aclDenials("acl_access_denied_channel", "channel", func() uint64 { return n.users.Stats().Channel }),
	}
}

func aclDenials(field, reason string, value func() uint64) status.Stat {
	return status.Stat{Info: field, Metric: "acl_denials_total", Labels: []string{"reason", reason}, Help: "Failed logins and permission checks.", Value: value}
}

func (n *Node) ownStats() []status.Stat {
	return []status.Stat{
		{Info: "paused_repeats", Metric: "schedule_repeats_paused_total", Help: "Runs of repeating SCHEDULE items that were held back because memory or disk space was short.",
			Value: n.repeats.Count.Load},
		{Info: "dropped_log_lines", Metric: "log_lines_dropped_total", Help: "Log lines that were lost because the log was full or closed.",
			Value: n.logQueue.Dropped},
		{Metric: "cross_group_transactions_total", Help: "Transactions across Raft groups for this node's clients. Several commands can share one.",
			Value: func() uint64 { return n.transactions.Stats().Committed }},
		{Metric: "cross_group_aborts_total", Help: "Attempts at them that gave up their keys. Most are repeated.",
			Value: func() uint64 { return n.transactions.Stats().Aborted }},
		{Metric: "cross_group_recoveries_total", Help: "Transactions of silent nodes that this node completed or aborted, once for each group.",
			Value: func() uint64 { return n.transactions.Stats().Recovered }},
	}
}

// otherStats are those outside the section Stats of INFO.
func (n *Node) otherStats() []status.Stat {
	return []status.Stat{
		{Info: "backups_completed", Metric: "backups_total", Section: "Persistence", Help: "Backups that this node completed.",
			Value: func() uint64 { return n.backups.Stats().Completed }},
		{Info: "backup_failures", Metric: "backup_failures_total", Section: "Persistence", Help: "Backups that failed on this node.",
			Value: func() uint64 { return n.backups.Stats().Failed }},
		{Info: "total_system_memory", Section: "Memory", Gauge: true, Help: "The machine's memory, in bytes.", Value: memory.SystemTotal},
		{Info: "request_max_memory", Section: "Memory", Gauge: true, Help: "The value of request-max-memory that is in effect, in bytes.",
			Value: func() uint64 { return uint64(n.budget.Bytes()) }},
		{Info: "request_max_steps", Section: "Server", Gauge: true, Help: "The value of request-max-steps.",
			Value: func() uint64 { return uint64(n.live.Int("request-max-steps")) }},
	}
}
