package main

import (
	"testing"
	"time"
)

func TestTimesAsPeopleWriteThem(t *testing.T) {
	now := time.Date(2026, 12, 22, 15, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{ // in UTC; "": refused
		"14:32": "22 13:32:00", " 14:32:10 ": "22 13:32:10", "9:05": "22 08:05:00", "23:10": "21 22:10:00", "14:32:09.804": "22 13:32:09.804",
		"2026-12-20 14:32:10": "20 13:32:10", "2026-12-20T14:32:10Z": "20 14:32:10", "2026-12-20T14:32+05:00": "20 09:32:00",
		"2026-12-22 12:09:50.772 UTC": "22 12:09:50.772", "5m": "22 13:55:00", "-5m": "22 13:55:00",
		"2026-12-22 16:00": "", "25:00": "", "yesterday": "", "22.12.2026 14:32": "", "2026-12-22": "",
	} {
		at, _, err := parseTime(text, now)
		if got := at.UTC().Format("02 15:04:05.999"); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%q: %s, %v, want %q", text, got, err, want)
		}
	}
}
