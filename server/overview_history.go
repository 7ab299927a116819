package server

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/recorder"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

func (n *Node) openRecorder() error {
	dataDir := n.disk.DataDir
	o := recorder.Options{
		History: history.Open(dataDir.FS(), filepath.Join(dataDir.Dir(), history.DirName)),
		Node:    func() (id, addr string) { return commands.NodeID(n.start.origin.Node).String(), n.addrs.first() },
		Stats:   n.collectStats, Streams: n.trackedStreams,
		Seen: n.seen, Logger: n.logger,
	}
	if n.membership != nil {
		o.Cluster, o.RPC, o.Throughput = n.observer, n.rpc, n.membership.Observer.Throughput
	}
	n.recorder = recorder.New(o)
	return nil
}

// trackedStreams implements recorder.Options.Streams.
func (n *Node) trackedStreams() (kept []stats.Stream, behind time.Duration) {
	views := streamstats.Views(node{n}.View())
	var topics []stats.Stream
	if views.HasTopics() {
		topics = topicReporter{n}.allTopics(streamstats.TrackedTopics)
	}
	kept, behind = streamstats.Tracked(views, topics, n.partitions.Stats.Options(stats.StreamOptions{}))
	if n.membership == nil || n.partitions.Follows() || len(n.membership.Observer.RemotePartitions()) == 0 {
		return kept, behind
	}
	// ByBehind also ranks by long-pending entries, so the first stream need not have the highest lag. Several are therefore checked.
	const limit = 10
	latest, _, _ := node{n}.streams(stats.StreamOptions{By: stats.ByBehind, Most: limit}, false) // an error only makes the list incomplete
	for i := range latest.Streams {
		for _, g := range latest.Streams[i].Groups {
			behind = max(behind, time.Duration(g.Behind*float64(time.Second)))
		}
	}
	return kept, behind
}

var errHistoryStalled = errors.New("ERR the history is unavailable because the disk is not responding")

// History implements commands.Operator.
func (no node) History(s commands.HistorySpan) ([]byte, error) {
	if no.n.disk.StalledFor() >= stalledAfter {
		return nil, errHistoryStalled
	}
	return no.n.recorder.Nodes(s)
}

// StreamHistory implements commands.Operator.
func (no node) StreamHistory(s commands.HistorySpan, db int, streams []string) ([]byte, error) {
	if no.n.disk.StalledFor() >= stalledAfter {
		return nil, errHistoryStalled
	}
	return no.n.recorder.Streams(s, db, streams, func(stream string) (names []string) {
		f, _ := no.streamStats(db, []byte(stream))
		if f == nil {
			return nil
		}
		for i := range f.Shown[:min(len(f.Shown), streamstats.TrackedPerStream)] {
			names = append(names, f.Shown[i].Name)
		}
		return names
	})
}

// Mark implements commands.Operator.
func (no node) Mark(text, user string) { no.n.recorder.Mark(text, user) }
