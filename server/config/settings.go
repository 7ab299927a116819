package config

import "math"

// settings declares all settings. To add one, add an element here and a field to Config, then run `go generate ./server/config` to
// update docs/reference/settings.md.
var settings = []Setting{
	{
		Name: "dir", Type: Text, Default: "./millrace-data", Group: GroupData, Scope: Node, Change: Restart,
		Effect: "Data directory. It is created if it does not exist. Only one process can use it at a time.",
		check:  notEmpty,
		field:  func(c *Config) any { return &c.Dir },
	},
	{
		Name: "require-data", Type: Bool, Default: "no", Group: GroupData, Scope: Node, Change: Restart,
		Effect: "Fail at startup if the data directory is empty, unless the node joins an existing cluster. This detects a failed restore or a missing volume.",
		field:  func(c *Config) any { return &c.RequireData },
	},
	{
		Name: "fsync", Type: Enum, Default: "always", Group: GroupData, Scope: Node, Change: Runtime,
		Values: []string{"always", "everysec", "no"},
		Effect: "When writes are synced to disk. `always`: before the reply. `everysec`: within a second. `no`: when the OS flushes them. A " +
			"cluster requires `always`.",
		Redis: []RedisName{{Name: "appendfsync", Values: [][2]string{{"everysec", "everysec"}, {"always", "always"}, {"no", "no"}}}},
		field: func(c *Config) any { return (*string)(&c.Fsync) },
	},
	{
		Name: "snapshot-log-bytes", Type: Size, Default: "256mb", Group: GroupData, Scope: Node, Change: Runtime,
		Min: 1 << 20, Max: math.MaxInt64,
		Effect: "Log growth between snapshots, but at least half the last snapshot. Lower values speed up restarts but write more. " +
			"If unset, it shrinks for small snapshots or disks.",
		field: func(c *Config) any { return &c.SnapshotLogBytes },
	},
	{
		Name: "log-segment-bytes", Type: Size, Default: "64mb", Group: GroupData, Scope: Node, Change: Restart,
		Min: 1 << 20, Max: 1 << 30,
		Effect: "Size of a write-ahead log segment. One spare segment is preallocated. On a disk under 4 GiB, the default shrinks to 1/64 of the disk, but at least 12 MiB.",
		field:  func(c *Config) any { return &c.LogSegmentBytes },
	},
	{
		Name: "partitions", Type: Int, Default: "1", Group: GroupData, Scope: Cluster, Change: Restart,
		Min: 1, Max: MaxPartitions,
		Effect: "Number of [partitions](../run/partitions.md) in a new data directory. `auto`: start with one; a cluster splits them " +
			"automatically.",
		field: func(c *Config) any { return numberOrAuto{&c.Partitions, &c.AutoPartitions} },
	},
	{
		Name: "replicas", Type: Enum, Default: "auto", Group: GroupCluster, Scope: Cluster, Change: Runtime,
		Values: []string{"auto", "3", "5", "all"},
		Effect: "Replication factor: nodes per [partition](../run/partitions.md). `auto`: 3, but `all` in a cluster " +
			"created from existing data, or by [an early release](../run/upgrade.md#manual-upgrade-steps). The default single partition is always on every node.",
		field: func(c *Config) any { return &c.Replicas },
	},
	{
		Name: "max-voters", Type: Enum, Default: "auto", Group: GroupCluster, Scope: Cluster, Change: Runtime,
		Values: []string{"auto", "5", "all"},
		Effect: "Number of [voters](../run/partitions.md#voters-and-learners) for partition 0 and the cluster's metadata. `auto`: 5, but `all` with " +
			"`replicas all`, and in a cluster created from existing data, or by [an early release](../run/upgrade.md#manual-upgrade-steps).",
		field: func(c *Config) any { return &c.MaxVoters },
	},
	{
		Name: "zone", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Failure domain of this node, such as a rack or availability zone. A partition's replicas are spread over zones. Empty: the " +
			"node is its own zone.",
		field: func(c *Config) any { return &c.Zone },
	},
	{
		Name: "backup-to", Type: Text, Default: "", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Effect: "Destination of automatic [backups](../run/backup.md): an existing directory, or an object store location such as " +
			"`s3://bucket/prefix`. Empty: no automatic backups.",
		field: func(c *Config) any { return &c.BackupTo },
	},
	{
		Name: "backup-every", Type: Millis, Default: "6h", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Min: 60_000, Max: 31 * 24 * 60 * 60_000,
		Effect: "Interval between automatic backups, counted from midnight UTC.",
		field:  func(c *Config) any { return &c.BackupEvery },
	},
	{
		Name: "backup-keep", Type: Int, Default: "28", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Min: 1, Max: 1_000_000,
		Effect: "Number of backups of this cluster to retain.",
		field:  func(c *Config) any { return &c.BackupKeep },
	},
	{
		Name: "backup-log", Type: Bool, Default: "no", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Effect: "Continuously [archive the log](../run/backup.md#archiving-the-log) to `backup-to`, within seconds of each write.",
		field:  func(c *Config) any { return &c.BackupLog },
	},
	{
		Name: "backup-log-within", Type: Millis, Default: "0s", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Min: 0, Max: 60 * 60_000,
		Effect: "Reject writes while the archive lags by more than this. Bounds the RPO and prevents [split " +
			"brain](../run/backup.md#split-brain-protection). Minimum: 3s; 0: no limit.",
		field: func(c *Config) any { return &c.BackupLogWithin },
	},
	{
		Name: "backup-key", Type: Text, Default: "", Group: GroupBackups, Scope: Cluster, Change: Runtime,
		Effect: "The age public key that [encrypts](../run/backup.md#encryption) everything written to `backup-to`. Empty: no encryption.",
		field:  func(c *Config) any { return &c.BackupKey },
	},
	{
		Name: "backup-key-file", Type: Text, Default: "", Group: GroupBackups, Scope: Node, Change: Restart,
		Effect: "File with the private keys for `backup-key`, in age-keygen format. Needed only to read backups or follow the archive.",
		field:  func(c *Config) any { return &c.BackupKeyFile },
	},
	{
		Name: "backup-chain", Type: Text, Default: "", Group: GroupBackups, Scope: Node, Change: Restart,
		Effect: "ID of the archive chain to read, if the location holds several. The ID is part of the chain's directory name. A standby uses it " +
			"only with an empty data directory.",
		check: isChain,
		field: func(c *Config) any { return &c.BackupChain },
	},
	{
		Name: "follow", Type: Bool, Default: "no", Group: GroupBackups, Scope: Node, Change: Restart,
		Effect: "Start as a [standby](../run/backup.md#standby-clusters) that follows the archive in `backup-to`. Applies only with an empty data " +
			"directory, and not to a node that joins a cluster.",
		field: func(c *Config) any { return &c.Follow },
	},
	{
		Name: "addr", Type: Text, Default: "127.0.0.1:6379", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "Address for client connections. No host: all interfaces. Port 0: any free port, reported in the `ready` log record. Empty: listen " +
			"only on `tls-addr`.",
		check: isAddrOrEmpty,
		field: func(c *Config) any { return &c.Addr },
	},
	{
		Name: "unixsocket", Type: Text, Default: "", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "Path of a Unix socket for local clients. Empty: disabled.",
		field:  func(c *Config) any { return &c.UnixSocket },
	},
	{
		Name: "unixsocketperm", Type: Text, Default: "0", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "Permissions of the Unix socket, as three octal digits. Users with write permission can connect. 0: determined by the umask.",
		check:  isPermission,
		field:  func(c *Config) any { return &c.UnixSocketPerm },
	},
	{
		Name: "listener", Type: Enum, Default: "auto", Group: GroupClients, Scope: Node, Change: Restart,
		Values: []string{"auto", "epoll", "redcon"},
		Effect: "Network I/O implementation. `epoll`: a few event loops (Linux only). `redcon`: a redcon server, with goroutines per connection. `auto`: `epoll` where available.",
		field:  func(c *Config) any { return (*string)(&c.Listener) },
	},
	{
		Name: "event-loops", Type: Int, Default: "0", Group: GroupClients, Scope: Node, Change: Restart,
		Min: 0, Max: 64,
		Effect: "Number of event loops that read requests and send replies, if `listener` is `epoll`. 0: half of the cores, from 1 to 8.",
		field:  func(c *Config) any { return &c.EventLoops },
	},
	{
		Name: "requirepass", Type: Text, Default: "", Group: GroupClients, Scope: Node, Change: Runtime,
		Effect: "Password of the `default` user. Empty: no password.",
		field:  func(c *Config) any { return &c.RequirePass },
	},
	{
		Name: "sentinel-addr", Type: Text, Default: "", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "Address at which the node answers as a [Redis Sentinel](../run/clients.md#sentinel), such as `:26379`. Empty: disabled.",
		check:  isAddrOrEmpty,
		field:  func(c *Config) any { return &c.SentinelAddr },
	},
	{
		Name: "sentinel-name", Type: Text, Default: "mymaster", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "Master name that Sentinel clients ask for. Use the same name on all nodes.",
		check:  isSentinelName,
		field:  func(c *Config) any { return &c.SentinelName },
	},
	{
		Name: "sentinel-password", Type: Text, Default: "", Group: GroupClients, Scope: Node, Change: Restart, Secret: true,
		Effect: "Password for `sentinel-addr`. Empty: no password.",
		field:  func(c *Config) any { return &c.SentinelPassword },
	},
	{
		Name: "aclfile", Type: Text, Default: "", Group: GroupClients, Scope: Node, Change: Restart,
		Effect: "ACL file, with lines such as `user ann on >secret ~* +@all`. ACL LOAD reads it, and ACL SAVE writes it.",
		field:  func(c *Config) any { return &c.ACLFile },
	},
	{
		Name: "aclfile-load", Type: Enum, Default: "first", Group: GroupClients, Scope: Node, Change: Restart,
		Values: []string{"first", "always"},
		Effect: "How a start loads `aclfile`. `first`: it applies the lines that were added, changed or removed. `always`: it replaces all users, " +
			"which discards ACL SETUSER changes.",
		field: func(c *Config) any { return (*string)(&c.ACLFileLoad) },
	},
	{
		Name: "protected-mode", Type: Bool, Default: "yes", Group: GroupClients, Scope: Node, Change: Runtime,
		Effect: "Reject clients from other machines while no password is set.",
		field:  func(c *Config) any { return &c.ProtectedMode },
	},
	{
		Name: "maxclients", Type: Int, Default: "10000", Group: GroupClients, Scope: Node, Change: Runtime,
		Min: 1, Max: math.MaxUint32,
		Effect: "Maximum number of client connections. Lowered at startup, with a warning, if the open file limit (ulimit -n) is too low.",
		field:  func(c *Config) any { return &c.MaxClients },
	},
	{
		Name: "timeout", Type: Seconds, Default: "0s", Group: GroupClients, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt32,
		Effect: "Close a client connection after it has been idle this long. Blocked clients are exempt. 0: never.",
		field:  func(c *Config) any { return &c.Timeout },
	},
	{
		Name: "tcp-keepalive", Type: Seconds, Default: "300s", Group: GroupClients, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt32,
		Effect: "Idle time before TCP keepalive probes are sent to a client. 0: disabled.",
		field:  func(c *Config) any { return &c.TCPKeepalive },
	},
	{
		Name: "legacy-client-replies", Type: Bool, Default: "no", Group: GroupClients, Scope: Node, Change: Runtime,
		Effect: "Omit the reply fields of Redis 8 for clients that do not report their version, such as go-redis before 9.2.",
		field:  func(c *Config) any { return &c.LegacyClientReplies },
	},
	{
		Name: "tls-addr", Type: Text, Default: "", Group: GroupTLS, Scope: Node, Change: Restart,
		Effect: "Address for TLS client connections, in addition to or instead of `addr`. Empty: disabled.",
		check:  isAddrOrEmpty,
		field:  func(c *Config) any { return &c.TLSAddr },
	},
	{
		Name: "tls-cert-file", Type: Text, Default: "", Group: GroupTLS, Scope: Node, Change: Runtime, File: true,
		Effect: "Server certificate for client connections (PEM, including intermediate certificates).",
		field:  func(c *Config) any { return &c.TLSCert },
	},
	{
		Name: "tls-key-file", Type: Text, Default: "", Group: GroupTLS, Scope: Node, Change: Runtime, File: true,
		Effect: "Private key for `tls-cert-file` (PEM, unencrypted).",
		field:  func(c *Config) any { return &c.TLSKey },
	},
	{
		Name: "tls-ca-cert-file", Type: Text, Default: "", Group: GroupTLS, Scope: Node, Change: Runtime, File: true,
		Effect: "CA certificates for verifying client certificates (PEM). Required unless `tls-auth-clients` is `no`.",
		field:  func(c *Config) any { return &c.TLSCA },
	},
	{
		Name: "tls-auth-clients", Type: Enum, Default: "yes", Group: GroupTLS, Scope: Node, Change: Runtime,
		Values: []string{"no", "yes", "optional"},
		Effect: "Whether clients must present a certificate signed by a CA in `tls-ca-cert-file` (mutual TLS). `optional`: no certificate is " +
			"required, but an invalid one is rejected.",
		field: func(c *Config) any { return (*string)(&c.TLSAuthClients) },
	},
	{
		Name: "tls-auth-clients-user", Type: Enum, Default: "off", Group: GroupTLS, Scope: Node, Change: Runtime,
		Values: []string{"off", "CN"},
		Effect: "Authenticate clients by their certificate. `CN`: as the user named by the certificate's common name. Give such users neither a " +
			"password nor `nopass`.",
		field: func(c *Config) any { return (*string)(&c.TLSAuthClientsUser) },
	},
	{
		Name: "tls-protocols", Type: Text, Default: "", Group: GroupTLS, Scope: Node, Change: Runtime,
		separator: " ",
		Effect:    "TLS versions that clients can use: `TLSv1.2`, `TLSv1.3`, or both separated by a space. Empty: both.",
		check:     isTLSProtocols,
		field:     func(c *Config) any { return &c.TLSProtocols },
	},
	{
		Name: "tls-session-caching", Type: Bool, Default: "yes", Group: GroupTLS, Scope: Node, Change: Runtime,
		Effect: "Allow TLS session resumption, which saves most of the handshake cost when a client reconnects.",
		field:  func(c *Config) any { return &c.TLSSessionCaching },
	},
	{
		Name: "proto-max-bulk-len", Type: Size, Default: "512mb", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: 1 << 20, Max: math.MaxInt64,
		Effect: "Maximum size of a command argument. It does not limit the strings that commands such as APPEND build.",
		field:  func(c *Config) any { return &c.ProtoMaxBulkLen },
	},
	{
		Name: "client-query-buffer-limit", Type: Size, Default: "1gb", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: 1 << 20, Max: math.MaxInt64,
		Effect: "Maximum size of a request, including all arguments. A client that exceeds it is disconnected.",
		field:  func(c *Config) any { return &c.ClientQueryBufferLimit },
	},
	{
		Name: "client-output-buffer-limit", Type: Limits, Group: GroupLimits, Scope: Node, Change: Runtime,
		separator: " ",
		Default:   "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60",
		Effect: "Maximum size of a client's unsent replies. A client that exceeds it is disconnected. For each class: hard limit, soft " +
			"limit, seconds.",
		field: func(c *Config) any { return &c.ClientOutputBufferLimit },
	},
	{
		Name: "maxmemory", Type: Size, Default: "0", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt64, Share: true,
		Effect: "Memory limit of the process, as a size or a percentage of the machine's or container's memory, such as `75%`. Above it, commands " +
			"that may need more memory are rejected. 0: no limit.",
		field: func(c *Config) any { return &c.MaxMemory },
	},
	{
		Name: "maxmemory-clients", Type: Size, Default: "0", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: -100, Max: math.MaxInt64, OfMaxMemory: true,
		Effect: "Memory limit for all clients combined, as a size or a percentage of `maxmemory`, such as `5%`. Above it, the clients that use the " +
			"most memory are disconnected. 0: no limit.",
		field: func(c *Config) any { return &c.MaxMemoryClients },
	},
	{
		Name: "acllog-max-len", Type: Int, Default: "128", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: 0, Max: 1_000_000,
		Effect: "Maximum number of entries in ACL LOG.",
		field:  func(c *Config) any { return &c.ACLLogMaxLen },
	},
	{
		Name: "tracking-table-max-keys", Type: Int, Default: "1000000", Group: GroupLimits, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt32,
		Effect: "Maximum number of keys tracked for CLIENT TRACKING. Above it, some clients receive invalidations for unchanged keys. 0: no limit.",
		field:  func(c *Config) any { return &c.TrackingTableMaxKeys },
	},
	{
		Name: "slowlog-log-slower-than", Type: Int, Default: "10000", Group: GroupLogging, Scope: Node, Change: Runtime,
		Min: -1, Max: math.MaxInt64 / 1000,
		Effect: "Minimum execution time, in microseconds, for a command to be recorded in SLOWLOG. 0: all commands. -1: disabled.",
		field:  func(c *Config) any { return &c.SlowlogLogSlowerThan },
	},
	{
		Name: "slowlog-max-len", Type: Int, Default: "128", Group: GroupLogging, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt32,
		Effect: "Maximum number of commands in SLOWLOG.",
		field:  func(c *Config) any { return &c.SlowlogMaxLen },
	},
	{
		Name: "latency-monitor-threshold", Type: Int, Default: "0", Group: GroupLogging, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt64,
		Effect: "Minimum duration, in milliseconds, for an event to be recorded by the LATENCY monitor. 0: disabled.",
		field:  func(c *Config) any { return &c.LatencyMonitorThreshold },
	},
	{
		Name: "latency-tracking", Type: Bool, Default: "yes", Group: GroupLogging, Scope: Node, Change: Runtime,
		Effect: "Track per-command latency for INFO latencystats and LATENCY HISTOGRAM.",
		field:  func(c *Config) any { return &c.LatencyTracking },
	},
	{
		Name: "latency-tracking-info-percentiles", Type: Numbers, Default: "50 99 99.9", Group: GroupLogging, Scope: Node, Change: Runtime,
		separator: " ",
		Effect:    "Percentiles that INFO latencystats shows: up to 64 numbers from 0 to 100.",
		field:     func(c *Config) any { return &c.LatencyPercentiles },
	},
	{
		Name: "enable-debug-command", Type: Enum, Default: "no", Group: GroupLogging, Scope: Node, Change: Restart,
		Values: []string{"no", "yes", "local"},
		Effect: "Whether clients can run DEBUG, which can block the node. `no`: never. `yes`: all clients. `local`: only clients on this machine.",
		field:  func(c *Config) any { return (*string)(&c.EnableDebugCommand) },
	},
	{
		Name: "http-addr", Type: Text, Default: "auto", Group: GroupHTTP, Scope: Node, Change: Restart,
		Effect: "Address for the console, the HTTP API, metrics and health checks. `auto`: the port of `addr` plus 2000, such as 8379 for " +
			"6379. Empty: disabled.",
		check: isHTTPAddr,
		field: func(c *Config) any { return &c.HTTPAddr },
	},
	{
		Name: "http-hosts", Type: Text, Default: "", Group: GroupHTTP, Scope: Node, Change: Runtime,
		separator: ",",
		Effect: "Comma-separated host names that browsers and scrapers can use for this node while no password is set. IP addresses and localhost " +
			"are always allowed.",
		field: func(c *Config) any { return &c.HTTPHosts },
	},
	{
		Name: "http-allow-origins", Type: Text, Default: "", Group: GroupHTTP, Scope: Node, Change: Runtime,
		separator: ",",
		Effect:    "Comma-separated origins that can call the [API](../build/api.md) from a browser (CORS), such as `https://shop.example,http://localhost:3000`.",
		field:     func(c *Config) any { return &c.HTTPAllowOrigins },
	},
	{
		Name: "http-maxclients", Type: Int, Default: "1000", Group: GroupHTTP, Scope: Node, Change: Runtime,
		Min: 1, Max: math.MaxUint32,
		Effect: "Maximum number of connections to `http-addr`. Additional clients get status 503. Unauthenticated connections are closed to admit new ones.",
		field:  func(c *Config) any { return &c.HTTPMaxClients },
	},
	{
		Name: "http-rate", Type: Int, Default: "0", Group: GroupHTTP, Scope: Node, Change: Runtime,
		Min: 0, Max: math.MaxInt32,
		Effect: "Rate limit for the [API](../build/api.md), in requests per second per user and client address. 0: no limit.",
		unit:   "/s",
		field:  func(c *Config) any { return &c.HTTPRate },
	},
	{
		Name: "http-token-key", Type: Text, Default: "", Group: GroupHTTP, Scope: Node, Change: Runtime, Secret: true,
		Effect: "Key that signs [read tokens](../build/api.md#read-tokens), at least 32 bytes. Empty: tokens are disabled.",
		check:  isTokenKey,
		field:  func(c *Config) any { return &c.HTTPTokenKey },
	},
	{
		Name: "http-token-key-alternate", Type: Text, Default: "", Group: GroupHTTP, Scope: Node, Change: Runtime, Secret: true,
		Effect: "A second key that is accepted while `http-token-key` is set, for key rotation.",
		check:  isTokenKey,
		field:  func(c *Config) any { return &c.HTTPTokenKeyAlternate },
	},
	{
		Name: "http-token-user", Type: Text, Default: "default", Group: GroupHTTP, Scope: Node, Change: Runtime,
		Effect: "ACL user whose permissions limit all read tokens. It must be enabled, and needs no password.",
		check:  notEmpty,
		field:  func(c *Config) any { return &c.HTTPTokenUser },
	},
	{
		Name: "metrics-streams", Type: Int, Default: "1000", Group: GroupHTTP, Scope: Node, Change: Runtime,
		Min: 0, Max: 100_000,
		Effect: "Maximum number of streams with their own series in `/metrics`.",
		field:  func(c *Config) any { return &c.MetricsStreams },
	},
	{
		Name: "group-may-lag", Type: Text, Default: "60s", Group: GroupHTTP, Scope: Cluster, Change: Runtime,
		separator: " ", portable: portableGroupLags,
		Effect: "How long an entry can wait for delivery or acknowledgment before its consumer group is reported as lagging. `60s analytics=24h` " +
			"sets a different limit for one group.",
		check: isGroupLags,
		field: func(c *Config) any { return (*string)(&c.GroupMayLag) },
	},
	{
		Name: "cluster-addr", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Listen address for connections from other nodes. Empty: standalone node. With an empty data directory and no `join`, the node " +
			"bootstraps a single-node cluster.",
		check: isAddrOrEmpty,
		field: func(c *Config) any { return &c.ClusterAddr },
	},
	{
		Name: "cluster-advertise", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Address advertised to other nodes. Empty: `cluster-addr`, whose host must then be reachable from the other nodes.",
		check:  isAddrOrEmpty,
		field:  func(c *Config) any { return &c.ClusterAdvertise },
	},
	{
		Name: "client-advertise", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Address advertised to clients in CLUSTER SLOTS and redirects. Empty: `addr`, with the host of `cluster-advertise` if `addr` " +
			"listens on all interfaces.",
		check: isAddrOrEmpty,
		field: func(c *Config) any { return &c.ClientAdvertise },
	},
	{
		Name: "join", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		separator: ",",
		Effect: "Comma-separated `cluster-addr` addresses of members. A node uses them to [join or create a " +
			"cluster](../run/cluster.md#create-a-cluster). `wait`: wait for `millrace cluster add`.",
		check: isJoin,
		field: func(c *Config) any { return &c.Join },
	},
	{
		Name: "cluster-secret", Type: Text, Default: "", Group: GroupCluster, Scope: Cluster, Change: Restart, Secret: true,
		Effect: "Shared secret that authenticates the nodes of a cluster to each other.",
		field:  func(c *Config) any { return &c.ClusterSecret },
	},
	{
		Name: "cluster-secret-alternate", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart, Secret: true,
		Effect: "A second secret that this node accepts from other nodes, so that `cluster-secret` can be rotated one node at a time.",
		field:  func(c *Config) any { return &c.ClusterSecretAlternate },
	},
	{
		Name: "cluster-tls-cert-file", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Certificate for connections between nodes (PEM, including intermediate certificates). Set it on all nodes of a cluster or on none.",
		field:  func(c *Config) any { return &c.ClusterTLSCert },
	},
	{
		Name: "cluster-tls-key-file", Type: Text, Default: "", Group: GroupCluster, Scope: Node, Change: Restart,
		Effect: "Private key for `cluster-tls-cert-file` (PEM).",
		field:  func(c *Config) any { return &c.ClusterTLSKey },
	},
	{
		Name: "cluster-tls-ca-cert-file", Type: Text, Default: "", Group: GroupCluster, Scope: Cluster, Change: Restart,
		Effect: "CA certificates for verifying other nodes (PEM). Without `cluster-secret`, any node with a certificate from these CAs is accepted.",
		field:  func(c *Config) any { return &c.ClusterTLSCA },
	},
	{
		Name: "routing", Type: Enum, Default: "proxy", Group: GroupCluster, Scope: Node, Change: Restart,
		Values: []string{"proxy", "redirect"},
		Effect: "How to handle a command whose key has its leader on another node. `proxy`: forward the command. `redirect`: reply with MOVED, as " +
			"Redis Cluster does.",
		field: func(c *Config) any { return (*string)(&c.Routing) },
	},
	{
		Name: "redirect-scan", Type: Enum, Default: "node", Group: GroupCluster, Scope: Node, Change: Restart,
		Values: []string{"cluster", "node"},
		Effect: "Scope of SCAN, KEYS, DBSIZE and RANDOMKEY with `routing: redirect`. `cluster`: all keys. `node`: only keys in partitions that " +
			"this node leads, as in Redis Cluster.",
		field: func(c *Config) any { return (*string)(&c.RedirectScan) },
	},
	{
		Name: "reads", Type: Enum, Default: "linearizable", Group: GroupCluster, Scope: Node, Change: Restart,
		Values: []string{"linearizable", "lease", "local"},
		Effect: "Read consistency. `linearizable`: reads see all acknowledged writes. `lease`: the same, but faster; assumes bounded clock drift. " +
			"`local`: reads use this node's replica and may be stale.",
		field: func(c *Config) any { return (*string)(&c.Reads) },
	},
	{
		Name: "election-timeout", Type: Millis, Default: "500ms", Group: GroupCluster, Scope: Cluster, Change: Restart,
		Min: 50, Max: 60_000,
		Effect: "Raft election timeout: how long followers wait without hearing from the leader before they start an election.",
		field:  func(c *Config) any { return &c.ElectionTimeout },
	},
	{
		Name: "cluster-max-entry", Type: Size, Default: "64mb", Group: GroupCluster, Scope: Cluster, Change: Restart,
		Min: 1 << 20, Max: 1 << 29,
		Effect: "Maximum size of a write command or transaction in a cluster. Larger ones are rejected, because they would delay the writes of other clients.",
		field:  func(c *Config) any { return &c.ClusterMaxEntry },
	},
	{
		Name: "databases", Type: Int, Default: "16", Group: GroupStreams, Scope: Cluster, Change: Restart,
		Min: 1, Max: 10000,
		Effect: "Number of databases for SELECT. It can only be increased.",
		field:  func(c *Config) any { return &c.Databases },
	},
	{
		Name: "notify-keyspace-events", Type: Events, Default: "", Group: GroupStreams, Scope: Cluster, Change: Runtime,
		Effect: "Classes of keyspace notifications to publish, one letter each. Empty: disabled. `Ex`: expired keys. `KEA`: all changes.",
		field:  func(c *Config) any { return &c.NotifyKeyspaceEvents },
	},
	{
		Name: "stream-memory", Type: Text, Default: StreamMemoryAuto, Group: GroupStreams, Scope: Cluster, Change: Runtime,
		portable: portableStreamMemory,
		Effect: "Memory budget for stream entries: `auto`, a size, or `all` for no limit. Beyond it, the oldest entries [move to " +
			"disk](../run/storage.md#tiered-storage).",
		check: isStreamMemory,
		field: func(c *Config) any { return &c.StreamMemory },
	},
	{
		Name: "stream-node-max-bytes", Type: Size, Default: "4096", Group: GroupStreams, Scope: Partition, Change: Runtime,
		Min: 0, Max: math.MaxInt64,
		Effect: "Maximum size of one internal node (block of entries) of a stream. Trimming with `~` removes only whole nodes. 0: no limit.",
		field:  func(c *Config) any { return &c.StreamNodeMaxBytes },
	},
	{
		Name: "stream-node-max-entries", Type: Int, Default: "100", Group: GroupStreams, Scope: Partition, Change: Runtime,
		Min: 0, Max: math.MaxInt64,
		Effect: "Maximum number of entries in one internal node of a stream. 0: no limit.",
		field:  func(c *Config) any { return &c.StreamNodeMaxEntries },
	},
	{
		Name: "stream-idmp-duration", Type: Seconds, Default: "100s", Group: GroupStreams, Scope: Partition, Change: Runtime,
		Min: 1, Max: 30 * 24 * 60 * 60,
		Effect: "Deduplication window: how long a new stream retains the idempotent IDs of `XADD IDMP`. Use XCFGSET for an existing stream.",
		field:  func(c *Config) any { return &c.StreamIDMPDuration },
	},
	{
		Name: "stream-idmp-maxsize", Type: Int, Default: "1000000", Group: GroupStreams, Scope: Partition, Change: Runtime,
		Min: 1, Max: 1_000_000,
		Effect: "Maximum number of idempotent IDs that a new stream retains per producer. Use XCFGSET for an existing stream.",
		field:  func(c *Config) any { return &c.StreamIDMPMaxSize },
	},
	{
		Name: "redis-version", Type: Text, Default: "7.4.0", Group: GroupStreams, Scope: Node, Change: Restart,
		Effect: "Redis version reported by HELLO and INFO. Clients use it to decide which commands are available.",
		check:  isVersion,
		field:  func(c *Config) any { return &c.RedisVersion },
	},
	{
		Name: "log-level", Type: Enum, Default: "info", Group: GroupLogging, Scope: Node, Change: Runtime,
		Values: []string{"debug", "info", "warn", "error"},
		Effect: "Minimum level of log records to write.",
		Redis: []RedisName{{Name: "loglevel", Values: [][2]string{
			{"debug", "debug"}, {"verbose", "info"}, {"notice", "info"}, {"warning", "warn"}, {"nothing", "error"},
		}}},
		field: func(c *Config) any { return (*string)(&c.LogLevel) },
	},
	{
		Name: "log-format", Type: Enum, Default: "auto", Group: GroupLogging, Scope: Node, Change: Restart,
		Values: []string{"auto", "text", "json"},
		Effect: "Format of log records. `auto`: `text` on a terminal, `json` otherwise.",
		field:  func(c *Config) any { return (*string)(&c.LogFormat) },
	},
}
