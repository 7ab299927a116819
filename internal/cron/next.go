package cron

import (
	"math"
	"math/bits"
	"time"
)

// Times in this file are in seconds. A wall time is a Unix time plus the zone's offset.
const (
	minute = 60
	hour   = 60 * minute
	day    = 24 * hour
	// horizon limits a search. February 29 can be 8 years away.
	horizon = 9 * 366 * day
	// maxShift exceeds every change of a zone's offset.
	maxShift = 2 * day
)

// Next returns the first occurrence after t, in the rule's zone. It returns the zero time if there is
// none, which means that the zone skips every match.
func (r *Rule) Next(t time.Time) time.Time {
	after := t.Unix()
	shown := int64(math.MinInt64) // the wall clock has shown or skipped all times before this one
	for start := after - maxShift; start < after+horizon; {
		offset, end := r.period(start)
		from := max(start, after+1) + offset
		switch {
		case r.wildcardHour:
		case start > after:
			from = shown // includes a gap, and excludes what is repeated
		default:
			from = max(from, shown)
		}
		if wall, ok := r.nextOnWall(from); ok && max(wall-offset, start) < end {
			return time.Unix(max(wall-offset, start), 0).In(r.zone)
		}
		shown = max(shown, end+offset)
		start = end
	}
	return time.Time{}
}

// period returns the zone's offset at a Unix time, and a later time until which the offset is valid.
func (r *Rule) period(at int64) (offset, end int64) {
	t := time.Unix(at, 0).In(r.zone)
	_, seconds := t.Zone()
	_, until := t.ZoneBounds()
	switch {
	case until.IsZero():
		return int64(seconds), at + maxShift + horizon
	case until.Unix() <= at: // ZoneBounds can end a leap year one day early
		return int64(seconds), at + hour
	}
	return int64(seconds), until.Unix()
}

// nextOnWall returns the first wall time at or after from that matches the rule.
func (r *Rule) nextOnWall(from int64) (wall int64, ok bool) {
	t := time.Unix(from+minute-1, 0).UTC().Truncate(time.Minute)
	for t.Unix() < from+horizon {
		year, month, date := t.Date()
		h, m, _ := t.Clock()
		switch {
		case r.months&(1<<month) == 0:
			t = time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
		case !r.matchesDay(date, t.Weekday()), r.hours>>h == 0, r.minutes == 0:
			t = time.Date(year, month, date+1, 0, 0, 0, 0, time.UTC)
		case r.hours&(1<<h) == 0, r.minutes>>m == 0:
			t = t.Add(time.Duration(60-m) * time.Minute)
		default:
			return t.Unix() + int64(bits.TrailingZeros64(r.minutes>>m))*minute, true
		}
	}
	return 0, false
}

func (r *Rule) matchesDay(date int, weekday time.Weekday) bool {
	byDate, byWeekday := r.days&(1<<date) != 0, r.weekdays&(1<<weekday) != 0
	if (r.days|r.weekdays)&star != 0 {
		return byDate && byWeekday
	}
	return byDate || byWeekday
}
