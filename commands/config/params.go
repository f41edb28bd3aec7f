package config

import "math"

// Bounds that many settings share.
const (
	maxInt  = math.MaxInt32
	maxLong = math.MaxInt64
)

// params lists the settings of Redis 7.4 that mean something here, or that
// clients and their tests ask for. Settings of coordd's own come from whoever
// makes the Settings. Aliases have no rows.
var params = [...][]param{connections, encryption, cluster, observation, persistence, memoryUse, encodings, scripting, process, replication}

var connections = []param{
	{"maxclients", "10000", number(1, math.MaxUint32), live, ""},
	{"timeout", "0", number(0, maxInt), live, ""},
	{"tcp-keepalive", "300", number(0, maxInt), live, ""},
	{"proto-max-bulk-len", "536870912", memory(1<<20, maxLong), live, ""},
	{"client-query-buffer-limit", "1073741824", memory(1<<20, maxLong), live, ""},
	{"client-output-buffer-limit", "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", bufferLimits, shared, ""},
	{"requirepass", "", anyText, password, ""},
	{"protected-mode", "yes", yesNo, live, ""},
	{"bind", "", nil, immutable, ""},
	{"port", "0", nil, immutable, ""},
	{"unixsocket", "", nil, immutable, ""},
	{"tcp-backlog", "511", nil, immutable, ""},
	{"acllog-max-len", "128", number(0, maxLong), live, ""},
	{"acl-pubsub-default", "resetchannels", oneOf("allchannels", "resetchannels"), live, ""},
	{"tracking-table-max-keys", "1000000", number(0, maxLong), live, ""},
	{"maxmemory-clients", "0", memory(0, maxLong), fixed, "client-query-buffer-limit and client-output-buffer-limit bound each client"},
}

const (
	whyCiphers = "cipher suites are negotiated automatically, and weak ones are never offered"
	whyKeyPass = "encrypted keys are not supported; restrict the file's permissions instead"
	whyOneCert = "a node uses one certificate for incoming and outgoing connections"
)

