package config

import (
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// Config holds the validated value of every setting. The settings are described in settings.go. Obtain a Config from Default or Load;
// the zero value is not usable.
type Config struct {
	Dir              string
	RequireData      bool
	LogSegmentBytes  int64
	SnapshotLogBytes int64
	Fsync            Fsync
	Partitions       int
	AutoPartitions   bool // partitions is auto: a new data directory starts with one, and partitions split automatically
	Replicas         string
	MaxVoters        string
	Zone             string

	BackupTo        string
	BackupEvery     time.Duration
	BackupKeep      int
	BackupLog       bool
	BackupLogWithin time.Duration
	BackupKey       string
	BackupKeyFile   string
	BackupChain     string
	Follow          bool

	Addr           string
	Listener       Listener
	EventLoops     int
	UnixSocket     string
	UnixSocketPerm string
	RequirePass    string
	ACLFile        string
	ACLFileLoad    ACLFileLoad
	ProtectedMode  bool
	MaxClients     int
	Timeout        time.Duration
	TCPKeepalive   time.Duration

	LegacyClientReplies bool

	TLSAddr            string
	TLSCert            string
	TLSKey             string
	TLSCA              string
	TLSAuthClients     TLSAuthClients
	TLSAuthClientsUser TLSUser
	TLSProtocols       string
	TLSSessionCaching  bool

	ProtoMaxBulkLen         int64
	ClientQueryBufferLimit  int64
	ClientOutputBufferLimit BufferLimits
	MaxMemory               int64
	MaxMemoryClients        int64
	SlowlogLogSlowerThan    int64
	SlowlogMaxLen           int64
	ACLLogMaxLen            int
	TrackingTableMaxKeys    int64
	LatencyMonitorThreshold int64
	LatencyTracking         bool
	LatencyPercentiles      Percentiles
	EnableDebugCommand      DebugCommand

	HTTPAddr         string
	HTTPHosts        string
	HTTPAllowOrigins string
	HTTPMaxClients   int
	HTTPRate         int
	MetricsStreams   int
	GroupMayLag      GroupLags

	HTTPTokenKey          string
	HTTPTokenKeyAlternate string
	HTTPTokenUser         string

	SentinelAddr     string
	SentinelName     string
	SentinelPassword string

	ClusterAddr            string
	ClusterAdvertise       string
	ClientAdvertise        string
	Join                   string
	ClusterSecret          string
	ClusterSecretAlternate string
	ClusterTLSCert         string
	ClusterTLSKey          string
	ClusterTLSCA           string
	Routing                Routing
	RedirectScan           ScanScope
	Reads                  Reads
	ElectionTimeout        time.Duration
	ClusterMaxEntry        int64

	Databases            int
	NotifyKeyspaceEvents KeyspaceEvents
	StreamMemory         string
	StreamNodeMaxBytes   int64
	StreamNodeMaxEntries int64
	StreamIDMPDuration   time.Duration
	StreamIDMPMaxSize    int64
	RedisVersion         string

	LogLevel  LogLevel
	LogFormat LogFormat

	// level mirrors LogLevel for the loggers created by NewLogger. All copies of a Config share it.
	level *slog.LevelVar
	// reread carries the requests from Reread. All copies of a Config share it.
	reread chan struct{}
	// file is the path of the file that Load read, or "". missing lists the parameters in that file that have no effect in Millrace.
	file, missing string
	// users holds the "user" lines of that file, if it is a redis.conf.
	users string
	// withheld lists the commands that the file disables for all clients, separated by spaces.
	withheld string
	// differences has one line for each important way in which Redis would behave differently with these settings.
	differences string
	// asRedis is set by LoadRedisServer: the file is a redis.conf, and overrides the environment.
	asRedis bool
	// localHTTP keeps the automatic HTTP address on loopback. Redis has no such port, so a firewall may not cover it.
	localHTTP bool
	// origins records the source of each value that is not a default. It is immutable and shared by all copies of a Config.
	origins *origins
}

// Fsync determines when a write is synced.
type Fsync string

// The values of fsync.
const (
	FsyncAlways   Fsync = "always"
	FsyncEverySec Fsync = "everysec"
	FsyncNo       Fsync = "no"
)

// ACLFileLoad determines at which startups the node loads its users from a file.
type ACLFileLoad string

// The values of aclfile-load.
const (
	ACLFileFirst  ACLFileLoad = "first"
	ACLFileAlways ACLFileLoad = "always"
)

// Listener selects the implementation that serves client connections.
type Listener string

// The values of listener.
const (
	ListenerAuto   Listener = "auto"
	ListenerEpoll  Listener = "epoll"
	ListenerRedcon Listener = "redcon"
)

// TLSAuthClients determines whether clients must present a certificate.
type TLSAuthClients string

// The values of tls-auth-clients.
const (
	TLSAuthNo       TLSAuthClients = "no"
	TLSAuthYes      TLSAuthClients = "yes"
	TLSAuthOptional TLSAuthClients = "optional"
)

// TLSUser determines whether a client is authenticated by its certificate, and as which user.
type TLSUser string

// The values of tls-auth-clients-user.
const (
	TLSUserOff TLSUser = "off"
	TLSUserCN  TLSUser = "CN"
)

// DebugCommand determines who may use DEBUG.
type DebugCommand string

// The values of enable-debug-command.
const (
	DebugNo    DebugCommand = "no"
	DebugYes   DebugCommand = "yes"
	DebugLocal DebugCommand = "local"
)

// Routing determines how a node handles a command whose key has its leader on another node.
type Routing string

// The values of routing.
const (
	RoutingProxy    Routing = "proxy"
	RoutingRedirect Routing = "redirect"
)

// Reads is the consistency level of reads.
type Reads string

// The values of reads.
const (
	ReadsLinearizable Reads = "linearizable"
	ReadsLease        Reads = "lease"
	ReadsLocal        Reads = "local"
)

// Default returns the configuration in which every setting has its default.
func Default() *Config {
	c := &Config{level: new(slog.LevelVar), reread: make(chan struct{}, 1), origins: &origins{}}
	for i := range settings {
		s := &settings[i]
		if err := s.parse(c, s.Default); err != nil {
			panic(fmt.Sprintf("default of setting %s: %v", s.Name, err)) // a test parses every default
		}
	}
	return c
}

// File returns the path of the configuration file, or "" if there is none.
func (c *Config) File() string { return c.file }

// Missing lists the parameters in File that have no effect, or returns "" if there are none. Only a redis.conf can have any.
func (c *Config) Missing() string { return c.missing }

// Differences returns one sentence for each important way in which Redis would behave differently with the same redis.conf or
// redis-server arguments.
func (c *Config) Differences() []string {
	return strings.FieldsFunc(c.differences, func(r rune) bool { return r == '\n' })
}

// FirstUsers returns the "user name rule ..." lines in File. Only a redis.conf can have any.
func (c *Config) FirstUsers() string { return c.users }

// ClientMemory returns the limit that maxmemory-clients sets, in bytes; 0 means no limit.
func (c *Config) ClientMemory() int64 {
	if c.MaxMemoryClients < 0 {
		return c.MaxMemory / 100 * -c.MaxMemoryClients
	}
	return c.MaxMemoryClients
}

// Withheld returns the commands that no client may call on this node, because a redis.conf renames them with rename-command.
func (c *Config) Withheld() []string { return strings.Fields(c.withheld) }

func (c *Config) clone() *Config {
	next := *c
	return &next
}

// ScanScope selects the keys that SCAN, KEYS, DBSIZE and RANDOMKEY cover for redirected clients.
type ScanScope string

// The values of redirect-scan.
const (
	ScanCluster ScanScope = "cluster"
	ScanNode    ScanScope = "node"
)
