package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage/vfs"
)

// fake is a node with one stream. Each minute 60 entries are added to it.
type fake struct {
	*Recorder
	id     string
	fs     vfs.FS
	others []*fake
	began  time.Time
	free   func() int64 // on the disk; nil: that is not known
	log    strings.Builder
}

func (f *fake) Topology() *commands.Topology { return nil }

func (f *fake) Others() (nodes []uint64) {
	for _, o := range f.others {
		nodes = append(nodes, uint64(o.id[0]))
	}
	return nodes
}

// network connects the fakes. A node's ID is the first byte of its name.
var network rpctest.Network

func (f *fake) start() {
	added := func() uint64 { return uint64(time.Since(f.began) / time.Second) }
	f.Recorder = New(Options{
		History: history.Open(f.fs, "d"), Cluster: f, RPC: network.Add(uint64(f.id[0])), Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
		Node: func() (id, addr string) { return f.id, f.id + ":6379" },
		Stats: func(stats.Kinds) *stats.Node {
			n := &stats.Node{Partitions: []stats.Partition{{Counts: stats.Counts{Added: added()}}}, Clients: stats.Clients{Connected: 7}}
			n.Log.DiskFree = -1
			if f.free != nil {
				n.Log.DiskFree = f.free()
			}
			return n
		},
		Seen: func() stats.Seen { return stats.Seen{} },
		Streams: func() ([]stats.Stream, time.Duration) {
			return []stats.Stream{{Name: "s\xff", AddedEver: added(), Bytes: 500, Shown: []stats.Group{{Name: "g", Lag: 3}}}}, 0
		},
	})
}

// runFor runs the recorder for some minutes, as one process.
func (f *fake) runFor(minutes int) {
	f.start()
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(minutes)*time.Minute+time.Second)
	defer cancel()
	f.Run(ctx)
}

func read(t *testing.T, b []byte, err error) (p overview.Past) {
	t.Helper()
	must.OK(t, err)
	must.OK(t, json.Unmarshal(b, &p))
	return p
}

func known(c overview.TimeSeries) (n int) {
	for _, s := range c {
		if s.Known {
			n++
		}
	}
	return n
}

func all(steps int) commands.HistorySpan {
	return commands.HistorySpan{To: math.MaxInt64, Steps: steps}
}

func lastHour() commands.HistorySpan {
	return commands.HistorySpan{From: time.Now().Add(-time.Hour).UnixMilli(), To: math.MaxInt64, Steps: 60}
}

func TestOtherNodesKnowWhatHappenedWhileThisOneWasDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := &fake{id: "a", fs: vfs.NewMem(), began: time.Now()}, &fake{id: "b", fs: vfs.NewMem(), began: time.Now()}
		a.others, b.others = []*fake{b}, []*fake{a}
		done := make(chan bool)
		go func() {
			b.runFor(61)
			done <- true
		}()
		a.runFor(20)
		time.Sleep(20*time.Minute - time.Second)
		a.runFor(21)
		<-done

		b1, err := a.Nodes(lastHour())
		p := read(t, b1, err)
		if n := known(p.Cluster.Added); n != 60 {
			t.Errorf("%d minutes of the cluster are known", n)
		}
		if len(p.Nodes) != 2 || p.Nodes[0].ID != "a" || known(p.Nodes[0].Clients) != 40 || known(p.Nodes[1].Clients) != 60 {
			t.Errorf("of the nodes: %s", b1)
		}
		b2, err := a.Streams(lastHour(), 0, []string{"s\xff"}, func(string) []string { return []string{"g"} })
		p = read(t, b2, err)
		if s := p.Streams[0]; s.Name != "s\xff" || known(s.Added) != 60 || s.Added[30].Mean != 1 || known(s.Groups[0].Lag) != 60 || s.Groups[0].Lag[59].High != 3 {
			t.Errorf("of the stream: %s", b2)
		}
		b3, err := a.Streams(lastHour(), 1, []string{"s\xff", "other"}, nil)
		p = read(t, b3, err)
		if known(p.Streams[0].Added) != 0 || len(p.Streams) != 2 {
			t.Errorf("of a stream with that name in another database: %s", b3)
		}
	})
}

func TestMarksAreOnAllNodes(t *testing.T) {
	synctest.Test(t, marksAreOnAllNodes)
}

