package config

import (
	"math"
	"slices"
)

// Bounds that many settings share.
const (
	maxInt  = math.MaxInt32
	maxLong = math.MaxInt64
)

// ownSettings are the settings that Redis does not have.
var ownSettings = declared[:Connections]

// redisSettings are the settings that Redis also has. Those in this file yield no flag: clients
// only expect to find them, or the server derives their initial values from its startup settings.
var redisSettings = slices.Concat(declared[Connections:], [][]Setting{
	connections, encryption, cluster, observation, persistence, memoryUse, encodings, scripting, process, replication,
})

var connections = []Setting{
	{"requirepass", "", anyText, Password, ""},
	{"bind", "", nil, Immutable, ""},
	{"port", "0", nil, Immutable, ""},
	{"unixsocket", "", nil, Immutable, ""},
	{"tcp-backlog", "511", nil, Immutable, ""},
	{"maxmemory-clients", "0", memory(0, maxLong), fixed, "client-query-buffer-limit and client-output-buffer-limit bound each client"},
}

const (
	whyCiphers = "cipher suites are negotiated automatically, and weak ones are never offered"
	whyKeyPass = "encrypted keys are not supported; restrict the file's permissions instead"
	whyOneCert = "a node uses one certificate for incoming and outgoing connections"
)

var encryption = []Setting{
	{"tls-port", "0", nil, Immutable, ""},
	{"tls-cluster", "no", nil, Immutable, ""},
	{"tls-replication", "no", yesNo, fixed, whyRaft},
	{"tls-key-file-pass", "", anyText, fixed, whyKeyPass},
	{"tls-client-cert-file", "", anyText, fixed, whyOneCert},
	{"tls-client-key-file", "", anyText, fixed, whyOneCert},
	{"tls-client-key-file-pass", "", anyText, fixed, whyOneCert},
	{"tls-ciphers", "", anyText, fixed, whyCiphers},
	{"tls-ciphersuites", "", anyText, fixed, whyCiphers},
	{"tls-prefer-server-ciphers", "no", yesNo, fixed, whyCiphers},
	{"tls-dh-params-file", "", anyText, fixed, whyCiphers},
	{"tls-session-caching", "yes", yesNo, kept, ""},
	{"tls-session-cache-size", "20480", number(0, maxInt), kept, ""},
	{"tls-session-cache-timeout", "300", number(0, maxInt), kept, ""},
}

const whyAnnounced = "a node's addresses are set at startup (advertise, peer-advertise)"

var cluster = []Setting{
	{"databases", "16", nil, Immutable, ""},
	{"cluster-enabled", "no", nil, Immutable, ""},
	{"cluster-announce-ip", "", anyText, fixed, whyAnnounced},
	{"cluster-announce-hostname", "", anyText, fixed, whyAnnounced},
	{"cluster-announce-human-nodename", "", anyText, fixed, whyAnnounced},
	{"cluster-announce-port", "0", number(0, 65535), fixed, whyAnnounced},
	{"cluster-announce-tls-port", "0", number(0, 65535), fixed, whyAnnounced},
	{"cluster-announce-bus-port", "0", number(0, 65535), fixed, whyAnnounced},
	{"cluster-preferred-endpoint-type", "ip", oneOf("ip", "hostname", "unknown-endpoint"), fixed, whyAnnounced},
	{"cluster-node-timeout", "15000", number(0, maxLong), kept, ""},
	{"cluster-require-full-coverage", "yes", yesNo, kept, ""},
	{"cluster-allow-reads-when-down", "no", yesNo, kept, ""},
	{"cluster-allow-pubsubshard-when-down", "yes", yesNo, kept, ""},
	{"cluster-allow-replica-migration", "yes", yesNo, kept, ""},
	{"cluster-migration-barrier", "1", number(0, maxInt), kept, ""},
	{"cluster-replica-no-failover", "no", yesNo, kept, ""},
	{"cluster-replica-validity-factor", "10", number(0, maxInt), kept, ""},
	{"cluster-link-sendbuf-limit", "0", memory(0, maxLong), kept, ""},
}

