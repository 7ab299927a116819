package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// deadLetterWarningFor is how long a warning is shown after an entry was dead-lettered. The warning expires because dead letters are
// often kept as a record.
const deadLetterWarningFor = 24 * time.Hour

// DeadLetterStream is a stream that receives the entries that consumer groups have failed to process.
type DeadLetterStream struct {
	Database int          `json:"database"`
	Stream   display.Text `json:"stream"`
	Length   uint64       `json:"length"`
	Last     int64        `json:"last"`              // millisecond part of the last entry's ID
	Partial  bool         `json:"partial,omitempty"` // it is a topic, and Length lacks a shard
}

// DeadLetterStreamsOf builds the list of dead-letter streams from their metrics.
func DeadLetterStreamsOf(all []stats.DeadLetterStream) []DeadLetterStream {
	list := make([]DeadLetterStream, len(all))
	for i, f := range all {
		list[i] = DeadLetterStream{f.Database, display.Text(f.Stream), f.Length, int64(f.Last), f.Partial}
	}
	return list
}

// checkDeadLetters reports the streams that recently received dead letters.
func (r *Report) checkDeadLetters() {
	for _, l := range r.DeadLetters {
		if last := time.UnixMilli(l.Last); r.At.Sub(last) < deadLetterWarningFor {
			has := "has "
			if l.Partial {
				has = "has at least "
			}
			r.add(Finding{
				About: l.Stream.Short(), Database: l.Database, Stream: l.Stream,
				Says: has + display.Count(int(l.Length), "dead letter", "dead letters") + ", the latest at " + display.Clock(last, r.At),
				More: "Fix the cause, then redrive them.",
			})
		}
	}
}
