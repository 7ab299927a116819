package commands_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
)

const (
	minuteMs = 60_000
	fullHour = 1_800_000_000_000 // 2027-01-15 08:00 UTC
)

func applierOnTheHour() *applier {
	a := newApplier()
	a.now = fullHour
	return a
}

// prepared returns a request as logged by a node whose clock is ahead by skew.
func (a *applier) prepared(skew int64, args ...string) commands.Request {
	r := a.request(args...)
	var err error
	if r.Args, err = r.Command.Prepare(r.Args, a.now+skew); err != nil {
		panic(err)
	}
	return r
}

func (a *applier) jobs() *keyspace.StreamValue {
	k, _ := a.machine.State().DB(0).Get([]byte("jobs"), a.now)
	s, _ := k.Stream()
	return s
}

// The model has one due time for each name. Clocks are skewed, maintenance commands are applied late
// and twice, and the replica is restored from dumps.
func TestCronAddsOneEntryForEachOccurrence(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, replica := applierOnTheHour(), applierOnTheHour()
		both := func(r commands.Request) {
			replica.now = a.now
			a.apply(r)
			replica.apply(r)
		}
		both(a.request("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM"))
		due, steps, added := map[string]int64{}, map[string]int64{}, 0
		var stale [][]byte
		maintain := func() {
			if args := a.machine.Maintenance(a.now); args != nil {
				stale = args
			}
			runMaintenance(a, replica)
			for name, at := range due {
				if at <= a.now {
					added++
					due[name] = (a.now/steps[name] + 1) * steps[name]
				}
			}
		}
		names := rapid.SampledFrom([]string{"a", "b", "c"})
		t.Repeat(map[string]func(*rapid.T){
			"schedule": func(t *rapid.T) {
				name, minutes := names.Draw(t, "name"), rapid.SampledFrom([]int64{1, 2, 30}).Draw(t, "minutes")
				skew := rapid.SampledFrom([]int64{0, 1, -1, 59_999, -60_000, 61_000, 7_200_000, -7_200_000}).Draw(t, "skew")
				both(a.prepared(skew, "XQ.SCHEDULE", "jobs", name, "CRON", fmt.Sprintf("*/%d * * * *", minutes), "*", "name", name))
				if step := minutes * minuteMs; steps[name] != step {
					due[name], steps[name] = (a.now/step+1)*step, step
				}
			},
			"cancel": func(t *rapid.T) {
				name := names.Draw(t, "name")
				both(a.request("XQ.CANCEL", "jobs", name))
				delete(due, name)
				delete(steps, name)
			},
			"wait": func(t *rapid.T) {
				a.now += rapid.SampledFrom([]int64{1, 59_999, minuteMs, 10 * minuteMs}).Draw(t, "ms")
			},
			"maintain": func(t *rapid.T) {
				maintain()
				for name, at := range due {
					if e := a.jobs().Scheduled().Get(name); e.At != at {
						t.Fatalf("%s is due at %d, want %d", name, e.At, at)
					}
				}
			},
			"repeat the last maintenance": func(t *rapid.T) {
				maintain()
				for _, to := range []*applier{a, replica} {
					if stale != nil {
						to.index++
						to.machine.Begin(to.index, a.now)
						_ = to.machine.ApplyInternal(commands.Request{Args: stale}, 0)
					}
				}
			},
			"restore": func(*rapid.T) { both(a.request("RESTORE", "jobs", "0", dumpOfJobs(a), "REPLACE")) },
			"": func(t *rapid.T) {
				if got := int(a.jobs().Len()); got != added || a.machine.State().Hash() != replica.machine.State().Hash() {
					t.Fatalf("%d entries, want %d; or the replica differs", got, added)
				}
			},
		})
	})
}

func dumpOfJobs(a *applier) string {
	k, _ := a.machine.State().DB(0).Get([]byte("jobs"), a.now)
	return string(k.AppendDump(nil))
}