var observation = []Setting{
	{"loglevel", "notice", oneOf("debug", "verbose", "notice", "warning", "nothing"), Local, ""},
	{"logfile", "", nil, Immutable, ""},
	{"syslog-enabled", "no", nil, Immutable, ""},
	{"crash-log-enabled", "yes", yesNo, kept, ""},
	{"crash-memcheck-enabled", "yes", yesNo, kept, ""},
	{"enable-module-command", "no", nil, Immutable, ""},
	{"enable-protected-configs", "no", nil, Immutable, ""},
}

const whySynced = "every write is on disk on a majority before it is acknowledged"

var persistence = []Setting{
	{"appendonly", "yes", yesNo, fixed, whySynced},
	{"appendfsync", "always", oneOf("everysec", "always", "no"), fixed, whySynced},
	{"no-appendfsync-on-rewrite", "no", yesNo, fixed, whySynced},
	{"save", "", listOf(savePoints), kept, ""},
	{"dir", "", nil, Immutable, ""},
	{"dbfilename", "dump.rdb", nil, Immutable, ""},
	{"appendfilename", "appendonly.aof", nil, Immutable, ""},
	{"appenddirname", "appendonlydir", nil, Immutable, ""},
	{"auto-aof-rewrite-percentage", "100", number(0, maxInt), kept, ""},
	{"auto-aof-rewrite-min-size", "67108864", memory(0, maxLong), kept, ""},
	{"aof-load-truncated", "yes", yesNo, kept, ""},
	{"aof-use-rdb-preamble", "yes", yesNo, kept, ""},
	{"aof-rewrite-incremental-fsync", "yes", yesNo, kept, ""},
	{"aof-timestamp-enabled", "no", yesNo, kept, ""},
	{"rdbcompression", "yes", yesNo, kept, ""},
	{"rdbchecksum", "yes", nil, Immutable, ""},
	{"rdb-save-incremental-fsync", "yes", yesNo, kept, ""},
	{"rdb-del-sync-files", "no", yesNo, kept, ""},
	{"stop-writes-on-bgsave-error", "yes", yesNo, kept, ""},
	{"sanitize-dump-payload", "no", oneOf("no", "yes", "clients"), kept, ""},
	{"shutdown-timeout", "10", number(0, maxInt), kept, ""},
	{"shutdown-on-sigint", "default", anyText, kept, ""},
	{"shutdown-on-sigterm", "default", anyText, kept, ""},
}

var memoryUse = []Setting{
	{"maxmemory-eviction-tenacity", "10", number(0, 100), kept, ""},
	{"active-expire-effort", "1", number(1, 10), kept, ""},
	{"lazyfree-lazy-eviction", "no", yesNo, kept, ""},
	{"lazyfree-lazy-expire", "no", yesNo, kept, ""},
	{"lazyfree-lazy-server-del", "no", yesNo, kept, ""},
	{"lazyfree-lazy-user-del", "no", yesNo, kept, ""},
	{"lazyfree-lazy-user-flush", "no", yesNo, kept, ""},
	{"activerehashing", "yes", yesNo, kept, ""},
	{"activedefrag", "no", yesNo, fixed, "the Go runtime manages memory"},
	{"active-defrag-ignore-bytes", "104857600", memory(1, maxLong), kept, ""},
	{"active-defrag-threshold-lower", "10", number(0, 1000), kept, ""},
	{"active-defrag-threshold-upper", "100", number(0, 1000), kept, ""},
	{"active-defrag-cycle-min", "1", number(1, 99), kept, ""},
	{"active-defrag-cycle-max", "25", number(1, 99), kept, ""},
	{"active-defrag-max-scan-fields", "1000", number(1, maxLong), kept, ""},
	{"jemalloc-bg-thread", "yes", yesNo, kept, ""},
}

