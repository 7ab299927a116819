package streamstats_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

func aMinute(string) time.Duration { return time.Minute }

func (a *applier) firstQueue() stats.Queue { return a.streams(1).Shown[0].Shown[0].Queue }

func TestRecurringTimeoutsAreReported(t *testing.T) {
	for _, settings := range []string{"", "ORDERBY k", "FAIRBY k", "RATE 100 1", "EXCLUSIVE"} {
		m := queueWith(t, 5, settings, "abcde")
		check := func(when string, want bool) {
			if got := m.firstQueue().TimesOut; got != want {
				t.Errorf("%q, %s: times out: %t", settings, when, got)
			}
		}
		for worker := range 4 {
			m.expect(t, fmt.Sprint("ALL w", worker))
			check(fmt.Sprint("worker ", worker), worker >= 2)
			m.now += 1500
		}
		m.expect(t, "XACK jobs g 1 2 3 4 5")
		m.now += 62_000
		check("a minute later", false)
	}
}

func TestRetriesAreNoTimeouts(t *testing.T) {
	m := queueWith(t, 5, "", "a")
	for range 4 {
		m.expect(t, "ALL c => (1-0)\nXQ.NACK jobs g c FAIL IDS 1 1 DELAY 1")
		m.now += 1500
	}
	if m.firstQueue().TimesOut {
		t.Error("the queue times out")
	}
}

func TestBlockingJobIsNamed(t *testing.T) {
	for _, level := range []uint32{4, 5} {
		m := queueWith(t, level, "ORDERBY k", "abb")
		for _, step := range []struct {
			line string
			want stats.Blocker
		}{
			{"ALL c", stats.Blocker{ID: "2-0", Consumer: "c"}},
			{"XQ.NACK jobs g c FAIL IDS 1 2 DELAY 5000", stats.Blocker{ID: "2-0", Delayed: true}},
		} {
			m.expect(t, step.line)
			if got := m.firstQueue().Blocker; got != step.want {
				t.Errorf("level %d: %+v, want %+v", level, got, step.want)
			}
			f, _ := streamstats.Views{m.machine.View()}.Stream(0, []byte("jobs"), stats.StreamOptions{Now: m.now, MayLag: aMinute})
			if got := f.Shown[0].Rules.Backlogs; len(got) != 1 || got[0].Value != "b" || got[0].Blocker.ID != "2-0" {
				t.Errorf("level %d: the backlogs are %+v", level, got)
			}
		}
	}
}

func TestRetentionThatCannotTakeEffectIsReported(t *testing.T) {
	for lines, want := range map[string]string{
		"XQ.SET jobs MAXLEN 0 ACKED REFUSE 9":                          "",
		"XQ.SET jobs MAXLEN 0 ACKED\nXGROUP DESTROY jobs g":            "ACKED",
		"XQ.SET jobs MAXAGE 1000 ACKED\nXGROUP DESTROY jobs g":         "ACKED",
		"XQ.SET jobs MAXLEN 9 ACKED\nXGROUP DESTROY jobs g":            "",
		"XQ.SET jobs MAXLEN 9 ACKED REFUSE 9":                          "REFUSE",
		"XQ.SET jobs MAXLEN 9 MAXAGE 1000 ACKED REFUSE 9":              "",
		"XQ.SET jobs MAXBYTES 900000 ACKED REFUSEBYTES 800000":         "REFUSEBYTES",
		"XQ.SET jobs MAXLEN 9 MAXBYTES 9000 REFUSE 9":                  "",
		"XQ.SET jobs MAXLEN 9 MAXBYTES 9000 REFUSE 9 REFUSEBYTES 9000": "REFUSE",
	} {
		m := queueWith(t, feature.Newest, "", "ab")
		m.expect(t, lines)
		got := ""
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: aMinute}) {
			got += w.RetentionBlockedBy
		}
		if got != want {
			t.Errorf("%q: blocked by %q, want %q", lines, got, want)
		}
	}
}

