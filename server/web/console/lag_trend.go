package console

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// lag is a sample of a group's lag.
type lag struct {
	at          time.Time
	undelivered int64
}

// maxLags is the number of samples kept to compute the trend of a group's lag. They span half a minute.
const maxLags = 15

// lagTrend describes whether a group is catching up. It returns "" until the page has been open long enough to compare samples.
func (r *request) lagTrend(undelivered int64) string {
	now := time.Now()
	if len(r.lags) == maxLags {
		r.lags = append(r.lags[:0], r.lags[1:]...)
	}
	r.lags = append(r.lags, lag{now, undelivered})
	first := r.lags[0]
	passed := now.Sub(first.at).Seconds()
	if passed < 1 || undelivered == 0 {
		return ""
	}
	switch perSecond := float64(undelivered-first.undelivered) / passed; {
	case perSecond >= 0.1:
		return "+" + display.Decimal(perSecond) + " /s"
	case perSecond <= -0.1:
		left := time.Duration(float64(undelivered) / -perSecond * float64(time.Second))
		return "−" + display.Decimal(-perSecond) + " /s, caught up in about " + display.Age(left)
	}
	return "steady"
}