// Up to here a collection keeps its small encoding (OBJECT ENCODING). These are
// what the store goes by; other values change nothing but what CONFIG GET says.
var encodings = []Setting{
	{"set-max-intset-entries", "512", number(0, maxLong), kept, ""},
	{"set-max-listpack-entries", "128", number(0, maxLong), kept, ""},
	{"set-max-listpack-value", "64", number(0, maxLong), kept, ""},
	{"hash-max-listpack-entries", "512", number(0, maxLong), kept, ""},
	{"hash-max-listpack-value", "64", memory(0, maxLong), kept, ""},
	{"zset-max-listpack-entries", "128", number(0, maxLong), kept, ""},
	{"zset-max-listpack-value", "64", memory(0, maxLong), kept, ""},
	{"list-max-listpack-size", "-2", number(math.MinInt32, maxInt), kept, ""},
	{"list-compress-depth", "0", number(0, maxInt), kept, ""},
	{"hll-sparse-max-bytes", "3000", memory(0, maxLong), kept, ""},
}

var scripting = []Setting{
	{"busy-reply-threshold", "5000", number(0, maxLong), kept, ""},
	{"propagation-error-behavior", "ignore", oneOf("ignore", "panic", "panic-on-replicas"), kept, ""},
}

var process = []Setting{
	{"daemonize", "no", nil, Immutable, ""},
	{"supervised", "no", nil, Immutable, ""},
	{"pidfile", "", nil, Immutable, ""},
	{"always-show-logo", "no", nil, Immutable, ""},
	{"set-proc-title", "yes", nil, Immutable, ""},
	{"io-threads", "1", nil, Immutable, ""},
	{"io-threads-do-reads", "no", nil, Immutable, ""},
	{"disable-thp", "yes", nil, Immutable, ""},
	{"hide-user-data-from-log", "no", yesNo, kept, ""},
	{"max-new-connections-per-cycle", "10", number(1, 1000), kept, ""},
	{"max-new-tls-connections-per-cycle", "1", number(1, 1000), kept, ""},
	{"hz", "10", number(0, maxInt), kept, ""},
	{"dynamic-hz", "yes", yesNo, kept, ""},
}

const whyRaft = "coordd replicates through Raft"

var replication = []Setting{
	{"replicaof", "", nil, Immutable, ""},
	{"replica-read-only", "no", yesNo, fixed, "every node takes writes"},
	{"replica-serve-stale-data", "no", yesNo, fixed, "use the reads setting, or READONLY on a connection"},
	{"replica-priority", "100", number(0, maxInt), kept, ""},
	{"replica-announced", "yes", yesNo, kept, ""},
	{"replica-announce-ip", "", anyText, kept, ""},
	{"replica-announce-port", "0", number(0, 65535), kept, ""},
	{"replica-ignore-maxmemory", "yes", yesNo, kept, ""},
	{"replica-lazy-flush", "no", yesNo, kept, ""},
	{"min-replicas-to-write", "0", number(0, maxInt), fixed, "a write is always acknowledged by a majority"},
	{"min-replicas-max-lag", "10", number(0, maxInt), kept, ""},
	{"repl-backlog-size", "1048576", memory(1, maxLong), kept, ""},
	{"repl-backlog-ttl", "3600", number(0, maxLong), kept, ""},
	{"repl-timeout", "60", number(1, maxInt), kept, ""},
	{"repl-ping-replica-period", "10", number(1, maxInt), kept, ""},
	{"repl-disable-tcp-nodelay", "no", yesNo, kept, ""},
	{"repl-diskless-sync", "yes", yesNo, kept, ""},
	{"repl-diskless-sync-delay", "5", number(0, maxInt), kept, ""},
	{"repl-diskless-load", "disabled", oneOf("disabled", "on-empty-db", "swapdb"), kept, ""},
	{"masterauth", "", anyText, fixed, whyRaft},
	{"masteruser", "", anyText, fixed, whyRaft},
}