func TestFullStreamIsReportedWithItsCause(t *testing.T) {
	const finished = "\nALL c\nXACK jobs g 1 2\n~"
	for lines, want := range map[string]string{
		"XQ.SET jobs REFUSE 2":                                                   "REFUSE g",
		"XQ.SET jobs REFUSE 2\nALL c":                                            "REFUSE g",
		"XQ.SET jobs REFUSE 2\nALL c\nXACK jobs g 1":                             "REFUSE",
		"XQ.SET jobs REFUSE 2 MAXLEN 1\nALL c\nXQ.NACK jobs g c FATAL IDS 2 1 2": "REFUSE g",
		"XQ.SET jobs REFUSE 2 MAXLEN 1\nALL c\nXACK jobs g 1 2":                  "",
		"XQ.SET jobs REFUSE 3" + finished:                                        "",
		"XQ.SET jobs REFUSE 2 MAXLEN 0 ACKED" + finished:                         "",
		"XQ.SET jobs REFUSE 2 MAXAGE 9000000000000" + finished:                   "REFUSE",
		"XQ.SET jobs REFUSE 2" + finished:                                        "REFUSE",
		"XQ.SET jobs REFUSEBYTES 1 MAXLEN 9" + finished:                          "REFUSEBYTES",
		"XQ.SET jobs REFUSE 2 COMPACTBY k\nXGROUP DESTROY jobs g\n~":             "REFUSE",
	} {
		m := queueWith(t, feature.Newest, "", "ab")
		m.expect(t, lines)
		got := ""
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: aMinute}) {
			if w.FullBy != "" {
				got += strings.TrimSpace(w.FullBy + " " + string(w.Group))
			}
		}
		if got != want {
			t.Errorf("%q: full by %q, want %q", lines, got, want)
		}
	}
}

func TestAgeLimitsThatCannotTakeEffectAreReported(t *testing.T) {
	const micros = "\nXADD jobs 1799000000000000-0 k a"
	const expire = "\nXQ.ALTER jobs GROUP g DEADLETTER 5 {jobs}.dead EXPIRE 900000"
	for lines, want := range map[string]string{
		"XQ.SET jobs MAXAGE 1000":                                       "",
		"XQ.SET jobs MAXLEN 9" + micros:                                 "",
		"XQ.SET jobs UNIQUEBY k" + micros:                               "",
		"XQ.SET jobs MAXAGE 1000" + micros:                              "MAXAGE",
		"XQ.SET jobs MAXAGE 1000" + micros + "\nXTRIM jobs MAXLEN 0":    "MAXAGE",
		"XQ.SET jobs MAXAGE 1000\nXADD jobs 18446744073709551615-0 k a": "MAXAGE",
		"XQ.SET jobs COMPACTBY k" + micros:                              "COMPACTAFTER",
		"XQ.SET jobs MAXLEN 9" + expire + micros:                        "EXPIRE",
		"XQ.SET jobs MAXAGE 1000" + expire + micros:                     "MAXAGE EXPIRE",
	} {
		m := queueWith(t, feature.Newest, "", "ab")
		m.expect(t, lines)
		got := ""
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: aMinute}) {
			got += w.StalledAgeLimits
		}
		if got != want {
			t.Errorf("%q: %q are stalled, want %q", lines, got, want)
		}
	}
}

