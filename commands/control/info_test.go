package control_test

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
)

// Tools rely on the fields of INFO, their order and their form.
func TestInfoText(t *testing.T) {
	replica := member()
	replica.Replication = stats.Replication{Follows: true, MasterHost: "10.0.0.2", MasterPort: 6380}
	orphan := member()
	orphan.Replication = stats.Replication{Follows: true}
	alone := member()
	alone.Server.Clustered, alone.Server.Redirects = false, false
	alone.Replication, alone.Cluster = stats.Replication{}, stats.Cluster{}
	for _, row := range []struct {
		name  string
		f     *stats.Node
		asked string
	}{
		{"member", member(), "INFO EVERYTHING"},
		{"replica", replica, "INFO replication"},
		{"orphan", orphan, "INFO replication"},
		{"alone", alone, "INFO server replication cluster"},
	} {
		t.Run(row.name, func(t *testing.T) {
			path := filepath.Join("testdata", "info_"+row.name+".golden")
			got := info(t, row.f, row.asked)
			// The transcript tests define this flag.
			if update := flag.Lookup("update"); update != nil && update.Value.String() == "true" {
				if err := os.WriteFile(path, []byte(strings.ReplaceAll(got, "\r\n", "\n")), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			golden, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if want := strings.ReplaceAll(string(golden), "\n", "\r\n"); got != want {
				t.Errorf("%s is not as in %s:\n%s", row.asked, path, got)
			}
		})
	}
}

// A section has the same content whether it is requested alone or with the others, so each section must declare all kinds of
// statistics that it reads.
func TestSectionsOfInfoStandAlone(t *testing.T) {
	all := info(t, member(), "INFO everything")
	var each []string
	for _, head := range regexp.MustCompile(`(?m)^# (\w+)`).FindAllStringSubmatch(all, -1) {
		each = append(each, info(t, member(), "INFO "+head[1]))
	}
	if got := strings.Join(each, "\r\n"); got != all {
		t.Errorf("one by one:\n%s\ntogether:\n%s", got, all)
	}
}

// info returns the reply of INFO from a node with the given statistics.
func info(t *testing.T, f *stats.Node, command string) string {
	t.Helper()
	return replyText(t, statsNode{f: f}, command)
}

// statsNode is a node that returns only the requested kinds of statistics.
type statsNode struct {
	commands.Node
	f *stats.Node
}

func (n statsNode) Stats(of stats.Kinds) *stats.Node {
	asked := *n.f
	for i, v := 0, reflect.ValueOf(&asked).Elem(); i < v.NumField(); i++ {
		if of&(1<<i) == 0 {
			v.Field(i).SetZero()
		}
	}
	return &asked
}

// member returns the statistics of a node in a three-node cluster. All values are distinct.
func member() *stats.Node {
	started := time.Unix(1_700_000_000, 0)
	return &stats.Node{
		Server: stats.Server{
			RedisVersion: "7.4.0", Version: "1.2.3", Level: 3, MaxLevel: 4, Clustered: true, Redirects: true,
			RunID: "0123456789abcdef0123456789abcdef01234567", Addr: "127.0.0.1:6379", Listener: "epoll", ConfigFile: "/etc/millrace.yaml",
			Started: started, Now: started.Add(50*time.Hour + 1500*time.Millisecond), CertExpires: started.Add(100 * time.Hour),
		},
		Process: stats.Process{ID: 4711, Executable: "/usr/bin/millrace", GoVersion: "go1.26", System: "Linux 6.1.0 amd64", WordBits: 64},
		CPU:     stats.CPU{User: 12345678 * time.Microsecond, System: 2345678 * time.Microsecond},
		Clients: stats.Clients{
			Connected: 101, Max: 102, QueryBytesMax: 103, ReplyBytesMax: 104, Bytes: 105, Watching: 106, WatchedKeys: 107,
			Blocked: 108, BlockedWithDeadline: 109, BlockingKeys: 110, BlockingKeysOfGroups: 111,
		},
		PubSub:   stats.PubSub{Clients: 201, Channels: 202, Patterns: 203, ShardChannels: 204},
		Tracking: stats.Tracking{Clients: 301, Keys: 302, Items: 303, Prefixes: 304},
		Traffic: stats.Traffic{
			ConnectionsReceived: 401, ConnectionsRejected: 402, Denied: stats.Denials{Logins: 403, Commands: 1403, Keys: 2403, Channels: 3403, Certificates: 5403}, Handshakes: 4404, HandshakesFailed: 4405, Commands: 404, ErrorReplies: 405, NetIn: 406, NetOut: 407,
			Reads: 408, Writes: 409, Rounds: 410, OutputLimitDisconnections: 411, QueryBufferDisconnections: 412,
			Recent: stats.Rates{Commands: 413.9, NetIn: 4140, NetOut: 4150, Rounds: 416.9},
		},
		Commands: []stats.Command{
			{Name: "xadd", Calls: 3, Failed: 1, Rejected: 2, Took: 1000*time.Microsecond + 999},
			{Name: "client|list", Rejected: 1},
		},
		Errors: []stats.Error{{Code: "ERR", Count: 501}, {Code: "WRONGTYPE", Count: 502}},
		Latencies: []stats.Latency{
			{Command: "xadd", Percentiles: []stats.Percentile{{Percent: 50, Took: 1234}, {Percent: 99.9, Took: 5678 * time.Microsecond}}},
			{Command: "client|list"},
		},
		Scripts: stats.Scripts{Cached: 1201, Functions: 1202},
		Memory: stats.Memory{
			Used: 600 << 20, Peak: 800 << 20, Startup: 601, Dataset: 150 << 20, Limit: 3 << 30, Resident: 750 << 20, Allocated: 602, Mapped: 603, Machine: 4 << 40,
		},
		Log: stats.Log{Syncs: 701, Writes: 702, Written: 703, Segments: 704, Bytes: 705, DiskStatus: stats.DiskStatus{Refuses: true}},
		Backups: stats.Backups{
			BackupStatus: stats.BackupStatus{Every: 6 * 3600, Last: started.Add(2 * time.Hour), File: "millrace-1.backup", Bytes: 811, Running: true, Failed: true},
			Took:         812 * time.Second, Failures: 813,
		},
		Packs: stats.Packs{
			Count: 821, Bytes: 822, Dead: 824, Unwritten: 825, Cached: 828, Reads: 829, Hits: 830, Waits: 831,
			LongestWait: 832 * time.Microsecond, ColdEntries: stats.ColdEntries{Files: 823, Damaged: 826, Budget: 827},
		},
		Snapshots: stats.Snapshots{
			Count: 801, Last: started.Add(time.Hour), LastTook: 802 * time.Second, Failed: true, Running: true, Runs: 803 * time.Second,
		},
		Partitions: []stats.Partition{
			{Applied: 9001, Unsaved: 9002, SnapshotBytes: 9003, QueuedBytes: 9004, Counts: stats.Counts{Hits: 9005, Misses: 9006, Expired: 9007}, Differing: 9008},
			{Applied: 10, Unsaved: 20, SnapshotBytes: 30, QueuedBytes: 40, Counts: stats.Counts{Hits: 50, Misses: 60, Expired: 70}, Differing: 80},
		},
		Databases: []stats.Database{
			{Number: 0, Keys: 5, Expiring: 1, AverageTTL: 1000}, {Number: 3, Keys: 7},
			{Partition: 1, Number: 0, Keys: 6, Expiring: 3, AverageTTL: 2000},
		},
		Replication: stats.Replication{Peers: []stats.Peer{{Host: "10.0.0.2", Port: 6380, Applied: 8999}, {Host: "10.0.0.3", Port: 6381, Applied: 8998}}},
		Cluster: stats.Cluster{
			SlotsAssigned: 16384, SlotsServed: 8192, Members: 1101, Leaders: 1102, Epoch: 1103, OwnEpoch: 1104, Sent: 1105, Received: 1106, Dropped: 1107,
		},
	}
}