func marksAreOnAllNodes(t *testing.T) {
	a, b := &fake{id: "a", fs: vfs.NewMem()}, &fake{id: "b", fs: vfs.NewMem()}
	a.others, b.others = []*fake{b}, []*fake{a}
	a.start()
	b.start()
	a.note("c is down", false)
	b.note("c is down", false)
	time.Sleep(time.Second)
	a.Mark("checkout 4.19", "ann")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a.Run(ctx)
	for _, node := range []*fake{a, b} {
		text, err := node.Nodes(all(10))
		p := read(t, text, err)
		if len(p.Annotations) != 2 || p.Annotations[0].Text != "c is down" || p.Annotations[1].Text != "checkout 4.19 (ann)" {
			t.Errorf("%s has %+v", node.id, p.Annotations)
		}
	}
	b.others = nil
	text, err := b.Nodes(all(10))
	if p := read(t, text, err); len(p.Annotations) != 2 {
		t.Errorf("while a is down, b has %+v", p.Annotations)
	}
}

func TestFullDiskIsOneLineInTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := vfs.WithFaults(vfs.NewMem(), func(op vfs.Op) error {
			if op.Kind.Changes() {
				return syscall.ENOSPC
			}
			return nil
		})
		f := &fake{id: "a", fs: full, began: time.Now()}
		f.runFor(10)
		if lines := strings.Count(f.log.String(), "\n"); lines != 1 || !strings.Contains(f.log.String(), "cannot write the metrics history") {
			t.Errorf("the log has %s", f.log.String())
		}
	})
}

func TestSpanEndsWithTheLastWholeMinute(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 30, 30, 0, time.UTC)
	for _, row := range []struct {
		name     string
		from, to time.Time
		steps    int
		want     historyRequest
	}{
		{"an hour", now.Add(-time.Hour), now, 60, historyRequest{From: now.Add(-60*time.Minute - 30*time.Second), Every: time.Minute, Steps: 60}},
		{"more steps than minutes", now.Add(-10 * time.Minute), now.Add(time.Hour), 300, historyRequest{From: now.Add(-10*time.Minute - 30*time.Second), Every: time.Minute, Steps: 10}},
		{"nothing", now, now, 1, historyRequest{From: now.Add(-90 * time.Second), Every: time.Minute, Steps: 1}},
		{"the wrong way round", now, now.Add(-time.Hour), 5, historyRequest{From: now.Add(-61 * time.Minute), Every: time.Minute, Steps: 1}},
	} {
		q := requestFor(commands.HistorySpan{From: row.from.UnixMilli(), To: row.to.UnixMilli(), Steps: row.steps}, now)
		if !q.From.Equal(row.want.From) || q.Every != row.want.Every || q.Steps != row.want.Steps {
			t.Errorf("%s: %+v, want %+v", row.name, q, row.want)
		}
	}
	if q := requestFor(all(300), now); q.Every > 30*time.Hour || q.Steps > 300 || q.Steps < 290 || q.From.Year() != 2025 {
		t.Errorf("everything: %+v", q)
	}
}

func TestChangesOfTheCluster(t *testing.T) {
	type state map[commands.NodeID]commands.NodeState
	topology := func(nodes state, leaders ...commands.NodeID) *commands.Topology {
		var all []commands.ClusterNode
		for id, s := range nodes {
			all = append(all, commands.ClusterNode{ID: id, State: s, Client: commands.Endpoint{Host: "n", Port: int(id)}})
		}
		var partitions []commands.ClusterPartition
		for _, l := range leaders {
			partitions = append(partitions, commands.ClusterPartition{Leader: l})
		}
		return commands.NewTopology(1, 0, all, partitions)
	}
	before := topology(state{1: commands.NodeUp, 2: commands.NodeUp, 3: commands.NodeLeaving}, 1, 2, 2, 3)
	now := topology(state{1: commands.NodeUp, 2: commands.NodeDown, 3: commands.NodeRemoved, 4: commands.NodeJoining}, 1, 1, 1, 0)
	want := []string{"n:2 is down", "n:3 has left the cluster", "n:4 has joined the cluster", "n:1 became leader of partitions 1, 2"}
	if got := changes(before, now); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if got := changes(now, now); len(got) > 0 {
		t.Errorf("without a change: %q", got)
	}
}

func TestAnswerToNonsenseIsAnError(t *testing.T) {
	f := &fake{id: "a", fs: vfs.NewMem()}
	f.start()
	if _, err := getHistory.Call(t.Context(), network.Add(1), 'a', &historyRequest{}); err == nil || errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