func TestGroupThatHasMissedEntriesIsReportedForAnHour(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "abcd")
	m.expect(t, "XQ.SET jobs GROUP g\nXQ.SET jobs MAXLEN 1")
	for _, want := range [][]stats.GroupWarning{{{Stream: "jobs", Group: "g", Missed: 3}}, nil} {
		m.now += 3_600_000
		m.expect(t, "~")
		if got := (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: aMinute}); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestGroupThatHoldsAStreamBeyondItsLimitIsReported(t *testing.T) {
	const parkFirst = "ALL c\nXQ.NACK jobs g c FATAL IDS 1 1\nXACK jobs g 2 3 4\n"
	for lines, want := range map[string]string{
		"XQ.SET jobs MAXLEN 2":                                                           "MAXLEN",
		"XQ.SET jobs MAXBYTES 9":                                                         "MAXBYTES",
		"XQ.SET jobs MAXAGE 1000\nXADD jobs * k e":                                       "MAXAGE",
		"XQ.SET jobs MAXLEN 2\nXQ.PAUSE jobs g":                                          "MAXLEN",
		"XQ.SET jobs GROUP g\nXQ.SET jobs MAXLEN 2 UNIQUEBY k":                           "MAXLEN",
		parkFirst + "XQ.SET jobs MAXLEN 2 COMPACTBY k":                                   "MAXLEN",
		parkFirst + "XQ.SET jobs MAXAGE 1000\nXADD jobs * k e":                           "",
		parkFirst + "XQ.SET jobs MAXLEN 2":                                               "",
		"ALL c\nXQ.NACK jobs g c FATAL IDS 3 1 2 3\nXACK jobs g 4\nXQ.SET jobs MAXLEN 2": "MAXLEN",
		"XQ.SET jobs MAXLEN 4":                                                           "",
		"XQ.SET jobs MAXLEN 2 ACKED":                                                     "",
		"XQ.SET jobs GROUP g\nXQ.SET jobs MAXLEN 2":                                      "",
		"XQ.SET jobs MAXLEN 2\nALL c\nXACK jobs g 2 3 4":                                 "",
		"XQ.SET jobs MAXLEN 2\nXGROUP CREATE jobs h 0\nALL c\nXACK jobs g 1 2":           "",
	} {
		m := queueWith(t, feature.Newest, "", "abcd")
		m.expect(t, lines+"\n~")
		views, options := streamstats.Views{m.machine.View()}, stats.StreamOptions{Now: m.now, Most: 1, FixedLimits: true, MayLag: aMinute}
		got := ""
		for _, w := range views.GroupWarnings(options) {
			got += w.HeldLimit
		}
		if got != want {
			t.Errorf("%q: %q is held, want %q", lines, got, want)
		}
	}
}

func TestGroupThatHindersAKeyedStreamIsReported(t *testing.T) {
	const compacted = "XQ.ALTER jobs GROUP g EXCLUSIVE\nXQ.SET jobs COMPACTBY k COMPACTAFTER 0\n"
	const lasting = "XQ.SET jobs COMPACTBY k COMPACTAFTER 9000000000000\n"
	for lines, want := range map[string]stats.GroupWarning{
		compacted + "~":                                                    {Stream: "jobs", Group: "g", HoldsCompaction: true},
		compacted + "ALL c\nXACK jobs g 2 3\n~":                            {Stream: "jobs", Group: "g", HoldsCompaction: true},
		compacted + "~\nALL c\nXACK jobs g 1\n~":                           {},
		compacted + "~\nXGROUP DESTROY jobs g":                             {},
		lasting + "XQ.ALTER jobs GROUP g ORDERBY k\n~":                     {},
		lasting + "XQ.SET jobs GROUP g":                                    {},
		lasting + "~":                                                      {},
		"XQ.ALTER jobs GROUP g ORDERBY other\n" + lasting + "~":            {Stream: "jobs", Group: "g", ReordersKey: "k"},
		lasting + "XQ.SET jobs GROUP g\nXQ.ALTER jobs MAXBYTES 9000 ACKED": {Stream: "jobs", TrimsKeys: "MAXBYTES"},
		"XQ.SET jobs UNIQUEBY k MAXLEN 9":                                  {},
		"XQ.SET jobs UNIQUEBY k MAXLEN 9 ACKED":                            {},
		"XQ.SET jobs UNIQUEBY k MAXAGE 9000000000000":                      {},
		"XQ.SET jobs UNIQUEBY k\nXQ.ALTER jobs GROUP g FILTER k a":         {},
		"XQ.SET jobs UNIQUEBY k\nXQ.ALTER jobs GROUP g FILTER country a":   {Stream: "jobs", Group: "g", DisablesUnique: true},
	} {
		m := queueWith(t, feature.Newest, "", "aab")
		m.expect(t, lines)
		var got stats.GroupWarning
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: aMinute}) {
			got = w
		}
		if got != want {
			t.Errorf("%q: got %+v, want %+v", lines, got, want)
		}
	}
}
