package config

import (
	"math"
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script"
	changesstate "coordd/commands/state/changes"
)

// Topic is a list of settings that appear together in the server's help.
type Topic int

// Limits, Sessions and Disk hold coordd's own settings, and the other topics those of Redis.
const (
	Limits Topic = iota
	Sessions
	Disk
	Connections
	Buffers
	TLS
	Other
)

// Settings returns the topic's settings in the order of the help. Their kinds are read-only.
func (t Topic) Settings() []Setting { return slices.Clone(declared[t]) }

// declared holds the settings that a running node reads by name. A row yields the flag, the
// environment variable, the config file directive, validation, CONFIG, help and reference pages.
var declared = [...][]Setting{
	Limits: {
		{"max-feature-version", "0", versionLimit, Local,
			"Holds the cluster feature version at or below this value, to keep a rollback window during an upgrade; 0 for no limit, or " +
				"at least 9. It never lowers the version."},
		{"request-max-steps", strconv.Itoa(core.DefaultMaxSteps), number(1_000_000, maxLong/2), Logged,
			"Most work that one command or transaction may do before it fails and is undone. It counts steps, not time; " +
				"docs/operations/ISOLATION.md says what the default admits. Scripts have script-max-steps instead."},
		{"script-max-steps", strconv.Itoa(script.DefaultMaxSteps), number(1000, maxLong/2), Logged,
			"Most work that one script or function may do before it fails and is undone. It counts steps, not time; " +
				"docs/operations/ISOLATION.md says what the default admits."},
		{"script-max-memory", strconv.Itoa(script.DefaultMaxMemory), memory(1<<16, maxLong), Logged,
			"Most memory that one script or function may use, including the data it adds, before it fails and is undone. The default is " +
				"lowered to request-max-memory."},
		{"request-max-memory", "0", memory(0, maxLong), Replicated,
			"Most memory that one command or transaction may use for its arguments, its reply or the data it generates, from 1mb to 1gb. 0 " +
				"means a quarter of maxmemory or a sixteenth of the container's limit, whichever is less, but at least 16mb. The smallest value " +
				"of any node applies."},
		{"changes-retention", strconv.Itoa(changesstate.DefaultRetention), number(1, maxInt).as("SECONDS"), Logged,
			"How long CHANGES keeps events, and so for how long a client can resume from its cursor."},
		{"changes-max-bytes", strconv.Itoa(changesstate.DefaultMaxBytes), memory(1<<10, maxLong), Logged,
			"Most history that each group keeps for CHANGES; the oldest events are dropped. The groups of a node together keep at " +
				"most half of maxmemory, and an eighth (at least 4mb) when it is full."},
		{"once-retention", strconv.Itoa(commands.DefaultOnceRetention), number(1, maxInt).as("SECONDS"), Logged,
			"How long an idle session of ONCE is kept, and so for how long a client can repeat a write."},
		{"once-max-memory", strconv.Itoa(commands.DefaultOnceMaxBytes), memory(1<<10, maxLong/2), Logged,
			"Size of a group's ONCE sessions and unacknowledged replies from which it refuses new sessions. The default is lowered to " +
				"request-max-memory."},
		{"fence-max-released", strconv.Itoa(commands.DefaultFenceMaxReleased), number(0, maxInt), Logged,
			"Most FENCE records kept for released locks, divided evenly among the groups; the least recently used are dropped, and 0 keeps " +
				"none. A name without a record accepts only a current holder."},
	},
	Sessions: {
		{"pipeline-order", "yes", oneOf("yes", "no"), Local,
			"With several groups, a pipeline takes effect in the order of its commands, as in Redis. With no, the groups run their commands " +
				"in parallel, which is faster and is what cluster ports always do."},
		{"client-list-scope", "node", oneOf("node", "cluster"), Local,
			"Connections that CLIENT LIST shows: this node's, or those of all reachable nodes, which BullMQ needs to find its workers."},
		{"report-role", "actual", oneOf("actual", "master"), Local,
			"Role in INFO, ROLE and HELLO, except on cluster ports. With master every node reports that role, for clients that reach all " +
				"nodes through one address and refuse a replica."},
		{"metrics-pools", "", anyText.as("PATTERN"), Local,
			"Glob pattern of the pools that get Prometheus metrics with their names, such as * or svc:*; at most 500 do. Anyone who can " +
				"read the metrics sees those names. Default: none."},
		{"metrics-queues", "", anyText.as("PATTERN"), Local,
			"Glob pattern of the queues that get Prometheus metrics with their names, such as * or mail:*; at most 500 do. Anyone who can " +
				"read the metrics sees those names. Default: none."},
	},
	Disk: {
		{"disk-reserve", "0", memory(0, maxLong), Local,
			"Free disk space to keep, beyond that for the next snapshots. Below it, growing writes fail with DISKFULL. 0 means 256mb, or a " +
				"quarter of the disk if that is less."},
	},
	Connections: {
		{"maxclients", "10000", number(1, math.MaxUint32), Local,
			"Maximum number of client connections. It is lowered at startup to fit the open file limit (ulimit -n) and a container's memory limit."},
		{"timeout", "0", number(0, maxInt).as("SECONDS"), Local,
			"Close a connection after this many idle seconds; 0 disables it. Subscribers and monitors are exempt. A short timeout breaks idle " +
				"connection pools."},
		{"tcp-keepalive", "300", number(0, maxInt).as("SECONDS"), Local,
			"Seconds before TCP keepalive probes an idle client. With 0, dead connections are not detected."},
	},
	Buffers: {
		{"proto-max-bulk-len", "536870912", memory(1<<20, maxLong), Local,
			"Maximum size of one command argument, in bytes or with kb, mb or gb; at least 1mb."},
		{"client-query-buffer-limit", "1073741824", memory(1<<20, maxLong), Local,
			"Maximum size of a connection's pending commands; at least 1mb. A connection that exceeds it is closed."},
	},
	TLS: {
		{"tls-cert-file", "", anyText.as("FILE"), Local,
			"PEM file with this node's certificate, followed by any intermediates. Changes are loaded within seconds, or at once on SIGHUP or " +
				"CONFIG SET. Default: none."},
		{"tls-key-file", "", anyText.as("FILE"), Local,
			"PEM file with the unencrypted private key. It may be the same file as tls-cert-file. Default: none."},
		{"tls-ca-cert-file", "", anyText.as("FILE"), Local,
			"PEM file with the trusted CA certificates. Default: none."},
		{"tls-ca-cert-dir", "", anyText.as("DIR"), Local,
			"Directory of PEM files with trusted CA certificates. Default: none."},
		{"tls-auth-clients", "yes", oneOf("no", "yes", "optional").as("yes|no|optional"), Local,
			"Require a client certificate from a trusted CA. With optional, a certificate is verified only if one is presented."},
		{"tls-protocols", "", listOf(tlsProtocols), Local,
			"Space-separated TLS versions for clients: TLSv1.2, TLSv1.3. Default: both."},
	},
	Other: {
		{"slowlog-log-slower-than", "10000", number(-1, maxLong).as("MICROSECONDS"), Local,
			"Record commands that take at least this long in SLOWLOG; 0 records all, -1 none."},
		{"slowlog-max-len", "128", number(0, maxLong), Local,
			"Maximum number of SLOWLOG entries; the oldest are dropped."},
		{"latency-monitor-threshold", "0", number(0, maxLong).as("MILLISECONDS"), Local,
			"Record events that take at least this long for LATENCY; 0 disables it."},
		{"latency-tracking", "yes", yesNo, Local,
			"Track per-command latency for LATENCY HISTOGRAM and INFO latencystats."},
		{"latency-tracking-info-percentiles", "50 99 99.9", listOf(percentiles), Local,
			"Space-separated percentiles for INFO latencystats. Default: 50 99 99.9."},
		{"notify-keyspace-events", "", &Kind{Syntax: "LETTERS", parse: eventClasses}, Replicated,
			"Keyspace event classes to publish, as in Redis. Default: none."},
		{"client-output-buffer-limit", "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", listOf(bufferLimits), Replicated,
			"Output limits for slow clients: class, hard limit, soft limit and soft seconds, such as pubsub 32mb 8mb 60. Default: as in " +
				"Redis."},
		{"protected-mode", "yes", yesNo, Local,
			"Reject remote clients while no password is set. With no and no password, anyone who can reach addr can read and write."},
		{"maxmemory", "0", memory(0, maxLong), Replicated,
			"Limit on the size of the data, in bytes or with kb, mb or gb; 0 for none. Above it, keys are evicted or, with noeviction, growing writes " +
				"fail with OOM. Give the process 2.5 times this plus 96mb, and 32kb for each connection beyond 1000, or 56kb with TLS."},
		{"maxmemory-policy", "noeviction", policies.as("WORD"), Replicated,
			"What to evict above maxmemory: noeviction, volatile-ttl, or allkeys- or volatile- followed by lru, lfu, lrm or random. Use the " +
				"same value on all nodes."},
		{"maxmemory-samples", "5", number(1, maxInt), Replicated,
			"Keys examined for each evicted key; values above 64 act as 64."},
		{"lfu-log-factor", "10", number(0, maxInt), Replicated,
			"How slowly LFU counters grow, as in Redis."},
		{"lfu-decay-time", "1", number(0, maxInt).as("MINUTES"), Replicated,
			"Idle time that lowers an LFU counter by one; 0 for no decay."},
		{"stream-node-max-entries", "100", number(0, maxLong), Logged,
			"Most entries in a stream node, the unit that trimming with ~ removes; 0 for no limit."},
		{"stream-node-max-bytes", "4096", memory(0, maxLong), Logged,
			"Size at which a stream node is full; 0 or more than 1mb means 1mb."},
		{"stream-idmp-duration", "100", number(1, 86400).as("SECONDS"), Logged,
			"How long a new stream remembers the messages of idempotent producers, from 1 to 86400."},
		{"stream-idmp-maxsize", "100", number(1, 10000), Logged,
			"How many messages of each idempotent producer a new stream remembers, from 1 to 10000."},
		{"tracking-table-max-keys", "1000000", number(0, maxLong), Local,
			"Maximum number of keys tracked for CLIENT TRACKING; 0 for no limit. Excess keys are invalidated."},
		{"acllog-max-len", "128", number(0, maxLong), Local,
			"Maximum number of ACL LOG entries; the oldest are dropped."},
		{"acl-pubsub-default", "resetchannels", oneOf("allchannels", "resetchannels").as("WORD"), Local,
			"Channel permissions of users created on this node: allchannels or resetchannels (none)."},
		{"enable-debug-command", "no", oneOf("no", "yes", "local").as("yes|no|local"), Immutable,
			"Allow the DEBUG command; local allows it over loopback only. It can stall the node and is meant for tests."},
	},
}

var policies = oneOf("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm",
	"allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-lrm", "noeviction")
