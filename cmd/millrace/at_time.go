package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// parseTime parses the value of --at: a duration before now, a Unix time, an entry ID, or a time of day with an optional date and time
// zone. span is the length of the period that the text denotes, such as a minute for 14:32.
func parseTime(text string, now time.Time) (at time.Time, span time.Duration, err error) {
	plain := strings.Join(strings.Fields(text), " ")
	if ago, ok := parseAgo(plain); ok {
		return now.Add(-ago), ago, nil
	}
	at, span = parseUnixTime(plain)
	if span == 0 {
		at, span = parseClockTime(plain, now)
	}
	switch {
	case idInSeconds.MatchString(plain):
		return at, 0, usageError{fmt.Errorf("--at %s looks like Unix seconds, but an entry ID has milliseconds: did you mean %s?",
			plain, strings.Replace(plain, "-", "000-", 1))}
	case span == 0:
		return at, 0, usageError{fmt.Errorf("--at must be a time like 14:32, \"14:32:10 UTC\", \"2026-12-22 14:32:10+01:00\" or \"22 December 14:32\", "+
			"a Unix time, an entry ID, or a duration before now like 5m or 1d, not %q", text)}
	}
	return at, span, checkPast(at, now)
}

// parseTimeOrDay is like parseTime, but also accepts a day, which means its start. A recovery point
// uses parseTime, because the day's writes would be lost if the user meant its end.
func parseTimeOrDay(text string, now time.Time) (at time.Time, span time.Duration, err error) {
	at, span = parseDay(text, now)
	if span == 0 {
		return parseTime(text, now)
	}
	return at, span, checkPast(at, now)
}

func checkPast(at, now time.Time) error {
	if err := plan.CheckTime(at, now); err != nil {
		return usageError{fmt.Errorf("--at %w", err)}
	}
	return nil
}

// parseDay returns the start and the length of a date with an optional time zone. span is 0 for any other text.
func parseDay(text string, now time.Time) (at time.Time, span time.Duration) {
	words, zone := strings.Fields(text), now.Location()
	if last := len(words) - 1; last > 0 {
		if named := parseZone(words[last], now); named != nil {
			words, zone = words[:last], named
		}
	}
	dates := parseDate(strings.Join(words, " "), now.In(zone))
	if len(dates) != 1 { // an empty text has two
		return at, 0
	}
	year, month, day := dates[0].Date()
	start := func(day int) time.Time {
		t := time.Date(year, month, day, 0, 0, 0, 0, zone)
		if t.Hour() > 12 { // daylight saving time skips this midnight
			_, t = t.ZoneBounds()
		}
		return t
	}
	return start(day), start(day + 1).Sub(start(day))
}

var relativeDay = regexp.MustCompile(`(?i)yesterday|today|tomorrow`)

// parseFutureTime is like parseTimeOrDay, but a time without a date or year means its next occurrence.
func parseFutureTime(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	// parseClockTime finds the last occurrence before the time that it is given.
	for _, before := range []time.Time{now, now.AddDate(0, 0, 1).Add(-time.Minute), now.AddDate(1, 0, -3)} {
		at, span := parseUnixTime(text)
		if span == 0 {
			at, span = parseClockTime(text, before)
		}
		if span == 0 {
			at, span = parseDay(text, before)
		}
		if span == 0 {
			return at, errors.New(`must be a time like 14:32, "tomorrow 9:00" or "2027-03-01 09:00+01:00"; for a duration, use --in`)
		}
		if at.After(now) {
			return at, nil
		}
		if relativeDay.MatchString(text) {
			break
		}
	}
	return time.Time{}, errors.New("is in the past: the local time is " + now.Format(time.DateTime+" MST"))
}

const oneDay = 24 * time.Hour

// parseAgo parses a duration before now, such as 5m, -1d12h or "2 hours ago".
func parseAgo(text string) (ago time.Duration, ok bool) {
	if strings.EqualFold(text, "now") {
		return 0, true
	}
	ago, err := duration.Parse(strings.TrimSuffix(strings.TrimLeft(text, "+-"), " ago"))
	return ago, err == nil
}

// unixTime matches ten digits of seconds, optionally followed by a fraction, by the extra digits of ms, µs or ns, or by the rest of an
// entry ID.
var unixTime = regexp.MustCompile(`^@?(\d{10})(?:\.(\d{1,9})|((?:\d{3}){1,3})|(\d{3})-\d+)?$`)

var idInSeconds = regexp.MustCompile(`^\d{10}-\d+$`)

// parseUnixTime parses a Unix time or an entry ID. span is 0 for any other text.
func parseUnixTime(text string) (at time.Time, span time.Duration) {
	m := unixTime.FindStringSubmatch(text)
	if m == nil {
		return at, 0
	}
	fraction := m[2] + m[3] + m[4]
	seconds, _ := strconv.ParseInt(m[1], 10, 64)
	nanos, _ := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
	return time.Unix(seconds, nanos), max(time.Second/time.Duration(math.Pow10(len(fraction))), time.Millisecond)
}

