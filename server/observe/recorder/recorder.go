package recorder

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Options holds the dependencies of a Recorder.
type Options struct {
	History *history.History
	Node    func() (id, addr string)
	Stats   func(stats.Kinds) *stats.Node
	// Streams returns the streams whose metrics are recorded, and the highest lag of any consumer group.
	Streams func() (kept []stats.Stream, behind time.Duration)
	Seen    func() stats.Seen // returns when each user was last seen
	// Throughput returns how many entries the whole cluster has added and acknowledged. If nil, the node's own counts are used.
	Throughput func() (added, acknowledged uint64)
	Cluster    Cluster    // nil on a standalone node
	RPC        *rpc.Peers // nil on a standalone node
	Logger     *slog.Logger
}

// Cluster is the cluster that the node belongs to.
type Cluster interface {
	Topology() *commands.Topology
	// Others returns the other nodes that are up.
	Others() []uint64
}

// Recorder records the metrics of a node. It is safe for concurrent use.
type Recorder struct {
	o      Options
	syncs  stats.Histogram     // the log's sync latencies as of the last sample; accessed only by Run
	failed bool                // the last sample was not written
	marks  chan overview.Event // annotations to send to other nodes
	full   atomic.Value        // the time.Time that DiskFull returns
}

// New returns a Recorder that records nothing until Run.
func New(o Options) *Recorder {
	r := &Recorder{o: o, marks: make(chan overview.Event, 100)}
	if o.RPC != nil {
		getHistory.Handle(o.RPC, r.handleHistory)
	}
	return r
}

// Run takes a sample at the end of each minute until ctx ends. The first one is taken at once, as rates need two.
func (r *Recorder) Run(ctx context.Context) {
	poll := time.NewTicker(time.Second)
	defer poll.Stop()
	var seen *commands.Topology
	for {
		now := time.Now()
		r.Sample(now)
		next := time.NewTimer(time.Until(now.Round(time.Minute).Add(time.Minute))) // Round, because a timer may fire slightly early
		for waits := true; waits; {
			select {
			case <-ctx.Done():
				next.Stop()
				return
			case <-next.C:
				waits = false
			case <-poll.C:
				seen = r.recordTopology(seen)
			case m := <-r.marks:
				r.ask(&historyRequest{Mark: &m})
			}
		}
	}
}

// Sample records the metrics of the minute that ends now. It must not be called concurrently.
func (r *Recorder) Sample(now time.Time) {
	f := r.o.Stats(stats.OfLog | stats.OfPartitions | stats.OfMemory | stats.OfClients | stats.OfTraffic)
	err := errors.Join(r.o.History.Add(now, r.readings(f)), r.o.History.SaveUsers(r.o.Seen()))
	switch {
	case err != nil && !r.failed:
		r.o.Logger.Warn("cannot write the metrics history to disk", "code", "disk-history-write-failed", "err", err)
	case err == nil && r.failed:
		r.o.Logger.Info("writing the metrics history again")
	}
	r.failed = err != nil
	r.forecastDisk(now, f.Log.DiskFree)
}

func (r *Recorder) readings(f *stats.Node) []history.Sample {
	streams, behind := r.o.Streams()
	total := f.Total()
	if r.o.Throughput != nil {
		total.Added, total.Acknowledged = r.o.Throughput()
	}
	synced := f.Log.SyncTook.Since(&r.syncs).Quantile(0.99)
	r.syncs = f.Log.SyncTook
	all := []history.Sample{
		counter(history.OfNode(history.Added), total.Added),
		counter(history.OfNode(history.Acknowledged), total.Acknowledged),
		counter(history.OfNode(history.Commands), f.Traffic.Commands),
		{Series: history.OfNode(history.Behind), Value: behind.Seconds()},
		{Series: history.OfNode(history.Synced), Value: synced},
		{Series: history.OfNode(history.Memory), Value: float64(f.Memory.Used)},
		{Series: history.OfNode(history.Disk), Value: float64(f.Log.DiskFree)},
		{Series: history.OfNode(history.Clients), Value: float64(f.Clients.Connected)},
	}
	for _, s := range streams {
		all = append(all, counter(history.OfStream(history.Added, s.Database, s.Name), s.AddedEver),
			history.Sample{Series: history.OfStream(history.Bytes, s.Database, s.Name), Value: float64(s.Bytes)})
		for i := range s.Shown {
			g := &s.Shown[i]
			all = append(all, counter(history.OfGroup(history.Acknowledged, s.Database, s.Name, g.Name), g.Done.Acknowledged),
				history.Sample{Series: history.OfGroup(history.Lag, s.Database, s.Name, g.Name), Value: float64(g.Lag)},
				history.Sample{Series: history.OfGroup(history.Behind, s.Database, s.Name, g.Name), Value: g.Behind.Seconds()})
		}
	}
	return all
}

func counter(s history.Series, count uint64) history.Sample {
	return history.Sample{Series: s, Value: float64(count), IsCounter: true}
}
