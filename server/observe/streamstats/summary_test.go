package streamstats_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

func (a *applier) statsOptions() stats.StreamOptions {
	return stats.StreamOptions{Now: a.now, Most: 5, MayLag: func(string) time.Duration { return time.Minute }}
}

// onQueue runs commands, separated by semicolons, in which Q stands for the i-th queue.
func (a *applier) onQueue(i int, lines string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(lines, " Q", fmt.Sprintf(" {q%d}", i)), ";") {
		a.do(strings.Fields(line)...)
	}
}

const (
	createQueue = "XGROUP CREATE Q g 0 MKSTREAM; XQ.SET Q GROUP g ACKWAIT 90000 DEADLETTER 1 Q.dead"
	readQueue   = "XREADGROUP GROUP g c COUNT 1 STREAMS Q >"
)

func TestMonitoringVisitsOnlyChangedAndShownQueues(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const queues = 5000
	a := newApplier()
	for i := range queues {
		a.onQueue(i, createQueue)
	}
	a.streams(1)
	a.onQueue(4321, "XADD Q * f v")
	a.streams(1)
	a.now += 61_000
	o, visited := a.statsOptions(), 0
	o.MayLag = func(string) time.Duration {
		visited++
		return time.Minute
	}
	views := streamstats.Views{a.machine.View()}
	f := streamstats.List(views, o)
	_, lag := streamstats.Tracked(views, nil, o)
	if s := f.Shown[0]; s.Name != "{q4321}" || !s.Late || lag != 61*time.Second || f.NotShown != queues-5 || visited > queues/10 {
		t.Errorf("%v and %d more, with a lag of %s, after visiting %d queues", names(f), f.NotShown, lag, visited)
	}
}

// A query with a pattern checks every stream.
func TestSummariesAgreeWithAScan(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine")
	const queues = 200
	changes := []string{
		createQueue, "XADD Q * f v", "XADD Q * f v; XADD Q * f v;" + readQueue, readQueue, "XGROUP SETID Q g $", "DEL Q",
		"XGROUP DELCONSUMER Q g c", "XQ.PAUSE Q g 100000", "PEXPIRE Q 50000", "XTRIM Q MAXLEN 0", "MOVE Q 1",
		"XADD Q 1 f v;" + readQueue + "; XQ.NACK Q g c SILENT IDS 1 1 DELAY 30000", "XADD Q 18446744073709551615 f v",
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2 {
		a, mayLag := newApplier(), time.Minute
		for i := range queues {
			a.onQueue(i, createQueue)
		}
		for step := range 60 {
			a.onQueue(random.IntN(queues/5), changes[random.IntN(len(changes))])
			a.now += random.Int64N(20_000)
			if step%20 == 19 {
				mayLag = time.Duration(random.IntN(300)) * time.Second
			}
			views, o := streamstats.Views{a.machine.View()}, a.statsOptions()
			o.MayLag, o.LagSetting = func(string) time.Duration { return mayLag }, mayLag.String()
			for _, by := range []stats.StreamOrder{"", "name", "entries", "added", "lag", "pending", "behind"} {
				o.By, o.Match, o.Skip = by, "", step%3
				got := streamstats.List(views, o)
				o.Match = "?*"
				if want := streamstats.List(views, o); !reflect.DeepEqual(got, want) {
					t.Fatalf("step %d, by %q: %v and %d more, want %v and %d", step, by, names(got), got.NotShown, names(want), want.NotShown)
				}
			}
		}
	}
}

// A dead-letter stream can change without its queue.
func TestDeadLettersOfManyQueuesStayCurrent(t *testing.T) {
	for _, name := range []string{" {q%d}", " {shared}%d"} {
		a := newApplier()
		for _, step := range []struct {
			lines        string
			queues, want int
		}{{createQueue, 500, 0}, {"XADD Q.dead * f v", 150, 100}, {"DEL Q.dead", 140, 10}, {"DEL Q", 145, 5}} {
			for i := range step.queues {
				a.onQueue(i, strings.ReplaceAll(step.lines, " Q", fmt.Sprintf(name, i)))
			}
			if got := (streamstats.Views{a.machine.View()}).DeadLetters(a.statsOptions()); len(got) != step.want {
				t.Errorf("%s, after %s: %d streams, want %d", name, step.lines, len(got), step.want)
			}
		}
	}
}

func TestDeadLettersOutliveTheirQueue(t *testing.T) {
	for _, change := range []string{"XQ.SET Q GROUP g ACKWAIT 1000", "XGROUP DESTROY Q g", "DEL Q"} {
		a := newApplier()
		a.onQueue(1, strings.ReplaceAll(createQueue, ".dead", ".failed")+"; XADD Q 1 f v;"+readQueue+"; XNACK Q g FATAL IDS 1 1")
		a.maintainFor(1000)
		a.onQueue(1, change)
		if got := (streamstats.Views{a.machine.View()}).DeadLetters(a.statsOptions()); len(got) != 1 {
			t.Errorf("after %s: %d streams with dead letters, want 1", change, len(got))
		}
	}
}
