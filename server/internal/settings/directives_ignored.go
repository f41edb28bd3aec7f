package settings

// ignoredDirectives are the directives of Redis 5 to 8.8 and Valkey 8 and 9 that tune
// something coordd does not have: RDB and AOF files, asynchronous replication, the cluster
// bus, the allocator and so on. TestEveryRedisDirectiveIsKnown checks it against real servers.
const ignoredDirectives = `
active-defrag-cycle-max active-defrag-cycle-min active-defrag-cycle-us active-defrag-ignore-bytes
active-defrag-max-scan-fields active-defrag-threshold-lower active-defrag-threshold-upper active-expire-effort activedefrag
activerehashing always-show-logo aof-disable-auto-gc aof-load-broken aof-load-broken-max-size aof-load-corrupt-tail-max-size
aof-load-truncated aof-rewrite-cpulist aof-rewrite-incremental-fsync aof-timestamp-enabled aof-use-rdb-preamble
aof_rewrite_cpulist appenddirname appendfilename array-slice-size array-sparse-kmax array-sparse-kmin
auto-aof-rewrite-min-size auto-aof-rewrite-percentage availability-zone bgsave-cpulist bgsave_cpulist bind-source-addr
bio-cpulist bio_cpulist busy-reply-threshold cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down
cluster-allow-replica-migration cluster-announce-bus-port cluster-announce-client-ipv4 cluster-announce-client-ipv6
cluster-announce-client-port cluster-announce-client-tls-port cluster-announce-hostname cluster-announce-human-nodename
cluster-announce-ip cluster-announce-port cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-config-file
cluster-config-save-behavior cluster-link-sendbuf-limit cluster-manual-failover-timeout
cluster-message-gossip-perc cluster-migration-barrier cluster-node-timeout cluster-ping-interval
cluster-preferred-endpoint-type cluster-replica-no-failover cluster-replica-validity-factor cluster-require-full-coverage
cluster-slave-no-failover cluster-slave-validity-factor cluster-slot-migration-handoff-max-lag-bytes
cluster-slot-migration-log-max-len cluster-slot-migration-max-archived-tasks cluster-slot-migration-sync-buffer-drain-timeout
cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled commandlog-large-reply-max-len
commandlog-large-request-max-len commandlog-reply-larger-than commandlog-request-larger-than crash-log-enabled
crash-memcheck-enabled dbfilename debug-context disable-thp dual-channel-replication-enabled dynamic-hz enable-debug-assert
enable-module-command enable-protected-configs events-per-io-thread extended-redis-compatibility gopher-enabled
hash-max-listpack-entries hash-max-listpack-value hash-max-ziplist-entries hash-max-ziplist-value hash-seed
hide-user-data-from-log hll-sparse-max-bytes hz ignore-warnings import-mode io-threads io-threads-always-active
io-threads-do-reads jemalloc-bg-thread key-load-delay key-memory-histograms lazyexpire-nested-arbitrary-keys
lazyfree-lazy-eviction lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush
list-compress-depth list-max-listpack-size list-max-ziplist-entries list-max-ziplist-size list-max-ziplist-value
loading-process-events-interval-bytes locale-collate log-timestamp-format lookahead lua-enable-deprecated-api
lua-enable-insecure-api lua-replicate-commands lua-time-limit masterauth masteruser max-new-connections-per-cycle
max-new-tls-connections-per-cycle maxmemory-clients maxmemory-eviction-tenacity min-io-threads-avoid-copy-reply
min-replicas-max-lag min-replicas-to-write min-slaves-max-lag min-slaves-to-write min-string-size-avoid-copy-reply
min-string-size-avoid-copy-reply-threaded mptcp no-appendfsync-on-rewrite oom-score-adj oom-score-adj-values
prefetch-batch-max-size primaryauth primaryuser proc-title-template propagation-error-behavior rdb-del-sync-files
rdb-key-save-delay rdb-save-incremental-fsync rdb-version-check rdbchecksum rdbcompression rdma-bind rdma-completion-vector
rdma-rx-size repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay repl-diskless-load repl-diskless-sync
repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-mptcp repl-ping-replica-period repl-ping-slave-period
repl-rdb-channel repl-timeout replica-announce-ip replica-announce-port replica-announced replica-full-sync-buffer-limit
replica-ignore-disk-write-errors replica-ignore-maxmemory replica-lazy-flush replica-priority replica-read-only
replica-serve-stale-data sanitize-dump-payload server-cpulist server_cpulist set-max-intset-entries set-max-listpack-entries
set-max-listpack-value set-proc-title shutdown-on-sigint shutdown-on-sigterm shutdown-timeout slave-announce-ip
slave-announce-port slave-ignore-maxmemory slave-lazy-flush slave-priority slave-read-only slave-serve-stale-data
slot-migration-max-failover-repl-bytes slowlog-entry-max-argc slowlog-entry-max-string-len socket-mark-id
stop-writes-on-bgsave-error supervised
syslog-enabled syslog-facility syslog-ident tcp-backlog tls-auto-reload-interval tls-client-cert-file tls-client-key-file
tls-client-key-file-pass tls-dh-params-file tls-prefer-server-ciphers tls-replication tls-session-cache-size
tls-session-cache-timeout tls-session-caching use-exit-on-panic vset-force-single-threaded-execution watchdog-period
zset-max-listpack-entries zset-max-listpack-value zset-max-ziplist-entries zset-max-ziplist-value
`
