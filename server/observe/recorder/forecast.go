package recorder

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/history"
)

const (
	rateWindow    = 6 * time.Hour  // the window over which the fill rate is measured
	minRateWindow = time.Hour      // the minimum history that a forecast needs
	fullSoon      = 48 * time.Hour // the forecast horizon; a few hours of data support no more
)

// DiskFull returns when the disk will be full at the recent fill rate. It returns zero if that is not soon, or if there is too little
// history.
func (r *Recorder) DiskFull() time.Time {
	at, _ := r.full.Load().(time.Time)
	if !at.After(time.Now()) { // the forecast has passed: the disk was full at the last sample, but may have free space again
		return time.Time{}
	}
	return at
}

func (r *Recorder) forecastDisk(now time.Time, free int64) {
	span := history.Span{From: now.Add(-rateWindow), Every: time.Minute, Steps: int(rateWindow / time.Minute)}
	r.full.Store(fullAt(now, float64(free), r.o.History.Query(span, history.OfNode(history.Disk))[0]))
}

// fullAt extrapolates from the current free space and its minimum in the earlier half of the history. The log grows until a snapshot
// truncates it, so a short-term decrease does not mean that the disk is filling up.
func fullAt(now time.Time, free float64, c stats.TimeSeries) (at time.Time) {
	var least stats.Step
	var when, half time.Time
	for i, s := range c.Steps {
		at := c.From.Add(time.Duration(i) * c.Every)
		if !s.Known {
			continue
		}
		if half.IsZero() {
			if now.Sub(at) < minRateWindow {
				return time.Time{}
			}
			half = at.Add(now.Sub(at) / 2)
		}
		if at.After(half) {
			break
		}
		if !least.Known || s.Low <= least.Low {
			least, when = s, at
		}
	}
	if free < 0 || free >= least.Low {
		return time.Time{}
	}
	left := free / (least.Low - free) * now.Sub(when).Seconds()
	if left > fullSoon.Seconds() {
		return time.Time{}
	}
	return now.Add(time.Duration(left * float64(time.Second)))
}
