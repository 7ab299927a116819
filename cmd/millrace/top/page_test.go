package top_test

import (
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/cmd/millrace/top"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

var noon = time.Date(2026, 12, 20, 12, 0, 0, 0, time.Local)

// shop is a cluster with a late group and a node that is down.
func shop() *overview.Report {
	r := &overview.Report{
		At: noon, InAll: 212,
		Nodes: []overview.Node{
			{ID: "a1", Addr: "10.0.0.1:6379", Self: true, State: "up", Since: noon.Add(-41 * 24 * time.Hour), Version: "1.4.2", Known: true, DiskStatus: stats.DiskStatus{DiskFree: 412e9}, Memory: 7.1e9, MaxMemory: 16e9, Synced: 0.0012, Clients: 31, Writes: overview.Writes{State: overview.WritesReady}},
			{ID: "b2", Addr: "10.0.0.2:6379", State: "down", Since: noon.Add(-5 * time.Minute), Version: "1.4.2"},
			{ID: "c3", Addr: "10.0.0.3:6379", State: "up", Since: noon.Add(-2 * time.Hour), Version: "1.4.2", Known: true, DiskStatus: stats.DiskStatus{DiskFree: 398e9}, Memory: 7.2e9, MaxMemory: 16e9, Synced: 0.0014, Clients: 27, Writes: overview.Writes{State: overview.WritesReady}},
		},
		Leaders: []overview.Leader{{Partition: 0, Node: "a1", Behind: map[string]uint64{"a1": 0, "c3": 0}}, {Partition: 1, Node: "a1", Behind: map[string]uint64{"a1": 0, "c3": 0}}},
		Streams: []overview.Stream{
			{Name: "payments", Length: 6912000, Added: 2400, InAll: 12, Groups: []overview.Group{
				{Name: "ledger", Lag: 18240, Pending: 224, Behind: 456, Stuck: 1140, Late: true, InAll: 1, Consumers: []overview.Consumer{{Name: "ann", Pending: 200, Idle: 1140, Silent: true}}},
				{Name: "charge", Lag: -1, Pending: 4, Stuck: 0.2},
			}},
			{Database: 3, Name: "eu-west-1:tenant-48213:checkout:webhooks:outgoing:v2", Length: 3104, Added: 6},
		},
		History: overview.History{Every: 10, Added: make([]float64, 360), Acknowledged: []float64{0, 112, 224}, Behind: []float64{0, -1, 456}, Synced: []float64{0.0013}},
	}
	for i := range r.History.Added {
		r.History.Added[i] = float64(i) / 3
	}
	r.Evaluate()
	return r
}

const shopAt80 = `Node 10.0.0.2:6379 has been down since 11:55, and payments / ledger is 7 minutes
behind.
3 nodes, 212 streams · authentication required · 2026-12-20 12:00:00

Writes  available    p99 write latency 1.4 ms
Nodes   2 of 3 up    cannot tolerate a node failure
Disk    398 GB free  on 10.0.0.3:6379
Memory  8.8 GB free  7.2 GB of 16 GB used on 10.0.0.3:6379

Warnings
! Node 10.0.0.2:6379 has been down since 11:55. Start it, or remove it if it is
  permanently lost.
! payments / ledger is 7 minutes behind (lag: 18,240 entries). 224 entries are
  pending, the oldest for 19 minutes. Consumer ann has been idle since 11:41,
  and holds 200 pending entries that no other consumer will receive.

Last hour
Entries added                    120 /s  ▁▁▂▂▂▂▂▂▃▃▃▃▃▃▄▄▄▄▄▅▅▅▅▅▅▆▆▆▆▆▇▇▇▇▇▇███
Acknowledged (all groups)        224 /s                                        █
Max consumer group lag          7.6 min                                        █
p99 write latency                1.3 ms                                        █

Streams  lagging groups first, then by write rate, 2 of 212
Stream                     Consumer groups                    Added/s    Entries
payments                   ledger is 7 minutes behind, 11 OK       40  6,912,000
eu-west-1:tenant-48213:c…  no consumer groups                     0.1      3,104

Nodes
Node                    State  Disk free           Memory  Leader  Lag  Version
10.0.0.1:6379      up 41 days     412 GB  7.1 GB of 16 GB  2 of 2    0    1.4.2
10.0.0.2:6379  down 5 minutes                              0 of 2         1.4.2
10.0.0.3:6379      up 2 hours     398 GB  7.2 GB of 16 GB  0 of 2    0    1.4.2
`

func TestText(t *testing.T) {
	if got := top.Text(shop(), 80); got != shopAt80 {
		t.Errorf("got\n%s", got)
	}
}

func TestNewNodeHasNoTableOfStreams(t *testing.T) {
	r := &overview.Report{At: noon, Standalone: true, Open: true, Nodes: []overview.Node{{Addr: "127.0.0.1:6379", State: "up", Since: noon.Add(-time.Minute), Version: "1.4.2", Known: true, DiskStatus: stats.DiskStatus{DiskFree: 412e9, Fsync: "everysec"}, Memory: 31e6, MaxMemory: 2.1e9, Writes: overview.Writes{State: overview.WritesReady}}}}
	r.Evaluate()
	const want = `Ready: no streams yet.
standalone node · no password · 2026-12-20 12:00:00

Writes  available    Writes are acknowledged before fsync: a power failure can
                     lose the last second of writes.
Nodes   1 up         standalone, no failover
Disk    412 GB free
Memory  2.1 GB free  31 MB of 2.1 GB used

Nodes
Node                    State  Disk free           Memory  p99 write  Version
127.0.0.1:6379  up 60 seconds     412 GB  31 MB of 2.1 GB          0    1.4.2
`
	if got := top.Text(r, 80); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestLongNameOfAGroupLeavesTheColumns(t *testing.T) {
	r := shop()
	r.Streams[0].Groups[0].Name = display.Text(strings.Repeat("x", 100))
	if got := top.Text(r, 110); !strings.Contains(got, "Consumer groups") || !strings.Contains(got, "Added/s") {
		t.Errorf("got\n%s", got)
	}
}

// hostile lists malicious names that clients may choose.
var hostile = []display.Text{
	"\x1b[2J\x1b[31mred\a", "\u009b31m", "\x1b]0;title\x07", "a\r\nb\tc", "\u202eback", "\xff\x00", "שלום:עולם", "支付流水🎉👨\u200d👩\u200d👧",
	display.Text("e" + strings.Repeat("\u0301", 5000)), display.Text(strings.Repeat("x", 5000)), "\u0301", "",
}

func TestNamesStayText(t *testing.T) {
	for _, name := range hostile {
		r := shop()
		r.Streams[0].Name, r.Streams[0].Groups[0].Name, r.Streams[0].Groups[0].Consumers[0].Name = name, name, name
		r.Nodes = r.Nodes[:1]
		r.Evaluate()
		for _, width := range []int{1, 7, 20, 40, 80, 200, 500} {
			text := top.Text(r, width)
			for i, c := range text {
				if c != '\n' && (c < ' ' || c >= 0x7f && c < 0xa0 || c >= 0x202a && c <= 0x202e) {
					t.Fatalf("%.20q: %U at %d of the text", name, c, i)
				}
			}
			for line := range strings.Lines(text) {
				if w := ansi.StringWidth(strings.TrimSuffix(line, "\n")); w > width && width >= 7 {
					t.Errorf("%.20q: a line of width %d for %d: %q", name, w, width, line)
				}
			}
		}
	}
}

func TestNodeBehindABrokenLinkIsUnreachable(t *testing.T) {
	r := shop()
	r.LinkFaults = []overview.LinkFault{{From: "a1", To: "b2", Condition: "broken"}}
	if got := top.Text(r, 120); !strings.Contains(got, "unreachable 5 minutes") {
		t.Errorf("got\n%s", got)
	}
}
