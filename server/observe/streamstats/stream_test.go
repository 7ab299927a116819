package streamstats_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/streamstats"
	"github.com/millrace-io/millrace/streams"
)

func (a *applier) streams(limit int) stats.Streams {
	return streamstats.List(streamstats.Views{a.machine.View()}, stats.StreamOptions{
		Now: a.now, Most: limit, FixedLimits: true, MayLag: func(string) time.Duration { return time.Minute },
	})
}

func names(f stats.Streams) (names []string) {
	for _, s := range f.Shown {
		names = append(names, s.Name)
	}
	return names
}

func TestLateStreamsAreShownFirst(t *testing.T) {
	a := newApplier()
	a.do("XADD", "idle", "*", "f", "v")
	a.do("XGROUP", "CREATE", "idle", "done", "$")
	a.do("XADD", "late", "*", "f", "v")
	a.do("XGROUP", "CREATE", "late", "g", "0")
	a.do("SET", "text", "v")
	a.now += 2 * time.Minute.Milliseconds()
	a.do("XADD", "busy", "*", "f", "v")
	a.do("XADD", "busier", "*", "f", "v")
	a.do("XADD", "busier", "*", "f", "v")
	a.do("XGROUP", "CREATE", "busier", "g", "0")
	all := []string{"late", "busier", "busy", "idle"}
	for limit := range len(all) + 2 {
		f := a.streams(limit)
		want := all[:min(limit, len(all))]
		if got := names(f); len(got) != len(want) || len(want) > 0 && !reflect.DeepEqual(got, want) || f.NotShown != len(all)-len(want) {
			t.Errorf("%d streams: %v and %d more, want %v", limit, got, f.NotShown, want)
		}
	}
}

func TestGroupLimitDoesNotDependOnTheNumberOfStreams(t *testing.T) {
	a := newApplier()
	for i := range 30 {
		a.do("XGROUP", "CREATE", "jobs", fmt.Sprint("g", i), "0", "MKSTREAM")
	}
	for limit, want := range map[int]int{2: 20, 1000: 30} {
		if got := len(a.streams(limit).Shown[0].Shown); got != want {
			t.Errorf("limit %d: %d groups of a stream, want %d", limit, got, want)
		}
		topics := a.streams(1000)
		topics.Shown[0].Topic = new(stats.Topic)
		merged := streamstats.MergeStreams([]stats.Streams{topics}, stats.StreamOptions{Most: limit, FixedLimits: true})
		if got := len(merged.Shown[0].Shown); got != want {
			t.Errorf("limit %d: %d groups of a topic, want %d", limit, got, want)
		}
	}
}

func TestStreamsAreFoundAndOrdered(t *testing.T) {
	a := newApplier()
	for i, name := range []string{"b", "a", "c"} {
		for range i + 1 {
			a.do("XADD", name, "*", "f", "v")
		}
		a.do("XGROUP", "CREATE", name, "of-"+name, "0")
	}
	a.do("XREADGROUP", "GROUP", "of-a", "ann", "STREAMS", "a", ">")
	a.now += 1000
	for _, row := range []struct {
		o    stats.StreamOptions
		want string
	}{
		{stats.StreamOptions{By: stats.ByName}, "[a b c] of 3"},
		{stats.StreamOptions{By: stats.ByEntries}, "[c a b] of 3"},
		{stats.StreamOptions{By: stats.ByLag}, "[c b a] of 3"},
		{stats.StreamOptions{By: stats.ByPending}, "[a b c] of 3"},
		{stats.StreamOptions{By: stats.ByName, Skip: 1, Most: 1}, "[b] of 3"},
		{stats.StreamOptions{By: stats.ByName, Skip: 4}, "[] of 3"},
		{stats.StreamOptions{Match: "[ab]"}, "[a b] of 2"},
		{stats.StreamOptions{Match: "of-c"}, "[c] of 1"},
	} {
		row.o.Now, row.o.Most, row.o.MayLag = a.now, max(row.o.Most, 3*(1-row.o.Most)), func(string) time.Duration { return time.Minute }
		f := streamstats.List(streamstats.Views{a.machine.View()}, row.o)
		if got := fmt.Sprint(names(f), " of ", len(f.Shown)+f.NotShown); got != row.want {
			t.Errorf("%+v: %s, want %s", row.o, got, row.want)
		}
	}
}

