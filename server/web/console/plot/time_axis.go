package plot

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// interval is the spacing of the ticks on the time axis. Exactly one field is set.
type interval struct{ minutes, hours, days, months int }

var intervals = []interval{
	{minutes: 1}, {minutes: 2}, {minutes: 5}, {minutes: 10}, {minutes: 15}, {minutes: 30}, {minutes: 60},
	{hours: 2}, {hours: 4}, {hours: 6}, {hours: 12}, {days: 1}, {days: 2}, {days: 7}, {days: 14}, {months: 1}, {months: 2}, {months: 3}, {months: 6},
}

func (in interval) length() time.Duration {
	return time.Minute * time.Duration(in.minutes+60*in.hours+24*60*in.days+30*24*60*in.months)
}

// timeTick is a labeled tick on the time axis.
type timeTick struct {
	at    time.Time
	label string
	minor bool // may be omitted on narrow screens
}

// timeTicks returns up to about limit round times between from and to, in the time zone of from. They follow the wall clock, even on
// days with 23 or 25 hours.
func timeTicks(from, to time.Time, limit int) (all []timeTick) {
	p := intervals[len(intervals)-1]
	for _, fits := range intervals {
		if to.Sub(from) <= time.Duration(limit)*fits.length() {
			p = fits
			break
		}
	}
	for i := 0; ; i++ {
		at := p.after(from, i)
		if !at.Before(to) {
			return all
		}
		if at.After(from) && (len(all) == 0 || at.After(all[len(all)-1].at)) {
			all = append(all, timeTick{at, p.label(at), i%2 == 1})
		}
	}
}

// after returns the i-th round time, counting from one that is not after from.
func (in interval) after(from time.Time, i int) time.Time {
	year, month, day := from.Date()
	zone := from.Location()
	switch {
	case in.minutes > 0: // an hour that repeats at a DST change gets its own ticks
		past := time.Duration(from.Minute())*time.Minute + time.Duration(from.Second())*time.Second + time.Duration(from.Nanosecond())
		return from.Add(time.Duration(i*in.minutes)*time.Minute - past)
	case in.hours > 0:
		return time.Date(year, month, day, i*in.hours, 0, 0, 0, zone)
	case in.days > 0:
		return time.Date(year, month, day-from.YearDay()%in.days+i*in.days, 0, 0, 0, 0, zone)
	}
	return time.Date(year, month-(month-1)%time.Month(in.months)+time.Month(i*in.months), 1, 0, 0, 0, 0, zone)
}

func (in interval) label(at time.Time) string {
	switch {
	case in.months > 0:
		return at.Format("January")
	case in.days > 0, at.Hour() == 0 && at.Minute() == 0:
		return at.Format("Mon 2")
	}
	return at.Format("15:04")
}

// When formats a time in the time zone of now, with only as much of the date as differs from now.
func When(at, now time.Time) string {
	at = at.In(now.Location())
	switch {
	case at.Format(time.DateOnly) == now.Format(time.DateOnly):
		return at.Format("15:04")
	case at.Year() == now.Year():
		return at.Format("2 Jan 15:04")
	}
	return at.Format("2 Jan 2006 15:04")
}

// end returns the end time of a series.
func end(c stats.TimeSeries) time.Time { return at(c, len(c.Steps)) }