func TestCronAppliesTheLoggedTimesWithoutTheZone(t *testing.T) {
	leader, replica := applierOnTheHour(), applierOnTheHour()
	rename := func(args [][]byte) [][]byte {
		args = slices.Clone(args)
		for i := range args {
			args[i] = bytes.ReplaceAll(args[i], []byte("Europe/Berlin"), []byte("Nowhere/Known"))
		}
		return args
	}
	r := leader.prepared(0, "XQ.SCHEDULE", "jobs", "a", "CRON", "0 10 * * *", "TZ", "Europe/Berlin", "*", "f", "v")
	leader.apply(r)
	r.Args = rename(r.Args)
	replica.apply(r)
	replica.now += 60 * minuteMs
	replica.machine.Begin(2, replica.now)
	if err := replica.machine.ApplyInternal(commands.Request{Args: rename(leader.machine.Maintenance(replica.now))}, 0); err != nil {
		t.Fatal(err)
	}
	replica.index++
	if s := replica.jobs(); s.Len() != 1 || s.Scheduled().First().At != fullHour+25*60*minuteMs {
		t.Fatalf("%d entries, next %+v", s.Len(), s.Scheduled().First())
	}

	// As the leader, the replica adds the occurrence that is due, keeps the schedule, and does not spin.
	since := replica.now + 24*60*minuteMs
	for _, replica.now = range []int64{since, since + minuteMs} {
		runMaintenance(replica)
	}
	want := scheduled.Cron{Rule: "0 10 * * *", Zone: "Nowhere/Known", Since: since}
	if s := replica.jobs(); s.Len() != 2 || *s.Scheduled().First().Cron != want || replica.machine.NextMaintenance() != replica.now+minuteMs {
		t.Errorf("%d entries, next %+v", s.Len(), s.Scheduled().First())
	}
}

func TestManyCronSchedulesShareLogEntries(t *testing.T) {
	for streams, limit := range map[int]int{1: 3, 2048: 4} {
		a := applierOnTheHour()
		for i := range 2048 {
			key := fmt.Sprint("s", i%streams)
			if streams == 1 && i%2 == 0 { // alternates with entries of another kind
				a.do("XQ.SCHEDULE", key, fmt.Sprint(i), "IN", "60000", "*", "f", "v")
				continue
			}
			a.apply(a.prepared(0, "XQ.SCHEDULE", key, fmt.Sprint(i), "CRON", "* * * * *", "*", "f", "v"))
		}
		a.now += minuteMs
		if n := runMaintenance(a); n > limit || a.do("XLEN", "s0") != fmt.Sprintf(":%d\r\n", 2048/streams) {
			t.Errorf("%d streams: %d log entries, XLEN %s", streams, n, a.do("XLEN", "s0"))
		}
	}
}

func TestCronNeedsLevel5(t *testing.T) {
	a := applierOnTheHour()
	a.apply(a.prepared(0, "XQ.SCHEDULE", "jobs", "a", "CRON", "@daily", "*", "f", "v"))
	for _, args := range [][]string{
		{"XQ.SCHEDULE", "jobs", "a", "CRON", "@daily", "*", "f", "v"},
		{"XQ.SCHEDULE", "jobs", "a", "IN", "1", "EVERY", "1000", "KEEPDUE", "*", "f", "v"},
		{"XQ.SCHEDULED", "jobs", "-", "+", "WITHCRON"},
		{"RESTORE", "jobs", "0", dumpOfJobs(a)},
	} {
		old := applierAt(4)
		r := old.request(args...)
		if level, _ := r.Command.Needs(r.Args); level != 5 {
			t.Errorf("%q needs level %d", args, level)
		}
		want := "-ERR syntax error"
		if args[0] == "RESTORE" {
			want = "-ERR DUMP payload"
		}
		if got := old.do(append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, args...)...); !strings.HasPrefix(got, want) {
			t.Errorf("%q in a script: %q", args, got)
		}
		if got := old.do(args...); r.Command.Class == commands.Log && !strings.HasPrefix(got, want) {
			t.Errorf("%q in a transaction of version 0.4.0: %q", args, got)
		}
	}
}