func TestStatsOfAStream(t *testing.T) {
	a := newApplier()
	first := uint64(a.now)
	a.do("XADD", "jobs", "*", "f", "1")
	a.do("XGROUP", "CREATE", "jobs", "crew", "0")
	a.now += 1000
	a.do("XREADGROUP", "GROUP", "crew", "ann", "STREAMS", "jobs", ">")
	a.now += 1000
	a.do("XADD", "jobs", "*", "f", "2")
	a.do("XADD", "jobs", "*", "f", "3")
	a.do("XGROUP", "CREATECONSUMER", "jobs", "crew", "bob")
	a.now += 88_000
	want := stats.Stream{
		Name: "jobs", Length: 3, AddedEver: 3, Bytes: 25, First: first, Last: first + 2000, Level: feature.Newest, Groups: 1, Late: true,
		Shown: []stats.Group{{
			Name: "crew", Pending: 1, LastDelivered: first, EntriesRead: 1, Lag: 2, Behind: 88 * time.Second, Stuck: 89 * time.Second, Late: true,
			Unfinished: 90 * time.Second, Done: stats.Done{Deliveries: 1}, Queue: stats.Queue{InFlight: 1, Runnable: 3},
			Consumers: 2, Shown: []stats.Consumer{{Name: "ann", Pending: 1, Idle: 89 * time.Second, Inactive: 89 * time.Second}, {Name: "bob", Idle: 88 * time.Second, Inactive: -1}},
		}},
	}
	if got := a.streams(1).Shown[0]; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	a.do("XACK", "jobs", "crew", fmt.Sprintf("%d-0", first))
	a.do("XGROUP", "SETID", "jobs", "crew", "$")
	if g := a.streams(1).Shown[0].Shown[0]; g.Behind != 0 || g.Stuck != 0 || g.Late {
		t.Errorf("a group that has done everything: %+v", g)
	}
	a.do("XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "2", "{jobs}.dead")
	a.do("XADD", "jobs", "*", "f", "4")
	for range 3 {
		a.do("XREADGROUP", "GROUP", "crew", "ann", "STREAMS", "jobs", ">")
		a.now += 2000
	}
	if g, want := a.streams(1).Shown[0].Shown[0], (stats.Done{Deliveries: 3, Redeliveries: 1, Acknowledged: 1, Dead: 1}); g.Done != want || g.Unfinished != 0 {
		t.Errorf("a group that has given up an entry: %+v, want %+v", g, want)
	}
}

// Statistics are tracked for the largest streams, and the selection is stable from minute to minute.
func TestTrackedStatsAreOfLargeStreams(t *testing.T) {
	a := newApplier()
	begin := a.now
	kept := func() []stats.Stream {
		kept, latest := streamstats.Tracked(streamstats.Views{a.machine.View()}, nil, a.statsOptions())
		if want := time.Duration(a.now-begin) * time.Millisecond; latest != want {
			t.Errorf("the latest group is %s behind, want %s", latest, want)
		}
		return kept
	}
	for i := range 600 {
		a.do("XADD", fmt.Sprintf("small:%d", i), "*", "f", "v")
	}
	for range 4 {
		a.do("XADD", "zlarge", "*", "f", "v")
	}
	for i := range 300 {
		a.do("XGROUP", "CREATE", "zlarge", fmt.Sprint("g", i), "0")
	}
	first := kept()
	if len(first) != 500 || first[0].Name != "zlarge" || first[0].AddedEver != 4 || len(first[0].Shown) != 200 || first[0].Shown[0].Lag != 4 {
		t.Errorf("%d streams, the first is %+v", len(first), first[0])
	}
	a.now += 5
	a.do("XADD", "zlarge", "*", "f", "v")
	for i, s := range kept() {
		if s.Name != first[i].Name {
			t.Fatalf("%s is kept instead of %s", s.Name, first[i].Name)
		}
	}
	a.now += 25 * time.Hour.Milliseconds()
	a.do("XADD", "new", "*", "f", "v")
	if s := kept()[0]; s.Name != "new" {
		t.Errorf("%s comes before one that is in use", s.Name)
	}
}

// In a work queue, a consumer may hold an entry for ACKWAIT, however low the group's lag threshold is.
func TestLongWorkIsNotLate(t *testing.T) {
	a := newApplier()
	a.do("XADD", "jobs", "*", "f", "1")
	a.do("XGROUP", "CREATE", "jobs", "crew", "0")
	a.do("XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "600000")
	a.do("XREADGROUP", "GROUP", "crew", "ann", "STREAMS", "jobs", ">")
	for _, late := range []bool{false, true} {
		a.now += 400_000
		if g := a.streams(1).Shown[0].Shown[0]; g.Late != late {
			t.Errorf("after %s: late is %v", g.Stuck, g.Late)
		}
	}
}

// Entries that a client numbers itself do not count as old because of their low IDs.
func TestEntriesWithoutATimeAreNotLate(t *testing.T) {
	a := newApplier()
	a.do("XADD", "s", "7-1", "f", "v")
	a.do("XGROUP", "CREATE", "s", "g", "0")
	if g := a.streams(1).Shown[0].Shown[0]; g.Behind != 0 || g.Late || g.Lag != 1 {
		t.Errorf("%+v", g)
	}
}

// One stream with a huge number of groups and consumers does not make the reply unbounded.
func TestGroupsAndConsumersAreBounded(t *testing.T) {
	a := newApplier()
	a.do("XADD", "s", "*", "f", "v")
	for i := range 30 {
		group := fmt.Sprint("g", i)
		a.do("XGROUP", "CREATE", "s", group, "0")
		for c := range 3 {
			a.do("XGROUP", "CREATECONSUMER", "s", group, fmt.Sprint("c", c))
		}
	}
	f := a.streams(1)
	consumers := 0
	for _, g := range f.Shown[0].Shown {
		consumers += len(g.Shown)
	}
	if n := len(f.Shown[0].Shown); n != 10 || consumers != 10 {
		t.Errorf("%d groups with %d consumers are shown", n, consumers)
	}
}

// A late group is shown even if its name sorts last, so that the groups do not all appear healthy.
func TestLateGroupIsShownBeforeOthers(t *testing.T) {
	a := newApplier()
	a.do("XADD", "s", "*", "f", "v")
	for i := range 30 {
		a.do("XGROUP", "CREATE", "s", fmt.Sprint("g", i), "$")
	}
	a.do("XGROUP", "CREATE", "s", "z", "0")
	a.now += 2 * time.Minute.Milliseconds()
	shown := a.streams(1).Shown[0].Shown
	if len(shown) != 10 || shown[0].Name != "z" || !shown[0].Late || shown[1].Late {
		t.Errorf("%d groups are shown, the first: %+v", len(shown), shown[0])
	}
}

// Statistics are read on views while commands keep running.
func TestStatsWhileStreamsChange(t *testing.T) {
	a := newApplier()
	for i := range 20 {
		a.do("XGROUP", "CREATE", fmt.Sprint("s", i), "g", "0", "MKSTREAM")
	}
	for round := range 50 {
		view, now, done := a.machine.View(), a.now, make(chan stats.Streams)
		go func() {
			done <- streamstats.List(streamstats.Views{view}, stats.StreamOptions{Now: now, Most: 10, MayLag: func(string) time.Duration { return 0 }})
		}()
		for i := range 20 {
			key := fmt.Sprint("s", i)
			a.do("XADD", key, "*", "f", "v")
			a.do("XREADGROUP", "GROUP", "g", fmt.Sprint("c", i%3), "STREAMS", key, ">")
			a.do("XAUTOCLAIM", key, "g", "other", "0", "0", "COUNT", "1")
		}
		a.now += 10
		f := <-done
		for _, s := range f.Shown {
			if s.Length != uint64(round) || s.Shown[0].Pending != round {
				t.Fatalf("round %d: %+v", round, s)
			}
		}
	}
}

// A scrape over 100,000 streams, each with a group.
func BenchmarkStreamStats(b *testing.B) {
	for _, late := range []bool{false, true} {
		b.Run(fmt.Sprintf("late=%t", late), func(b *testing.B) {
			a := newApplier()
			for i := range 100_000 {
				key := fmt.Sprint("stream:", i)
				a.do("XADD", key, "*", "f", "v")
				a.do("XGROUP", "CREATE", key, "g", "0")
				a.do("XADD", key, "*", "f", "v")
				a.do("XREADGROUP", "GROUP", "g", "ann", "COUNT", "1", "STREAMS", key, ">")
			}
			if late {
				a.now += time.Hour.Milliseconds()
			}
			for b.Loop() {
				if f := a.streams(1000); f.NotShown != 99_000 {
					b.Fatal(f.NotShown)
				}
			}
		})
	}
}

// Dead letters are found no matter how many other streams are busier.
func TestDeadLettersAreFound(t *testing.T) {
	a := newApplier()
	deadLetters := func() []stats.DeadLetterStream {
		return streamstats.Views{a.machine.View().At(a.now)}.DeadLetters(a.statsOptions())
	}
	a.do("XADD", "jobs", "*", "f", "1")
	a.do("XGROUP", "CREATE", "jobs", "crew", "0")
	a.do("XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "1", "{jobs}.dead")
	if got := deadLetters(); len(got) != 0 {
		t.Errorf("before an entry was given up: %+v", got)
	}
	for range 2 {
		a.do("XREADGROUP", "GROUP", "crew", "ann", "STREAMS", "jobs", ">")
		a.now += 2000
	}
	if got := deadLetters(); len(got) != 1 || got[0].Stream != "{jobs}.dead" || got[0].Length != 1 || got[0].Last == 0 {
		t.Errorf("after an entry was given up: %+v", got)
	}
}

func TestQueueStatistics(t *testing.T) {
	for _, level := range []uint32{4, 5} {
		m := queueWith(t, level, "ORDERBY k", "aaab")
		m.expect(t, "ALL c => (1-0 4-0)\nXQ.NACK jobs g c FAIL IDS 1 4 DELAY 5000")
		if g := m.streams(1).Shown[0].Shown[0]; g.Backlog() != 3 || !g.Queue.Blocked || int(g.Queue.LagBlocked)+g.Queue.Waiting != 2 {
			t.Errorf("level %d: backlog %d in %+v", level, g.Backlog(), g)
		}
		m.expect(t, "XQ.PAUSE jobs g")
		if g := m.streams(1).Shown[0].Shown[0]; g.Backlog() != 1 {
			t.Errorf("level %d: backlog %d during a pause", level, g.Backlog())
		}
	}
}

func TestParkedJobIsNeitherLateNorRepeated(t *testing.T) {
	m := queueWith(t, 5, "", "")
	m.expect(t, fmt.Sprintf("XADD jobs %d k a\nALL c\nXQ.NACK jobs g c FATAL IDS 1 %[1]d", m.now))
	m.now += time.Hour.Milliseconds()
	g := m.streams(1).Shown[0].Shown[0]
	if g.Queue.Parked != 1 || g.Backlog() != 0 || g.Late || g.Repeated.Times != 0 || g.Behind+g.Stuck+g.Unfinished != 0 {
		t.Errorf("got %+v", g)
	}
}

func TestEntriesAreCountedBetweenIDs(t *testing.T) {
	a := newApplier()
	ids := []int{1, 3, 5, 7}
	for _, id := range ids {
		a.do("XADD", "s", fmt.Sprint(id, "-0"), "f", "v")
	}
	views := streamstats.Views{a.machine.View()}
	for from := range 10 {
		for to := range 10 {
			want := uint64(0)
			for _, id := range ids {
				if from <= id && id <= to {
					want++
				}
			}
			got, err := views.CountEntries(0, []byte("s"), streams.ID{Ms: uint64(from)}, streams.ID{Ms: uint64(to)})
			if err != nil || got != want {
				t.Errorf("from %d to %d: %d (%v), want %d", from, to, got, err, want)
			}
		}
	}
}

func TestJobThatRunsForAnHourIsReported(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "a")
	m.expect(t, "XQ.ALTER jobs GROUP g ACKWAIT 900000\nALL c => (1-0)")
	for i := range 6 {
		if run := m.streams(1).Shown[0].Shown[0].Queue.LongRun; run != (stats.LongRun{}) {
			t.Fatalf("after %d heartbeats: %+v", i, run)
		}
		m.now += 600_000
		m.expect(t, "XQ.TOUCH jobs g c IDS 1 1")
	}
	if run := m.streams(1).Shown[0].Shown[0].Queue.LongRun; run != (stats.LongRun{ID: "1-0", Consumer: "c", Seconds: 3600}) {
		t.Errorf("after an hour: %+v", run)
	}
	m.expect(t, "XQ.TOUCH jobs g c IDS 1 1 ERROR again")
	if run := m.streams(1).Shown[0].Shown[0].Queue.LongRun; run != (stats.LongRun{}) {
		t.Errorf("in the next attempt: %+v", run)
	}
}

func TestJobThatWorkersKeepReturningIsReported(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "a")
	circling := func() (id string) {
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, MayLag: func(string) time.Duration { return time.Hour }}) {
			id += w.Circling
		}
		return id
	}
	for i, want := range []string{"", "", "", "1-0"} {
		m.expect(t, "ALL c => (1-0)\nXQ.NACK jobs g c SILENT IDS 1 1 DELAY 1000 ERROR unknown")
		if got := circling(); got != want {
			t.Errorf("after %d returns: got %q, want %q", i+1, got, want)
		}
		m.now += 100_000
	}
	m.expect(t, "ALL c => (1-0)\nXQ.NACK jobs g c FAIL IDS 1 1")
	if got := circling(); got != "" {
		t.Errorf("after a real attempt: got %q", got)
	}
}

