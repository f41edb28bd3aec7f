package settings

import (
	"fmt"

	"coordd/commands/config"
)

// redisRows are the Redis settings that package config validates and stores.
func (s *Settings) redisRows() []setting {
	row := func(name, syntax, defaultValue, doc string) setting {
		return setting{name, "", syntax, defaultValue, s.redisField(name), doc}
	}
	return []setting{
		row("slowlog-log-slower-than", "MICROSECONDS", "10000",
			"Record commands that take at least this long in SLOWLOG; 0 records all, -1 none."),
		row("slowlog-max-len", "N", "128",
			"Maximum number of SLOWLOG entries; the oldest are dropped."),
		row("latency-monitor-threshold", "MILLISECONDS", "0",
			"Record events that take at least this long for LATENCY; 0 disables it."),
		row("latency-tracking", "yes|no", "yes",
			"Track per-command latency for LATENCY HISTOGRAM and INFO latencystats."),
		row("latency-tracking-info-percentiles", "LIST", "",
			"Space-separated percentiles for INFO latencystats. Default: 50 99 99.9."),
		row("notify-keyspace-events", "LETTERS", "",
			"Keyspace event classes to publish, as in Redis. CONFIG SET overrides it cluster-wide. Default: none."),
		row("client-output-buffer-limit", "LIST", "",
			"Output limits for slow clients: class, hard limit, soft limit and soft seconds, such as pubsub 32mb 8mb 60. CONFIG SET "+
				"overrides it cluster-wide. Default: as in Redis."),
		row("protected-mode", "yes|no", "yes",
			"Reject remote clients while no password is set. With no and no password, anyone who can reach addr can read and write."),
		row("maxmemory", "SIZE", "0",
			"Memory limit, in bytes or with kb, mb or gb; 0 for none. With noeviction it limits the live heap, and growing writes "+
				"fail with OOM above it. Otherwise it limits the data. Give the process 2.5 times this plus 96mb. CONFIG SET "+
				"overrides it cluster-wide."),
		row("maxmemory-policy", "WORD", "noeviction",
			"What to evict above maxmemory: noeviction, volatile-ttl, or allkeys- or volatile- followed by lru, lfu, lrm or random. "+
				"Use the same value on all nodes. CONFIG SET overrides it cluster-wide."),
		row("maxmemory-samples", "N", "5",
			"Keys examined for each evicted key; values above 64 act as 64. CONFIG SET overrides it cluster-wide."),
		row("lfu-log-factor", "N", "10",
			"How slowly LFU counters grow, as in Redis. CONFIG SET overrides it cluster-wide."),
		row("lfu-decay-time", "MINUTES", "1",
			"Idle time that lowers an LFU counter by one; 0 for no decay. CONFIG SET overrides it cluster-wide."),
		row("stream-node-max-entries", "N", "100",
			"Most entries in a stream node, the unit that trimming with ~ removes; 0 for no limit. "+
				"The leader's value applies until CONFIG SET gives the cluster another."),
		row("stream-node-max-bytes", "SIZE", "4096",
			"Size at which a stream node is full; 0 or more than 1mb means 1mb. "+
				"The leader's value applies until CONFIG SET gives the cluster another."),
		row("stream-idmp-duration", "SECONDS", "100",
			"How long a new stream remembers the messages of idempotent producers, from 1 to 86400. "+
				"The leader's value applies until CONFIG SET gives the cluster another."),
		row("stream-idmp-maxsize", "N", "100",
			"How many messages of each idempotent producer a new stream remembers, from 1 to 10000. "+
				"The leader's value applies until CONFIG SET gives the cluster another."),
		row("tracking-table-max-keys", "N", "1000000",
			"Maximum number of keys tracked for CLIENT TRACKING; 0 for no limit. Excess keys are invalidated."),
		row("acllog-max-len", "N", "128",
			"Maximum number of ACL LOG entries; the oldest are dropped."),
		row("acl-pubsub-default", "WORD", "resetchannels",
			"Channel permissions of users created on this node: allchannels or resetchannels (none)."),
		row("enable-debug-command", "yes|no|local", "no",
			"Allow the DEBUG command; local allows it over loopback only. It can stall the node and is meant for tests."),
	}
}

func (s *Settings) redisField(name string) field {
	return field{
		set: func(text string) error {
			all := text
			if earlier, ok := s.Redis[name]; ok && Accumulates(name) {
				all = earlier + " " + text
			}
			value, err := config.Check(name, all)
			if err != nil {
				return fmt.Errorf("%q: %w", text, err)
			}
			if s.Redis == nil {
				s.Redis = map[string]string{}
			}
			s.Redis[name] = value
			return nil
		},
		show: func() string { return s.Redis[name] },
	}
}