var (
	// compactTime matches the times in the names of backups, 20261226T161229Z and 20261226-161229.
	compactTime = regexp.MustCompile(`(?i)^(\d{4})(\d\d)(\d\d)[T_ -]?(\d\d)(\d\d)(\d\d)`)
	// clockTime captures the text before the time of day, the hour and minute, the seconds, AM or PM, and the rest.
	clockTime = regexp.MustCompile(`(?i)^(?:(.*\d)[T_]|(.*?)[ ,]+)??(\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)?(?: ?([AP]M)\b)?(\D.*)?$`)
	// finalYear matches the year at the end of the output of date(1).
	finalYear = regexp.MustCompile(` \d{4}$`)
)

// parseClockTime parses a time of day with an optional date and time zone. If the date or year is missing, it returns the latest
// matching time before now. span is 0 for any other text.
func parseClockTime(text string, now time.Time) (at time.Time, span time.Duration) {
	m := clockTime.FindStringSubmatch(compactTime.ReplaceAllString(text, "$1-$2-$3 $4:$5:$6"))
	if m == nil {
		return at, 0
	}
	year := finalYear.FindString(m[6])
	zone := parseZone(strings.TrimSpace(strings.TrimSuffix(m[6], year)), now)
	if zone == nil {
		return at, 0
	}
	span = time.Second
	if m[4] == "" {
		span = time.Minute
	}
	layout := "15:04:05"
	if m[5] != "" {
		layout = "3:04:05PM"
	}
	clock := m[3] + cmp.Or(m[4], ":00") + strings.ToUpper(m[5])
	for _, date := range parseDate(m[1]+m[2]+year, now.In(zone)) {
		t, err := time.ParseInLocation(time.DateOnly+" "+layout, date.Format(time.DateOnly)+" "+clock, zone)
		if err != nil {
			return at, 0
		}
		at = t
		if plan.CheckTime(at, now) == nil {
			break
		}
	}
	if at.IsZero() {
		return at, 0
	}
	return at, span
}

// dateFiller matches the redundant parts of a date: a weekday, commas, and the word "at".
var dateFiller = regexp.MustCompile(`(?i)^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? |,|\bat\b`)

// parseDate returns the days that a date may refer to, latest first. It rejects formats in which day and month are ambiguous.
func parseDate(text string, now time.Time) []time.Time {
	text = strings.Join(strings.Fields(dateFiller.ReplaceAllString(text, " ")), " ")
	yesterday := now.AddDate(0, 0, -1)
	switch strings.ToLower(text) {
	case "":
		return []time.Time{now, yesterday}
	case "today":
		return []time.Time{now}
	case "tomorrow":
		return []time.Time{now.AddDate(0, 0, 1)}
	case "yesterday":
		return []time.Time{yesterday}
	}
	for _, layout := range []string{"2006-1-2", "2006/1/2", "2 January 2006", "2 Jan 2006", "January 2 2006", "Jan 2 2006"} {
		for _, year := range []string{"", fmt.Sprint(" ", now.Year()), fmt.Sprint(" ", now.Year()-1)} {
			date, err := time.Parse(layout, text+year) // in UTC, where every day has a midnight
			// A date up to two days ahead is taken to be in this year: a wrong time zone is more likely than last year's date.
			if err == nil && (year == "" || date.Before(now.Add(2*oneDay))) {
				return []time.Time{date}
			}
		}
	}
	return nil
}

// zoneOffset matches +01, +0100, +01:00 and UTC+1. Go prints the zone's abbreviation after the offset.
var zoneOffset = regexp.MustCompile(`(?i)^(?:UTC|GMT)? ?([+-])([01]?\d)(?::?([0-5]\d))?(?: [A-Z]{3,5})?$`)

// parseZone returns the time zone that text names, or nil. Abbreviations are ambiguous, so it accepts only those of UTC and of the
// local zone.
func parseZone(text string, now time.Time) *time.Location {
	if m := zoneOffset.FindStringSubmatch(text); m != nil {
		hours, _ := strconv.Atoi(m[1] + m[2])
		minutes, _ := strconv.Atoi(m[1] + cmp.Or(m[3], "0"))
		return time.FixedZone("", hours*3600+minutes*60)
	}
	switch strings.ToUpper(text) {
	case "":
		return now.Location()
	case "Z", "UTC", "GMT":
		return time.UTC
	}
	for _, t := range []time.Time{now, now.AddDate(0, -4, 0), now.AddDate(0, -8, 0)} { // with and without daylight saving time
		if name, offset := t.Zone(); strings.EqualFold(name, text) {
			return time.FixedZone(name, offset)
		}
	}
	return nil
}