func TestTypeWithoutADeliveryIsReportedAfterFiveMinutes(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "")
	m.expect(t, "XADD jobs 1 type mail\nXREADGROUP GROUP g c TYPES 1 report STREAMS jobs >\n~")
	check := func(when string, cause, want display.Text) {
		var got display.Text
		for _, w := range (streamstats.Views{m.machine.View()}).GroupWarnings(stats.StreamOptions{Now: m.now, MayLag: aMinute}) {
			got += w.UnservedType
		}
		if shown := m.firstQueue().UnservedType; got != want || shown != cause {
			t.Errorf("%s: got the warning %q and the cause %q, want %q and %q", when, got, shown, want, cause)
		}
	}

	check("at first", "", "")
	m.now += 4 * 60_000
	check("after four minutes", "mail", "")
	m.now += 60_000
	check("after five minutes", "mail", "mail")
	m.expect(t, "XREADGROUP GROUP g c TYPES 1 mail STREAMS jobs > => (1-0)")
	check("after the delivery", "", "")
}

func TestOptionalKeyOfTypedJobsIsNotMissing(t *testing.T) {
	for settings, want := range map[string]int{"ORDERBY key": 0, "PRIORITYBY priority": 0, "ORDERBY kye": 1} {
		m := queueWith(t, feature.Newest, settings, "a")
		s, _ := streamstats.Views{m.machine.View()}.Stream(0, []byte("jobs"), stats.StreamOptions{Now: m.now, MayLag: func(string) time.Duration { return time.Hour }})
		if got := s.Shown[0].Rules.MissingFields; len(got) != want {
			t.Errorf("%s: the missing fields are %v", settings, got)
		}
	}
}
