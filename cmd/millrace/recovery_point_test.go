package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestTimesAsPeopleWriteThem(t *testing.T) {
	now := time.Date(2026, 12, 22, 15, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{ // in UTC; "" if rejected
		"14:32": "22 13:32:00", " 14:32:10 ": "22 13:32:10", "9:05": "22 08:05:00", "23:10": "21 22:10:00", "14:32:09.804": "22 13:32:09.804",
		"2026-12-20 14:32:10": "20 13:32:10", "2026-12-20T14:32:10Z": "20 14:32:10", "2026-12-20T14:32+05:00": "20 09:32:00",
		"2026-12-22 12:09:50.772 UTC": "22 12:09:50.772", "5m": "22 13:55:00", "-5m": "22 13:55:00",
		"13:12:29 UTC": "22 13:12:29", "13:12 utc": "22 13:12:00", "13:12:29Z": "22 13:12:29", "16:12 GMT": "21 16:12:00", "14:32 CET": "22 13:32:00",
		"13:12:29+00": "22 13:12:29", "2026-12-20 14:32:10+0000": "20 14:32:10", "2026-12-20 14:32:10 -05:30": "20 20:02:10", "14:32 UTC+2": "22 12:32:00",
		"2026-12-20 14:32:10.5 +0100 CET": "20 13:32:10.5", "2026-12-20t14:32:10z": "20 14:32:10", "2026/12/20 14:32:10,25": "20 13:32:10.25",
		"1d": "21 14:00:00", "1d12h": "21 02:00:00", "1w": "15 14:00:00", "1.5h": "22 12:30:00", "5 min ago": "22 13:55:00", "2 Days": "20 14:00:00",
		"1h 30m": "22 12:30:00", "250ms": "22 13:59:59.75", "NOW": "22 14:00:00",
		"1797777130": "20 14:32:10", "@1797777130.5": "20 14:32:10.5", "1797777130123": "20 14:32:10.123", "1797777130123-4": "20 14:32:10.123",
		"1797777130123000": "20 14:32:10.123", "20261220T143210Z": "20 14:32:10", "20261220-143210": "20 13:32:10",
		"20 December 14:32": "20 13:32:00", "20 Dec 14:32:10": "20 13:32:10", "Sunday 20 December 2026, 14:32": "20 13:32:00",
		"20 Dec 2026 14:32:10.123": "20 13:32:10.123", "Sun Dec 20 14:32:10 UTC 2026": "20 14:32:10", "Sun, 20 Dec 2026 14:32:10 GMT": "20 14:32:10",
		"Dec 20, 2026 at 2:32\u202fPM": "20 13:32:00", "12:05 am": "21 23:05:00", "yesterday 14:32": "21 13:32:00", "today 9:05": "22 08:05:00",
		"22 December 16:00": "", "today 16:00": "", "30 February 14:32": "", "14:32 EST": "", "14:32 +25": "", "14:60": "", "13:00 pm": "", "12/11/2026 14:32": "",
		"5": "", "1432": "", "5-0": "", "1897777130": "", "5 months": "", "1M": "", "99999999d": "", "": "", "14:32 15:32": "",
		"2026-12-22 16:00": "", "25:00": "", "yesterday": "", "22.12.2026 14:32": "", "2026-12-22": "",
	} {
		at, _, err := parseTime(text, now)
		if got := at.UTC().Format("02 15:04:05.999"); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%q: %s, %v, want %q", text, got, err, want)
		}
	}
}

func TestDayMeansItsStart(t *testing.T) {
	zone, err := time.LoadLocation("America/Santiago")
	must.OK(t, err)
	for text, want := range map[string]string{
		"2026-12-01": "2026-12-01 00:00:00 -0300", "Yesterday": "2026-12-30 00:00:00 -0300", "20 Dec UTC": "2026-12-20 00:00:00 +0000",
		"2024-09-08": "2024-09-08 01:00:00 -0300 -03 23h", "tomorrow": "in the future", "": "must be", "01/02/2026": "must be",
	} {
		if got := fmt.Sprint(parseTimeOrDay(text, time.Date(2026, 12, 31, 12, 0, 0, 0, zone))); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestTimeWithoutAYearIsInThePast(t *testing.T) {
	at, span, err := parseTime("26 December 16:12", time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC))
	if want := time.Date(2026, 12, 26, 16, 12, 0, 0, time.UTC); err != nil || !at.Equal(want) || span != time.Minute {
		t.Errorf("%v for %v, %v", at, span, err)
	}
}

func TestWrongTimeIsQuotedAsTyped(t *testing.T) {
	if _, _, err := parseTime("16:72:29 UTC", time.Now()); err == nil || !strings.Contains(err.Error(), `"16:72:29 UTC"`) {
		t.Error(err)
	}
}

// An unset shell variable in --at or --before must not select the latest recovery point.
func TestEmptyRecoveryPointIsAUsageError(t *testing.T) {
	for _, flag := range []string{"--at", "--before"} {
		var stdout, stderr bytes.Buffer
		code := run([]string{"restore", t.TempDir(), "--dir", t.TempDir(), flag + "="}, commandSet{}, &stdout, &stderr)
		if code != 64 || !strings.Contains(stderr.String(), flag) || !strings.Contains(stderr.String(), "empty") {
			t.Errorf("%s: exit code %d: %s", flag, code, &stderr)
		}
	}
}

func TestFutureTimeIsTheNextOccurrence(t *testing.T) {
	now := time.Date(2026, 12, 30, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"14:00": "2026-12-30 14:00", "9:00": "2026-12-31 09:00", "tomorrow 14:00": "2026-12-31 14:00", "5 March 9:00": "2027-03-05 09:00",
		"today 9:00": "past", "2026-12-29 14:00": "past", "5m": "--in",
		"tomorrow": "2026-12-31 00:00", "5 March": "2027-03-05 00:00", "today": "past",
	} {
		if got := fmt.Sprint(parseFutureTime(text, now)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