// What names files is read again with each CONFIG SET, also of the same value.
var encryption = []param{
	{"tls-port", "0", nil, immutable, ""},
	{"tls-cluster", "no", nil, immutable, ""},
	{"tls-cert-file", "", anyText, live, ""},
	{"tls-key-file", "", anyText, live, ""},
	{"tls-ca-cert-file", "", anyText, live, ""},
	{"tls-ca-cert-dir", "", anyText, live, ""},
	{"tls-auth-clients", "yes", oneOf("no", "yes", "optional"), live, ""},
	{"tls-protocols", "", tlsProtocols, live, ""},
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

var cluster = []param{
	{"notify-keyspace-events", "", eventClasses, shared, ""},
	{"databases", "16", nil, immutable, ""},
	{"cluster-enabled", "no", nil, immutable, ""},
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

var observation = []param{
	{"slowlog-log-slower-than", "10000", number(-1, maxLong), live, ""},
	{"slowlog-max-len", "128", number(0, maxLong), live, ""},
	{"latency-monitor-threshold", "0", number(0, maxLong), live, ""},
	{"latency-tracking", "yes", yesNo, live, ""},
	{"latency-tracking-info-percentiles", "50 99 99.9", percentiles, live, ""},
	{"loglevel", "notice", oneOf("debug", "verbose", "notice", "warning", "nothing"), live, ""},
	{"logfile", "", nil, immutable, ""},
	{"syslog-enabled", "no", nil, immutable, ""},
	{"crash-log-enabled", "yes", yesNo, kept, ""},
	{"crash-memcheck-enabled", "yes", yesNo, kept, ""},
	{"enable-debug-command", "no", oneOf("no", "yes", "local"), immutable, ""},
	{"enable-module-command", "no", nil, immutable, ""},
	{"enable-protected-configs", "no", nil, immutable, ""},
}

const whySynced = "every write is on disk on a majority before it is acknowledged"

var persistence = []param{
	{"appendonly", "yes", yesNo, fixed, whySynced},
	{"appendfsync", "always", oneOf("everysec", "always", "no"), fixed, whySynced},
	{"no-appendfsync-on-rewrite", "no", yesNo, fixed, whySynced},
	{"save", "", savePoints, kept, ""},
	{"dir", "", nil, immutable, ""},
	{"dbfilename", "dump.rdb", nil, immutable, ""},
	{"appendfilename", "appendonly.aof", nil, immutable, ""},
	{"appenddirname", "appendonlydir", nil, immutable, ""},
	{"auto-aof-rewrite-percentage", "100", number(0, maxInt), kept, ""},
	{"auto-aof-rewrite-min-size", "67108864", memory(0, maxLong), kept, ""},
	{"aof-load-truncated", "yes", yesNo, kept, ""},
	{"aof-use-rdb-preamble", "yes", yesNo, kept, ""},
	{"aof-rewrite-incremental-fsync", "yes", yesNo, kept, ""},
	{"aof-timestamp-enabled", "no", yesNo, kept, ""},
	{"rdbcompression", "yes", yesNo, kept, ""},
	{"rdbchecksum", "yes", nil, immutable, ""},
	{"rdb-save-incremental-fsync", "yes", yesNo, kept, ""},
	{"rdb-del-sync-files", "no", yesNo, kept, ""},
	{"stop-writes-on-bgsave-error", "yes", yesNo, kept, ""},
	{"sanitize-dump-payload", "no", oneOf("no", "yes", "clients"), kept, ""},
	{"shutdown-timeout", "10", number(0, maxInt), kept, ""},
	{"shutdown-on-sigint", "default", anyText, kept, ""},
	{"shutdown-on-sigterm", "default", anyText, kept, ""},
}

var policies = oneOf("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm",
	"allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-lrm", "noeviction")

var memoryUse = []param{
	{"maxmemory", "0", memory(0, maxLong), shared, ""},
	{"maxmemory-policy", "noeviction", policies, shared, ""},
	{"maxmemory-samples", "5", number(1, maxInt), shared, ""},
	{"maxmemory-eviction-tenacity", "10", number(0, 100), kept, ""},
	{"lfu-log-factor", "10", number(0, maxInt), shared, ""},
	{"lfu-decay-time", "1", number(0, maxInt), shared, ""},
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
var encodings = []param{
	{"set-max-intset-entries", "512", number(0, maxLong), kept, ""},
	{"set-max-listpack-entries", "128", number(0, maxLong), kept, ""},
	{"set-max-listpack-value", "64", number(0, maxLong), kept, ""},
	{"hash-max-listpack-entries", "512", number(0, maxLong), kept, ""},
	{"hash-max-listpack-value", "64", memory(0, maxLong), kept, ""},
	{"zset-max-listpack-entries", "128", number(0, maxLong), kept, ""},
	{"zset-max-listpack-value", "64", memory(0, maxLong), kept, ""},
	{"list-max-listpack-size", "-2", number(math.MinInt32, maxInt), kept, ""},
	{"list-compress-depth", "0", number(0, maxInt), kept, ""},
	{"stream-node-max-bytes", "4096", memory(0, maxLong), shared, ""},
	{"stream-node-max-entries", "100", number(0, maxLong), shared, ""},
	{"stream-idmp-duration", "100", number(1, 86400), shared, ""},
	{"stream-idmp-maxsize", "100", number(1, 10000), shared, ""},
	{"hll-sparse-max-bytes", "3000", memory(0, maxLong), kept, ""},
}

var scripting = []param{
	{"busy-reply-threshold", "5000", number(0, maxLong), kept, ""},
	{"propagation-error-behavior", "ignore", oneOf("ignore", "panic", "panic-on-replicas"), kept, ""},
}

var process = []param{
	{"daemonize", "no", nil, immutable, ""},
	{"supervised", "no", nil, immutable, ""},
	{"pidfile", "", nil, immutable, ""},
	{"always-show-logo", "no", nil, immutable, ""},
	{"set-proc-title", "yes", nil, immutable, ""},
	{"io-threads", "1", nil, immutable, ""},
	{"io-threads-do-reads", "no", nil, immutable, ""},
	{"disable-thp", "yes", nil, immutable, ""},
	{"hide-user-data-from-log", "no", yesNo, kept, ""},
	{"max-new-connections-per-cycle", "10", number(1, 1000), kept, ""},
	{"max-new-tls-connections-per-cycle", "1", number(1, 1000), kept, ""},
	{"hz", "10", number(0, maxInt), kept, ""},
	{"dynamic-hz", "yes", yesNo, kept, ""},
}

const whyRaft = "coordd replicates through Raft"

var replication = []param{
	{"replicaof", "", nil, immutable, ""},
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

// own are the settings of coordd's own that CONFIG SET can change. Each exists only
// if New is given a value for it.
var own = map[string]param{
	"pipeline-order":      {kind: oneOf("yes", "no"), is: live},
	"client-list-scope":   {kind: oneOf("node", "cluster"), is: live},
	"disk-reserve":        {kind: memory(0, maxLong), is: live},
	"script-max-steps":    {kind: number(1000, maxLong/2), is: shared},
	"script-max-memory":   {kind: memory(1<<16, maxLong), is: shared},
	"request-max-memory":  {kind: memory(0, maxLong), is: shared},
	"changes-retention":   {kind: number(1, maxInt), is: shared},
	"changes-max-bytes":   {kind: memory(1<<10, maxLong), is: shared},
	"once-retention":      {kind: number(1, maxInt), is: shared},
	"once-max-memory":     {kind: memory(1<<10, maxLong/2), is: shared},
	"fence-max-released":  {kind: number(0, maxInt), is: shared},
	"max-feature-version": {kind: number(0, maxInt), is: live},
}
