package overview

import (
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Past holds metrics over time. Its JSON encoding is the reply of MILLRACE HISTORY, which omits the streams, and of MILLRACE
// STREAMHISTORY, which contains only the streams.
type Past struct {
	From  time.Time `json:"from"` // start of the first step
	Every float64   `json:"every_seconds"`

	// Cluster holds the cluster-wide metrics, including periods when the queried node was down.
	Cluster     *ClusterPast `json:"cluster,omitempty"`
	Nodes       []NodePast   `json:"nodes,omitempty"` // the queried node first; omits nodes that do not respond
	Annotations []Event      `json:"marks,omitempty"` // oldest first
	Streams     []StreamPast `json:"streams,omitempty"`
}

// ClusterPast holds the metrics that are the same on all nodes.
type ClusterPast struct {
	Added        TimeSeries `json:"added"` // entries per second
	Acknowledged TimeSeries `json:"acknowledged"`
	Behind       TimeSeries `json:"behind_seconds"` // maximum over all groups
}

// NodePast holds the metrics of one node.
type NodePast struct {
	ID       string     `json:"id"`
	Addr     string     `json:"addr"`
	Synced   TimeSeries `json:"synced_seconds"` // 99th percentile of sync latency
	Memory   TimeSeries `json:"memory"`
	DiskFree TimeSeries `json:"disk_free"`
	Clients  TimeSeries `json:"clients"`
	Commands TimeSeries `json:"commands"` // commands per second
}

// StreamPast holds the metrics of a stream.
type StreamPast struct {
	Name   display.Text `json:"name"`
	Added  TimeSeries   `json:"added"` // entries per second
	Bytes  TimeSeries   `json:"bytes"`
	Groups []GroupPast  `json:"groups,omitempty"`
}

// GroupPast holds the metrics of a group.
type GroupPast struct {
	Name         display.Text `json:"name"`
	Lag          TimeSeries   `json:"lag"` // entries still to be delivered
	Behind       TimeSeries   `json:"behind_seconds"`
	Acknowledged TimeSeries   `json:"acknowledged"` // entries per second
}

// TimeSeries holds the values of one metric over time. In JSON, each step is either [minimum, mean, maximum] or null.
type TimeSeries []stats.Step

// At returns the series with the start time and step length of p.
func (ts TimeSeries) At(p *Past) stats.TimeSeries {
	return stats.TimeSeries{From: p.From, Every: time.Duration(p.Every * float64(time.Second)), Steps: ts}
}

// Fill copies the steps that are unknown in ts from another series.
func (ts TimeSeries) Fill(from TimeSeries) {
	for i := range min(len(ts), len(from)) {
		if !ts[i].Known {
			ts[i] = from[i]
		}
	}
}

// IsWhole reports whether all steps are known.
func (ts TimeSeries) IsWhole() bool {
	for i := range ts {
		if !ts[i].Known {
			return false
		}
	}
	return true
}

// MarshalJSON implements json.Marshaler.
func (ts TimeSeries) MarshalJSON() ([]byte, error) {
	b := []byte{'['}
	for i, s := range ts {
		if i > 0 {
			b = append(b, ',')
		}
		if !s.Known {
			b = append(b, "null"...)
			continue
		}
		b = appendSample(append(b, '['), s.Low)
		b = appendSample(append(b, ','), s.Mean)
		b = append(appendSample(append(b, ','), s.High), ']')
	}
	return append(b, ']'), nil
}

// appendSample appends f with four significant digits, which is the history's precision.
func appendSample(b []byte, f float64) []byte {
	short, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'g', 4, 64), 64)
	if short == math.Trunc(short) && short < 1e18 {
		return strconv.AppendInt(b, int64(short), 10)
	}
	return strconv.AppendFloat(b, short, 'g', -1, 64)
}

// UnmarshalJSON implements json.Unmarshaler.
func (ts *TimeSeries) UnmarshalJSON(b []byte) error {
	var steps []*[3]float64
	if err := json.Unmarshal(b, &steps); err != nil {
		return err
	}
	*ts = make(TimeSeries, len(steps))
	for i, s := range steps {
		if s != nil {
			(*ts)[i] = stats.Step{Low: s[0], Mean: s[1], High: s[2], Known: true}
		}
	}
	return nil
}
