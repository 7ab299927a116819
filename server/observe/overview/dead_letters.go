package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// deadLetterWarningFor is how long a warning is shown after an entry was dead-lettered. The warning expires because dead letters are
// often kept as a record.
const deadLetterWarningFor = 24 * time.Hour

// checkDeadLetters reports the streams that recently received dead letters.
func (r *Report) checkDeadLetters() {
	for _, l := range r.DeadLetters {
		if last := time.UnixMilli(int64(l.Last)); r.At.Sub(last) < deadLetterWarningFor {
			has := "has "
			if l.Partial {
				has = "has at least "
			}
			r.add(Finding{
				About: l.Stream.Short(), Database: l.Database, Stream: l.Stream,
				Says: has + display.Count(int(l.Length), "dead letter", "dead letters") + ", the latest at " + display.Clock(last, r.At),
				More: "Fix the cause, then redrive them. Delete those that are obsolete.",
			})
		}
	}
}
