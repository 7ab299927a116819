package diagnostics

import (
	"context"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Recorder holds all diagnostics of a node.
type Recorder struct {
	Slow      SlowLog
	Latencies Latencies
	Denied    commands.ACLLog
	Import    Import
	CrossSlot CrossSlotErrors
	Syncs     resp.Histogram // latency of log syncs
	Commits   resp.Histogram // commit latency of request batches

	lines lines
	rates rates
}

// New returns an empty Recorder. histogram returns the latency histogram of a command.
func New(c *config.Config, node commands.Node, histogram func(*commands.Command) *resp.Histogram) *Recorder {
	n := &Recorder{}
	n.Slow.node = node
	n.Latencies.histogram, n.Latencies.events = histogram, map[string]*commands.LatencyEvent{}
	n.Slow.configure(c)
	n.Latencies.configure(c)
	n.Denied.SetMaxLen(c.ACLLogMaxLen)
	return n
}

// WatchConfig subscribes to configuration changes.
func (r *Recorder) WatchConfig(live *config.Live) {
	for name, configure := range map[string]func(*config.Config){
		"slowlog-log-slower-than":   r.Slow.configure,
		"slowlog-max-len":           r.Slow.configure,
		"latency-monitor-threshold": r.Latencies.configure,
		"latency-tracking":          r.Latencies.configure,
		"acllog-max-len":            func(c *config.Config) { r.Denied.SetMaxLen(c.ACLLogMaxLen) },
	} {
		live.OnChange(name, func(c *config.Config) error {
			configure(c)
			return nil
		})
	}
	live.OnResetStat(r.Denied.ResetDenials)
}

// RecordCommand records a command if it was slow. by is the replier or session that receives the reply; if it is a resp.Requester, it identifies
// the client.
func (r *Recorder) RecordCommand(c *commands.Command, args [][]byte, by any, took time.Duration) {
	r.Latencies.recordCommand(c, took)
	r.Slow.record(c, args, by, took)
}

// RecordWrite records the duration of a log write.
func (r *Recorder) RecordWrite(took time.Duration) { r.Latencies.record(logWrite, took) }

// RecordSync records the duration of a log sync.
func (r *Recorder) RecordSync(took time.Duration) {
	r.Latencies.record(logSync, took)
	r.Syncs.Add(took)
}

// RecordExpiry records the duration of a key expiration cycle.
func (r *Recorder) RecordExpiry(took time.Duration) { r.Latencies.record(expire, took) }

// WrapLogger wraps logger so that its lines of interest are also kept for Lines.
func (r *Recorder) WrapLogger(logger *slog.Logger) *slog.Logger {
	return slog.New(&recordingHandler{Handler: logger.Handler(), to: &r.lines})
}

// Lines returns the recent log lines of interest to operators, newest first.
func (r *Recorder) Lines() []overview.Event { return r.lines.newest() }

// CountTraffic samples the traffic counters until ctx is done.
func (r *Recorder) CountTraffic(ctx context.Context, count func() stats.Traffic) {
	r.rates.run(ctx, count)
}

// Rates returns the traffic rates over the last 1.6 seconds.
func (r *Recorder) Rates() stats.Rates { return r.rates.mean() }
