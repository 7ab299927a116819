package cron_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/cron"
)

func parse(t *testing.T, rule, zone string) *cron.Rule {
	t.Helper()
	r, err := cron.Parse(rule, zone)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestNextOccurrences(t *testing.T) {
	const layout = "2006-01-02 15:04 -0700"
	for _, row := range []struct{ name, rule, zone, after, want string }{
		{"weekdays", "0 9 * * mon-fri", "Europe/Berlin", "2026-03-27 09:00 +0100", "2026-03-30 09:00 +0200"},
		{"skipped time", "30 2 * * *", "Europe/Berlin", "2026-03-28 12:00 +0100", "2026-03-29 03:00 +0200, 2026-03-30 02:30 +0200"},
		{"repeated time", "30 2 * * *", "Europe/Berlin", "2026-10-24 12:00 +0200", "2026-10-25 02:30 +0200, 2026-10-26 02:30 +0100"},
		{"from within the repeated hour", "30 2 * * *", "Europe/Berlin", "2026-10-25 02:10 +0100", "2026-10-26 02:30 +0100"},
		{"wildcard in the repeated hour", "30 * * * *", "Europe/Berlin", "2026-10-25 02:00 +0200", "2026-10-25 02:30 +0200, 2026-10-25 02:30 +0100"},
		{"wildcard in the gap", "30 * * * *", "Europe/Berlin", "2026-03-29 01:30 +0100", "2026-03-29 03:30 +0200"},
		{"skipped midnight", "@daily", "America/Santiago", "2023-09-02 12:00 -0400", "2023-09-03 01:00 -0300, 2023-09-04 00:00 -0300"},
		{"upper case", "@DAILY", "", "2026-01-08 12:00 +0000", "2026-01-09 00:00 +0000"},
		{"half an hour", "15 2 * * *", "Australia/Lord_Howe", "2023-09-30 12:00 +1030", "2023-10-01 02:30 +1100"},
		{"skipped day", "0 9 * * *", "Pacific/Apia", "2011-12-29 12:00 -1000", "2011-12-31 00:00 +1400, 2011-12-31 09:00 +1400"},
		{"February 29", "0 0 29 2 *", "", "2096-02-28 00:00 +0000", "2096-02-29 00:00 +0000, 2104-02-29 00:00 +0000"},
		{"end of a leap year", "@yearly", "Europe/Berlin", "2040-12-31 12:00 +0100", "2041-01-01 00:00 +0100"},
		{"either day field", "0 0 13 * fri", "UTC", "2026-01-08 00:00 +0000", "2026-01-09 00:00 +0000, 2026-01-13 00:00 +0000"},
	} {
		t.Run(row.name, func(t *testing.T) {
			r := parse(t, row.rule, row.zone)
			at, _ := time.Parse(layout, row.after)
			for want := range strings.SplitSeq(row.want, ", ") {
				at = r.Next(at)
				if got := at.Format(layout); got != want {
					t.Fatalf("got %s, want %s", got, want)
				}
			}
		})
	}
}

func TestSundayIsAlsoSeven(t *testing.T) {
	for field, want := range map[string]string{
		"7": "0", "1,7": "01", "5-7": "056", "fri-sun": "056", "0-7": "0123456", "1-7/2": "0135", "2-7/2": "246", "sun-sun": "0", "6-7": "06", "7-7": "0",
	} {
		r, got := parse(t, "0 0 * * "+field, ""), ""
		saturday := time.Date(2026, 1, 3, 12, 0, 0, 0, time.UTC)
		for at := r.Next(saturday); at.Before(saturday.AddDate(0, 0, 7)); at = r.Next(at) {
			got += string(rune('0' + at.Weekday()))
		}
		if got != want {
			t.Errorf("%s matches the days %s, want %s", field, got, want)
		}
	}
}

func TestInvalidRulesAndZonesAreExplained(t *testing.T) {
	for _, row := range [][3]string{
		{"", "", "found 0"}, {"0 0 0 * * *", "", "found 6"}, {"@every 1h", "", "@every is not supported"}, {"@reboot", "", "use @hourly"},
		{"TZ=UTC", "", "separately"}, {"CRON_TZ=UTC 0 0 * * *", "", "separately"}, {"60 * * * *", "", "above maximum (59)"},
		{"0 0 * * 7/2", "", "start it at 0"}, {"0 0 * * 1,7-3", "", "start it at 0"}, {"@EVERY 1h", "", "interval"},
		{"0 0 * * 8", "", "above maximum"}, {"0 0 * * monday", "", "unknown value monday"}, {"*/0 * * * *", "", "step"}, {"0 0 * * 1-7/0", "", "1-7/0"},
		{"0 0 30 2 *", "", "never fires"}, {"0 0 31 apr,jun *", "", "never fires"}, {", * * * *", "", "never fires"},
		{strings.Repeat("1,", 300) + "1 * * * *", "", "exceeds"},
		{"@daily", "Local", "unknown time zone"}, {"@daily", "localtime", "unknown time zone"}, {"@daily", "Europe", "unknown time zone"},
		{"@daily", "Europe//Berlin", "unknown time zone"}, {"@daily", "Mars/Olympus", "unknown time zone"},
	} {
		if _, err := cron.Parse(row[0], row[1]); err == nil || !strings.Contains(err.Error(), row[2]) {
			t.Errorf("%q in %q: %v, want %q", row[0], row[1], err, row[2])
		}
	}
}

// naiveRule is a rule together with a predicate for the same wall times.
type naiveRule struct {
	text     string
	wildcard bool
	matches  func(h, m int, day time.Weekday) bool
}

// occurrences watches the wall clock minute by minute.
func (n naiveRule) occurrences(from, to time.Time) (all []time.Time) {
	wallOf := func(t time.Time) time.Time {
		_, offset := t.Zone()
		return t.UTC().Add(time.Duration(offset) * time.Second)
	}
	matches := func(w time.Time) bool { return n.matches(w.Hour(), w.Minute(), w.Weekday()) }
	latest := wallOf(from)
	for t := from.Add(time.Minute); t.Before(to); t = t.Add(time.Minute) {
		wall := wallOf(t)
		occurs := n.wildcard && matches(wall)
		for !n.wildcard && latest.Before(wall) {
			latest = latest.Add(time.Minute)
			occurs = occurs || matches(latest)
		}
		if occurs {
			all = append(all, t)
		}
	}
	return all
}

func TestNextMatchesAMinuteByMinuteModel(t *testing.T) {
	rules := []naiveRule{
		{"@daily", false, func(h, m int, _ time.Weekday) bool { return h == 0 && m == 0 }},
		{"@hourly", true, func(_, m int, _ time.Weekday) bool { return m == 0 }},
		{"*/20 */2 * * *", true, func(h, m int, _ time.Weekday) bool { return h%2 == 0 && m%20 == 0 }},
		{"45 0-23 * * *", true, func(_, m int, _ time.Weekday) bool { return m == 45 }},
		{"*/15 0-3,23 * * *", false, func(h, m int, _ time.Weekday) bool { return (h <= 3 || h == 23) && m%15 == 0 }},
		{"10,59 0,2,23 * * 5-7", false, func(h, m int, d time.Weekday) bool {
			return (h == 0 || h == 2 || h == 23) && (m == 10 || m == 59) && (d >= 5 || d == 0)
		}},
	}
	for name, days := range map[string][]string{
		"Europe/Berlin": {"2026-03-29", "2026-10-25", "2040-12-31"}, "America/Santiago": {"2023-04-02", "2023-09-03"},
		"America/Havana": {"2023-03-12", "2023-11-05"}, "Australia/Lord_Howe": {"2023-04-02", "2023-10-01"},
		"Pacific/Apia": {"2011-12-30"}, "Asia/Kathmandu": {"2026-01-01"},
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, day := range days {
			change, _ := time.Parse(time.DateOnly, day)
			from, to := change.AddDate(0, 0, -2).In(zone), change.AddDate(0, 0, 3)
			for _, n := range rules {
				r, want := parse(t, n.text, name), n.occurrences(from, to)
				for at := from; at.Before(want[len(want)-1]); at = at.Add(450 * time.Second) {
					next := want[slices.IndexFunc(want, at.Before)]
					if got := r.Next(at); !got.Equal(next) {
						t.Fatalf("%s in %s after %v: got %v, want %v", n.text, name, at, got, next)
					}
				}
			}
		}
	}
}

func TestMisleadingRulesHaveWarnings(t *testing.T) {
	for rule, want := range map[string]string{
		"*/90 * * * *": "every 90 minutes", "0-59/45 * * * *": "every 45 minutes", "0 0/36 * * *": "every 36 hours", "0 9-17/12 * * *": "every 12 hours",
		"0 0 */45 * *": "every 45 days", "0 0 1 */18 *": "every 18 months", "0 0 * * mon/14": "every 14 days", "0 0 */2 * 1": "crontab requires both",
		"*/15 9-17/5 * */3 mon-fri/2": "", "0 0 1 * 1": "", "@daily": "",
	} {
		if got := strings.Join(cron.Warnings(rule), " "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", rule, got, want)
		}
	}
}
