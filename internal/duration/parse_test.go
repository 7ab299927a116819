package duration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/duration"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0s": 0, "500ms": 500 * time.Millisecond, "90s": 90 * time.Second, "010s": 10 * time.Second, "1.1s": 1100 * time.Millisecond,
		"1.5h": 90 * time.Minute, ".5h": 30 * time.Minute, "1h30m": 90 * time.Minute, "1h0m0s": time.Hour, "1H": time.Hour, "5 min": 5 * time.Minute,
		"2 hours": 2 * time.Hour, "1d12h": 36 * time.Hour, "1 day 12 hours": 36 * time.Hour, "1w": 168 * time.Hour, "3µs": 3 * time.Microsecond, "0.1ns": 1,
	} {
		if got, err := duration.Parse(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for want, texts := range map[string][]string{
		"must be a duration":   {"", "5", "s", "5y", "5M", "1h30", "1,5h", "1e3s", "5m ago", "106752d"},
		"must not be negative": {"-5s"},
		"must have each unit":  {"1m1m", "30m1h"},
		"is ambiguous":         {"1.500s", "1h1.500s"},
	} {
		for _, text := range texts {
			if got, err := duration.Parse(text); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%q: got %v, %v; want %q", text, got, err, want)
			}
		}
	}
}

func TestParseSettingFollowsRedis(t *testing.T) {
	for text, want := range map[string]time.Duration{"60": time.Minute, "0.5": 500 * time.Millisecond, "5M": 5 * time.Minute, "1d": 24 * time.Hour} {
		if got, err := duration.ParseSetting(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}
