package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/overview"
)

const (
	aYear    = 366 * 24 * time.Hour
	maxSteps = 10_000 // limits requests from other nodes, which may run a later version
)

// historyRequest is a history request between nodes, encoded as JSON. It has either an event to record or a time span. It covers the listed
// streams, or the node if there are none.
type historyRequest struct {
	Mark *overview.Event `json:"mark,omitempty"`

	From    time.Time        `json:"from"`
	Every   time.Duration    `json:"every"`
	Steps   int              `json:"steps"`
	Until   time.Time        `json:"until"` // for events, which may be newer than the last full minute
	Streams []streamSelector `json:"streams,omitempty"`
}

// streamSelector identifies a requested stream and its requested groups.
type streamSelector struct {
	Database int            `json:"database"`
	Name     display.Text   `json:"name"`
	Groups   []display.Text `json:"groups,omitempty"`
}

// requestFor divides a span into steps of at least a minute. The span ends at the last recorded minute.
func requestFor(s commands.HistorySpan, now time.Time) historyRequest {
	end := now.Add(-time.Second).Truncate(time.Minute) // allow a second for taking the sample
	if to := time.UnixMilli(min(s.To, end.UnixMilli())); to.Before(end) {
		end = to
	}
	from := time.UnixMilli(max(s.From, now.Add(-aYear).UnixMilli()))
	length := max(end.Sub(from), time.Minute)
	every := max((length/time.Duration(s.Steps) + time.Second - 1).Truncate(time.Second), time.Minute)
	steps := int((length + every - 1) / every)
	return historyRequest{From: end.Add(-time.Duration(steps) * every), Every: every, Steps: steps, Until: time.UnixMilli(min(s.To, now.UnixMilli()) + 1)}
}

func (q *historyRequest) span() history.Span {
	return history.Span{From: q.From, Every: q.Every, Steps: q.Steps}
}

// Nodes returns the reply of MILLRACE HISTORY.
func (r *Recorder) Nodes(s commands.HistorySpan) ([]byte, error) {
	q := requestFor(s, time.Now())
	p := r.answer(&q)
	for _, other := range r.ask(&q) {
		if other.Cluster != nil {
			p.Cluster.Added.Fill(other.Cluster.Added)
			p.Cluster.Acknowledged.Fill(other.Cluster.Acknowledged)
			p.Cluster.Behind.Fill(other.Cluster.Behind)
		}
		p.Nodes = append(p.Nodes, other.Nodes...)
		p.Annotations = append(p.Annotations, other.Annotations...)
	}
	p.Annotations = mergeEvents(p.Annotations)
	return json.Marshal(p)
}

// Streams returns the reply of MILLRACE STREAMHISTORY. groups returns the names of a stream's groups.
func (r *Recorder) Streams(s commands.HistorySpan, db int, names []string, groups func(stream string) []string) ([]byte, error) {
	q := requestFor(s, time.Now())
	for _, name := range names {
		a := streamSelector{Database: db, Name: display.Text(name)}
		if len(names) == 1 {
			for _, g := range groups(name) {
				a.Groups = append(a.Groups, display.Text(g))
			}
		}
		q.Streams = append(q.Streams, a)
	}
	p := r.answer(&q)
	if !wholeStreams(p.Streams) {
		for _, other := range r.ask(&q) {
			fillStreams(p.Streams, other.Streams)
		}
	}
	return json.Marshal(p)
}

// getHistory returns what the called node has recorded, or makes it record an event.
var getHistory = rpc.Method[*historyRequest, *overview.Past]{Name: "recorder.History", Timeout: 500 * time.Millisecond, Stage: rpc.Serving}

func (r *Recorder) handleHistory(_ context.Context, _ mesh.Identity, q *historyRequest) (*overview.Past, error) {
	switch {
	case q != nil && q.Mark != nil:
		r.o.History.Note(stats.Annotation{At: q.Mark.At, Text: string(q.Mark.Text), Bad: q.Mark.Bad})
		return &overview.Past{}, nil
	case q == nil || q.Every < time.Minute || q.Steps < 0 || q.Steps > maxSteps:
		return nil, errors.New("invalid interval or number of steps in history request")
	}
	return r.answer(q), nil
}

// ask sends a request to the other nodes, and returns their responses.
func (r *Recorder) ask(q *historyRequest) (answers []overview.Past) {
	if r.o.Cluster == nil {
		return nil
	}
	for _, result := range getHistory.All(context.Background(), r.o.RPC, r.o.Cluster.Others(), q) {
		if result.Err == nil && result.Value != nil {
			answers = append(answers, *result.Value)
		}
	}
	return answers
}

// answer answers a request from this node's own records.
func (r *Recorder) answer(q *historyRequest) *overview.Past {
	p := &overview.Past{From: q.From, Every: q.Every.Seconds()}
	if len(q.Streams) > 0 {
		r.addStreams(p, q)
		return p
	}
	c := r.o.History.Query(q.span(), history.OfNode(history.Added), history.OfNode(history.Acknowledged), history.OfNode(history.Behind),
		history.OfNode(history.Synced), history.OfNode(history.Memory), history.OfNode(history.Disk), history.OfNode(history.Clients), history.OfNode(history.Commands))
	p.Cluster = &overview.ClusterPast{Added: c[0].Steps, Acknowledged: c[1].Steps, Behind: c[2].Steps}
	id, addr := r.o.Node()
	p.Nodes = []overview.NodePast{{ID: id, Addr: addr, Synced: c[3].Steps, Memory: c[4].Steps, DiskFree: c[5].Steps, Clients: c[6].Steps, Commands: c[7].Steps}}
	for _, m := range r.o.History.Annotations(q.From, q.Until) {
		p.Annotations = append(p.Annotations, overview.Event{At: m.At, Text: display.Text(m.Text), Bad: m.Bad})
	}
	return p
}
