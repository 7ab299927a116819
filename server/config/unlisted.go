package config

import (
	"slices"
	"strings"
)

// These Redis and Valkey parameters have no meaningful value in Millrace, so CONFIG GET does not show them. Some tools set them on
// every server. CONFIG SET accepts those that would be irrelevant here anyway, so that such tools work. It rejects the others, so that
// no tool relies on an effect that is missing. Each list has the parameters of Redis 7.4, then Redis 8, then Valkey.
var (
	// The ignored parameters tune parts of Redis that Millrace does not have.
	ignored = strings.Fields(`
active-defrag-cycle-max active-defrag-cycle-min active-defrag-ignore-bytes active-defrag-max-scan-fields active-defrag-threshold-lower
active-defrag-threshold-upper activerehashing aof-disable-auto-gc aof-load-truncated aof-rewrite-incremental-fsync aof-timestamp-enabled
aof-use-rdb-preamble auto-aof-rewrite-min-size auto-aof-rewrite-percentage cluster-allow-replica-migration cluster-link-sendbuf-limit
cluster-migration-barrier cluster-replica-validity-factor cluster-slave-validity-factor crash-log-enabled crash-memcheck-enabled
hide-user-data-from-log hll-sparse-max-bytes jemalloc-bg-thread lfu-decay-time lfu-log-factor loading-process-events-interval-bytes
locale-collate max-new-connections-per-cycle max-new-tls-connections-per-cycle maxmemory-eviction-tenacity no-appendfsync-on-rewrite
proc-title-template rdb-del-sync-files rdb-key-save-delay rdb-save-incremental-fsync rdbchecksum rdbcompression repl-backlog-ttl
repl-disable-tcp-nodelay repl-diskless-load repl-diskless-sync repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-ping-replica-period
repl-ping-slave-period repl-timeout replica-ignore-disk-write-errors replica-ignore-maxmemory replica-priority
slave-ignore-maxmemory slave-priority stop-writes-on-bgsave-error watchdog-period cluster-ping-interval req-res-logfile use-exit-on-panic

aof-load-corrupt-tail-max-size array-slice-size array-sparse-kmax array-sparse-kmin backup-sealed-ttl bitmap-default-roaring
cluster-compatibility-sample-ratio cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-write-pause-timeout
hash-max-template-entries hash-min-template-entries hash-rdb-load-max-template-entries hash-rdb-load-min-template-entries
hash-rdb-load-template-disassembly-threshold lookahead off-cpu-tracking replica-full-sync-buffer-limit vset-force-single-threaded-execution
cluster-slot-migration-max-archived-tasks cluster-slot-migration-sync-buffer-drain-timeout io-threads-client-types
lazyexpire-nested-arbitrary-keys repl-compression repl-compression-max-latency repl-rdb-channel

active-defrag-cycle-us cluster-blacklist-ttl cluster-config-save-behavior cluster-manual-failover-timeout cluster-slot-migration-log-max-len
dual-channel-replication-enabled extended-redis-compatibility prefetch-batch-max-size primaryauth primaryuser
rdb-version-check slot-migration-max-failover-repl-bytes tls-auto-reload-interval
cluster-message-gossip-perc cluster-replica-priority debug-context enable-debug-assert forkless-infrastructure-enabled forkless-policy
io-threads-always-active min-io-threads-avoid-copy-reply min-string-size-avoid-copy-reply min-string-size-avoid-copy-reply-threaded
priority-preemptive-poll-interval-us repl-throttling-enabled`)

	// The obsolete parameters are those that Redis or Valkey accept in a file, but no longer use.
	obsolete = strings.Fields(`
dynamic-hz events-per-io-thread io-threads-do-reads list-max-ziplist-entries list-max-ziplist-value lua-replicate-commands
sanitize-dump-payload`)

	// The missing parameters have an effect in Redis that an operator would rely on.
	missing = strings.Fields(`
always-show-logo aof_rewrite_cpulist appenddirname appendfilename bgsave_cpulist bind-source-addr bio_cpulist
cluster-allow-pubsubshard-when-down cluster-announce-bus-port cluster-announce-human-nodename cluster-announce-tls-port cluster-config-file
cluster-node-timeout cluster-port cluster-replica-no-failover cluster-slave-no-failover disable-thp enable-module-command
enable-protected-configs ignore-warnings min-replicas-max-lag min-slaves-max-lag oom-score-adj oom-score-adj-values
propagation-error-behavior replica-announce-ip replica-announce-port replica-announced replica-serve-stale-data replicaof server_cpulist
set-proc-title shutdown-on-sigint shutdown-on-sigterm shutdown-timeout slave-announce-ip slave-announce-port slave-serve-stale-data slaveof
socket-mark-id syslog-enabled syslog-facility syslog-ident tls-ca-cert-dir tls-client-cert-file tls-client-key-file
tls-client-key-file-pass tls-cluster tls-dh-params-file tls-key-file-pass tls-prefer-server-ciphers tls-replication tls-session-cache-size
tls-session-cache-timeout client-default-resp lua-enable-deprecated-api

aof-rewrite-cpulist backupdirname bgsave-cpulist bio-cpulist cluster-slot-stats-enabled key-memory-histograms preload-file server-cpulist
slowlog-entry-max-argc slowlog-entry-max-string-len tls-expected-peer-name tls-groups
cluster-bus-port-protected-mode config-rewrite-source-aware stream-stats

availability-zone cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port cluster-announce-client-tls-port
cluster-databases commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than commandlog-request-larger-than
hash-seed import-mode log-timestamp-format mptcp rdma-bind rdma-completion-vector rdma-port rdma-rx-size repl-mptcp unixsocketgroup
hotkeys-sampling-percentage hotkeys-top-k hotkeys-window-seconds lua-enable-insecure-api maxclients-reserved maxmemory-scripts
priority-subnets tls-alt-cert-file tls-alt-key-file tls-alt-key-file-pass`)
)

// unlisted holds the parameters that CONFIG SET recognizes but CONFIG GET does not show.
var unlisted = declareUnlisted()

func declareUnlisted() map[string]*parameter {
	out := map[string]*parameter{}
	for _, name := range slices.Concat(ignored, obsolete) {
		out[name] = &parameter{name: name, fixed: &fixed{name: name, accept: anything}}
	}
	for _, name := range missing {
		out[name] = &parameter{name: name, fixed: &fixed{name: name, accept: nothing}}
	}
	return out
}
