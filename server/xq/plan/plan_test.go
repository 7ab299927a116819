package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

// node is a server with a planner, which records the commands that it must not repeat.
type node struct {
	*testing.T
	plan.Planner
	c    *servertest.Client
	sent *[][]string
}

func start(t *testing.T) node {
	t.Parallel()
	n := nodetest.Start(t, vfs.NewMem(), servertest.InPartitions(2))
	conn, sent := goredis.New(t, goredis.Options{Addr: n.Addr, Protocol: 2}), new([][]string)
	do := func(args ...any) *redis.Cmd { return conn.Do(t.Context(), args...) }
	once := func(args ...any) *redis.Cmd {
		*sent = append(*sent, strings.Fields(fmt.Sprintln(args...)))
		return do(args...)
	}
	return node{t, plan.Planner{Client: xq.Client{Do: do, Once: once}}, nodetest.Dial(t, n), sent}
}

func (n node) must(format string, args ...any) any {
	n.Helper()
	return n.c.Must(n.T, fmt.Sprintf(format, args...))
}

// planned takes the results of a method of the planner.
func (n node) planned(p plan.Plan, err error) plan.Plan {
	n.Helper()
	must.OK(n.T, err)
	return p
}

// run runs a plan, and checks that it sends no other commands than it has listed.
func (n node) run(p plan.Plan) int {
	n.Helper()
	*n.sent = nil
	done := must.Get(p.Run())(n.T)
	for _, command := range *n.sent {
		if !slices.ContainsFunc(p.Commands, func(listed []string) bool { return sameWords(listed, command) }) {
			n.Errorf("sent %q, but planned %q", command, p.Commands)
		}
	}
	return done.Entries
}

func sameWords(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// within returns a planner for after the confirmation of p.
func (n node) within(p plan.Plan) plan.Planner {
	return plan.Planner{Client: n.Client, Within: new(p.Bound())}
}

func (n node) agrees(what string, planned plan.Count, actual int) {
	n.Helper()
	if actual > planned.N || (actual < planned.N && !planned.AtMost) {
		n.Errorf("planned to %s %v, but it was %d", what, planned, actual)
	}
}

func (n node) says(p plan.Plan, phrase string, does bool) {
	n.Helper()
	if strings.Contains(p.String(), phrase) != does {
		n.Errorf("%q: plan %q contains %q: want %t", p.Commands, p, phrase, does)
	}
}

func (n node) length() int { return int(n.must("XLEN q").(int64)) }

// add adds jobs whose later ones have the higher priorities, and of which two in three are mails.
func (n node) add(count int) (ids []string) {
	for i := range count {
		ids = append(ids, n.must("XADD q * k %d p %d type %s", i*i%7, i, []string{"mail", "mail", "sms"}[i%3]).(string))
	}
	return ids
}

// read delivers some jobs.
func (n node) read(count int) (ids []string) {
	for len(ids) < count {
		reply, _ := n.must("XREADGROUP GROUP g ann COUNT 1 STREAMS q >").([]any)
		if len(reply) == 0 {
			break
		}
		id, _ := redisconn.Entry(reply[0].([]any)[1].([]any)[0])
		ids = append(ids, id)
	}
	return ids
}

// finish delivers and acknowledges up to count jobs.
func (n node) finish(count int) (ids []string) {
	for len(ids) < count {
		one := n.read(1)
		if one == nil {
			break
		}
		n.must("XACK q g %s", one[0])
		ids = append(ids, one[0])
	}
	return ids
}

// queue is the stream q with the group g, which has worked on a part of its jobs.
type queue struct {
	node
	ids       []string // of all entries, sorted
	delivered []string
	wanted    []string // the entries that pass the group's filter
}

var kinds = map[string]string{
	"plain":        "",
	"plain filter": "FILTER type mail",
	"queue":        "ACKWAIT 900000",
	"parked":       "ACKWAIT 900000",
	"priorities":   "ACKWAIT 900000 PRIORITYBY p",
	"fairness":     "ACKWAIT 900000 FAIRBY k",
	"order":        "ACKWAIT 900000 ORDERBY k",
	"filter":       "ACKWAIT 900000 FILTER type mail",
	"exclusive":    "ACKWAIT 900000 EXCLUSIVE",
}

// onEachQueue runs a test for each kind of group, on a stream and on a topic. fresh replaces the queue.
func onEachQueue(t *testing.T, test func(n node, fresh func() queue)) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	for _, layout := range []string{"stream", "topic"} {
		t.Run(layout, func(t *testing.T) {
			n := start(t)
			for kind := range kinds {
				t.Run(kind, func(t *testing.T) {
					n.T = t
					test(n, func() queue { return n.fresh(layout, kind) })
				})
			}
		})
	}
}

func (n node) fresh(layout, kind string) queue {
	n.must("DEL q")
	if layout == "topic" {
		n.must("XQ.TOPIC q SHARDS 4 KEY k")
	}
	n.must("XGROUP CREATE q g 0 MKSTREAM")
	n.must("XQ.SET q GROUP g %s", kinds[kind])
	q := queue{node: n, ids: n.add(18)}
	for i, id := range q.ids {
		if !strings.Contains(kind, "filter") || i%3 < 2 {
			q.wanted = append(q.wanted, id)
		}
	}
	slices.SortFunc(q.ids, func(a, b string) int { return idOf(a).Compare(idOf(b)) })
	if kind == "parked" {
		q.delivered = n.read(2)
		n.must("XQ.NACK q g ann FATAL IDS 2 %s", strings.Join(q.delivered, " "))
	}
	q.delivered = append(q.delivered, n.finish(7)...)
	return q
}

func idOf(text string) streams.ID {
	id, _ := streams.ParseID([]byte(text), 0)
	return id
}

// drain finishes all jobs, and counts those that the group never receives, and those that it receives again.
func (q queue) drain() (skipped, replayed int) {
	later := q.finish(1000)
	for _, id := range q.wanted {
		before, after := slices.Contains(q.delivered, id), slices.Contains(later, id)
		if before && after {
			replayed++
		} else if !before && !after {
			skipped++
		}
	}
	return skipped, replayed
}

func TestSeekCountsWhatIsSkippedAndReplayed(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		for _, index := range []int{0, 4, 12, 18} {
			q, position := fresh(), streams.MaxID
			if index < len(q.ids) {
				position = idOf(q.ids[index])
			}
			p := n.planned(n.Seek("q", "g", position))
			n.run(p)
			skipped, replayed := q.drain()
			n.agrees(fmt.Sprint("seek to entry ", index, ", and skip"), p.Entries, skipped)
			n.agrees(fmt.Sprint("seek to entry ", index, ", and replay"), p.Replayed, replayed)
		}
	})
}

func TestConfirmedPlanSparesLaterEntries(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		fresh()
		seek, trim := n.planned(n.Seek("q", "g", streams.MaxID)), n.planned(n.TrimBefore("q", streams.MaxID))
		later := n.add(2)
		n.run(n.planned(n.within(seek).Seek("q", "g", streams.MaxID)))
		if got := n.finish(10); !sameWords(got, later) {
			n.Errorf("received %v after the skip, want %v", got, later)
		}
		n.agrees("trim", trim.Entries, n.run(n.planned(n.within(trim).TrimBefore("q", streams.MaxID))))

		fresh()
		trim = n.planned(n.TrimTo("q", 2))
		n.add(5)
		if got := n.run(n.planned(n.within(trim).TrimTo("q", 2))); got > trim.Entries.N {
			n.Errorf("trimmed %d, but confirmed %v", got, trim.Entries)
		}
	})
}

func TestSkipThatWouldNowReplayNeedsANewConfirmation(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		fresh()
		seek := n.planned(n.Seek("q", "g", streams.MaxID))
		n.add(2)
		n.finish(1000)
		if p := n.planned(n.within(seek).Seek("q", "g", streams.MaxID)); !p.Grown {
			n.Errorf("%q needs no confirmation", p)
		}
	})
}

func TestGroupIsNeverPlacedAfterTheLastEntry(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		tomorrow := streams.ID{Ms: uint64(time.Now().Add(24 * time.Hour).UnixMilli())}
		fresh()
		n.run(n.planned(n.Seek("q", "g", tomorrow)))
		n.run(n.planned(n.CreateGroup("q", "new", tomorrow, nil)))
		n.add(1)
		if n.read(1) == nil || n.must("XREADGROUP GROUP new bob STREAMS q >") == nil {
			n.Error("a later entry was skipped")
		}
	})
}

func TestTrimsAndDeletionsCountExactly(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		q := fresh()
		p := n.planned(n.DeleteGroup("q", "g"))
		pending := len(must.Get(n.Pending("q", "g"))(n.T))
		n.agrees("delete with the group", p.Entries, pending+len(n.finish(1000)))
		n.run(p)
		for _, planned := range []func() (plan.Plan, error){
			func() (plan.Plan, error) { return n.TrimBefore("q", idOf(q.ids[5])) },
			func() (plan.Plan, error) { return n.DeleteEntry("q", q.ids[9]) },
			func() (plan.Plan, error) { return n.TrimTo("q", 2) },
			func() (plan.Plan, error) { return n.DeleteStream("q") },
		} {
			p, before := n.planned(planned()), n.length()
			n.run(p)
			n.agrees(fmt.Sprint(p.Commands), p.Entries, before-n.length())
		}
	})
}

func TestTrimWarnsOfUnfinishedEntries(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		for _, index := range []int{1, 9, 17} {
			q := fresh()
			q.delivered = q.delivered[len(q.delivered)-7:] // without the parked ones
			lost := len(slices.DeleteFunc(slices.Clone(q.ids[:index]), func(id string) bool {
				return slices.Contains(q.delivered, id) || !slices.Contains(q.wanted, id)
			}))
			planned := plan.Count{AtMost: true}
			if warnings := n.planned(n.TrimBefore("q", idOf(q.ids[index]))).Warnings; warnings != nil {
				must.Get(fmt.Sscanf(warnings[0], "loses up to %d", &planned.N))(n.T)
			}
			n.agrees("lose", planned, lost)
		}
		n.says(n.planned(n.TrimTo("q", 0)), "loses up to", true)
		if strings.HasSuffix(n.Name(), "stream/queue") {
			n.says(n.planned(n.TrimTo("q", 11)), "loses", false)
			n.says(n.planned(n.TrimTo("q", 10)), "loses up to 1 unfinished job", true)
		}
	})
}

func TestFilterCountsWhatItSkips(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		for _, pattern := range []string{"mial", "sms", "*"} {
			q := fresh()
			p := n.planned(n.Settings([]string{"XQ.ALTER", "q", "GROUP", "g", "FILTER", "type", pattern}))
			n.run(p)
			skipped, _ := q.drain()
			n.agrees("skip with the filter "+pattern, p.Entries, skipped)
			if (p.Effect == "") != (pattern == "*") {
				n.Errorf("filter %s has the effect %q", pattern, p.Effect)
			}
		}
	})
}

func TestRetentionCountsWhatItDeletes(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		for _, settings := range []string{"MAXLEN 1", "MAXLEN 0 ACKED"} {
			fresh()
			p := n.planned(n.Settings(strings.Fields("XQ.ALTER q " + settings)))
			n.run(p)
			if !p.Entries.AtMost {
				waittest.Until(n.T, "retention has run", func() bool { return 18-n.length() >= p.Entries.N })
			}
			n.agrees("delete with "+settings, p.Entries, 18-n.length())
		}
	})
}

func TestCancellationAndAcknowledgmentCountTheirJobs(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		fresh()
		n.read(1)
		ack := n.planned(n.Acknowledge("q", "g", must.Get(n.Pending("q", "g"))(n.T)))
		n.agrees("acknowledge", ack.Entries, n.run(ack))
		isQueue := !strings.Contains(n.Name(), "plain")
		n.says(ack, "counts as the success", isQueue)
		if !isQueue {
			return
		}
		mails, before := must.Get(filter.New([]filter.Term{{Field: "type", Pattern: "mail"}}))(n.T), n.length()
		p := n.planned(n.CancelMatches(xq.Queue{Stream: "q", Group: "g"}, "", mails))
		n.add(2)
		n.agrees("cancel", p.Entries, n.run(p))
		n.agrees("delete", p.Entries, before+2-n.length())
	})
}

func TestExpiryBoundsWhatItDeadLetters(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		if strings.Contains(n.Name(), "plain") {
			return
		}
		fresh()
		n.must("DEL {q}.dead")
		p := n.planned(n.Settings(strings.Fields("XQ.ALTER q GROUP g DEADLETTER 5 {q}.dead EXPIRE 1")))
		n.run(p)
		waittest.Until(n.T, "the jobs have expired", func() bool {
			n.finish(1000) // a read expires jobs at once
			return must.Get(n.Client.Group("q", "g"))(n.T).Lag == 0
		})
		n.agrees("dead-letter", p.Entries, int(n.must("XLEN {q}.dead").(int64)))
		n.says(p, "dead-letters up to", true)
	})
}

func TestDeadLetterPlansMoveOnlyTheSelectedOnes(t *testing.T) {
	onEachQueue(t, func(n node, fresh func() queue) {
		if strings.Contains(n.Name(), "plain") {
			return
		}
		fresh()
		n.must("DEL {q}.dead")
		n.must("XQ.ALTER q GROUP g DEADLETTER 1 {q}.dead")
		for ids := n.read(1); ids != nil; ids = n.read(1) {
			n.must("XQ.NACK q g ann FATAL IDS 1 %s", ids[0])
		}
		waittest.Until(n.T, "maintenance has moved the parked jobs", func() bool { return len(must.Get(n.Pending("q", "g"))(n.T)) == 0 })
		var wanted []string
		seen, before := 0, int(n.must("XLEN {q}.dead").(int64))
		redrive := n.planned(n.Redrive(plan.Letters{DLQ: "{q}.dead", To: streams.MaxID, Wants: func(l plan.DeadLetter) bool {
			seen++
			if seen%3 != 0 {
				wanted = append(wanted, l.JobID)
			}
			return seen%3 != 0
		}}))
		n.agrees("redrive", redrive.Entries, n.run(redrive))
		if got := n.finish(1000); len(got) == 0 || !sameWords(got, wanted) {
			n.Errorf("received %v after the redrive, want %v", got, wanted)
		}
		deletion := n.planned(n.DeleteDeadLetters(plan.Letters{DLQ: "{q}.dead", To: streams.MaxID}))
		n.agrees("delete", deletion.Entries, before-len(wanted))
		n.agrees("delete", deletion.Entries, n.run(deletion))
	})
}

func TestSettingsWarnOfLaterLosses(t *testing.T) {
	n := start(t)
	const queue = "XQ.SET q GROUP g ACKWAIT 1000 DEADLETTER 1 {q}.dead "
	for _, row := range []struct{ before, command, effect, warning string }{
		{"XQ.SET q MAXLEN 0 ACKED", "XQ.ALTER q GROUP g FILTER type mial", "lets retention delete them unprocessed", ""},
		{"PING", "XQ.ALTER q GROUP g FILTER type mial", "", "skips all later entries that do not match the filter type=mial"},
		{"PING", "XQ.ALTER q GROUP g FILTER type mail*", "", "type=mail* (a * inside a word is no wildcard"},
		{"XQ.SET q GROUP g FILTER a 1 FILTER b 2", "XQ.ALTER q GROUP g FILTER a 1 FILTER b 3", "", "a=1 b=3"},
		{"XQ.SET q GROUP g FILTER a 1 FILTER b 2", "XQ.SET q GROUP g FILTER b 2 FILTER a 1", "", ""},
		{queue, "XQ.ALTER q GROUP g EXPIRE 5000", "", "dead-letters later jobs"},
		{queue + "EXPIRE 5000", "XQ.ALTER q GROUP g EXPIRE 6000", "", ""},
		{queue + "HISTORY 5000", "XQ.ALTER q GROUP g UNSET HISTORY", "", "results of all finished jobs"},
		{queue + "HISTORY 5000", "XQ.SET q GROUP g ACKWAIT 2000", "", ""},
		{queue + "HISTORY 5000", "XQ.SET q GROUP g", "", "results of all finished jobs"},
		{"XQ.SET q COMPACTBY k", "XQ.SET q MAXLEN 100", "", "lets MAXLEN delete latest entries too"},
		{"XQ.SET q COMPACTBY k", "XQ.ALTER q MAXLEN 100 UNSET COMPACTBY", "", ""},
	} {
		n.c.Expect(t, "DEL q\nXGROUP CREATE q g 0 MKSTREAM\n"+row.before)
		p := n.planned(n.Settings(strings.Fields(row.command)))
		for got, want := range map[*string]string{&p.Effect: row.effect, new(strings.Join(p.Warnings, "; ")): row.warning} {
			if !strings.Contains(*got, want) || (want == "" && *got != "") {
				t.Errorf("%s after %s: got %q, want %q", row.command, row.before, *got, want)
			}
		}
		n.run(p)
	}
}

func TestLooserRetentionDeletesNothing(t *testing.T) {
	n := start(t)
	n.add(3)
	n.must("XGROUP CREATE q g 0")
	n.read(3)
	n.must("XQ.SET q MAXLEN 0 ACKED")
	for change, deletes := range map[string]bool{"MAXLEN 1": false, "MAXAGE 86400000": false, "MAXLEN 1 UNSET ACKED": true} {
		n.says(n.planned(n.Settings(strings.Fields("XQ.ALTER q "+change))), "deletes", deletes)
	}
}

func TestFirstGroupCanReleaseEntriesToRetention(t *testing.T) {
	n := start(t)
	n.add(3)
	n.must("XQ.SET q MAXLEN 0 ACKED")
	n.says(n.planned(n.CreateGroup("q", "g", streams.ID{}, nil)), "delete", false)
	p := n.planned(n.CreateGroup("q", "g", streams.MaxID, nil))
	n.says(p, "lets retention delete up to 3 entries", true)
	n.run(p)
	waittest.Until(t, "the entries are deleted", func() bool { return n.length() == 0 })
}

func TestCancellationNamesItsDependents(t *testing.T) {
	n := start(t)
	n.c.Expect(t, `XGROUP CREATE q g 0 MKSTREAM
		XQ.SET q GROUP g ACKWAIT 900000 HISTORY 900000
		XQ.SCHEDULE q done AFTER g 0 * f v
		XQ.SCHEDULE q a AFTER g 0 * f v
		XQ.SCHEDULE q later IN 900000 * f v
		XQ.SCHEDULE q b AFTER g 2 a done * f v
		XQ.SCHEDULE q c AFTER g 2 b later * f v
		XQ.SCHEDULE q always AFTER g 2 a later ALWAYS * f v
		XQ.SCHEDULE q spared AFTER g 1 always * f v`)
	waittest.Until(t, "two jobs are added", func() bool { return n.length() == 2 })
	done, a := n.finish(1)[0], must.Get(n.Client.NamedJob("q", "g", "a"))(t).ID
	n.says(n.CancelJobs("q", []string{done, "c"}), "dependent", false)
	n.says(n.CancelJobs("q", []string{"a", "b"}), "also cancels 1 dependent job (c)", true)
	n.says(n.CancelSchedule("q", "later"), "also cancels 1 dependent job (c)", true)
	p := n.CancelJobs("q", []string{a})
	n.says(p, "also cancels 2 dependent jobs (b and c)", true)
	n.run(p)
	state := func(name string) string { return must.Get(n.Client.NamedJob("q", "g", name))(t).State }
	waittest.Until(t, "b and c are canceled", func() bool { return state("b") == "cancelled" && state("c") == "cancelled" })
	if got := state("spared"); got != "scheduled" {
		t.Errorf("a job after ALWAYS is %s, want scheduled", got)
	}
	n.c.Expect(t, "XQ.SCHEDULE q lost AFTER g 0 * f v\nXQ.SCHEDULE q d AFTER g 1 lost * f v")
	lost := func() string { return must.Get(n.Client.NamedJob("q", "g", "lost"))(t).ID }
	waittest.Until(t, "the job is added", func() bool { return lost() != "" })
	id := lost()
	n.must("XTRIM q MAXLEN 0")
	n.says(n.CancelJobs("q", []string{id}), "dependent job", true)
	n.must("ACL SETUSER default -xq.jobs")
	n.says(n.CancelSchedule("q", "later"), "also cancels any dependent jobs", true)
}

func TestPlansWarnOfTheJobsThatTheyBlock(t *testing.T) {
	for name, planned := range map[string]func(n node, id string) (plan.Plan, error){
		"trim":  func(n node, _ string) (plan.Plan, error) { return n.TrimTo("q", 0) },
		"entry": func(n node, id string) (plan.Plan, error) { return n.DeleteEntry("q", id) },
		"seek":  func(n node, _ string) (plan.Plan, error) { return n.Seek("q", "g", streams.MaxID) },
		"group": func(n node, _ string) (plan.Plan, error) { return n.DeleteGroup("q", "g") },
		"filters": func(n node, _ string) (plan.Plan, error) {
			return n.Settings(strings.Fields("XQ.ALTER q GROUP g FILTER type sms"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t)
			n.c.Expect(t, `XGROUP CREATE q g 0 MKSTREAM
				XQ.SET q GROUP g ACKWAIT 900000 HISTORY 900000
				XQ.SCHEDULE q later IN 900000 * type mail
				XQ.SCHEDULE q a AFTER g 0 * type mail`)
			waittest.Until(t, "a is added", func() bool { return n.length() == 1 })
			id := must.Get(n.Client.NamedJob("q", "g", "a"))(t).ID
			n.says(n.planned(planned(n, id)), "blocks", false)
			n.must("XQ.SCHEDULE q b AFTER g 1 a * type mail")
			n.says(n.planned(planned(n, id)), "blocks the jobs that wait", true)
			n.must("ACL SETUSER default -millrace")
			p := n.planned(planned(n, id))
			n.says(p, "blocks the jobs that wait", true)
			n.run(p)
			waittest.Until(t, "b is blocked", func() bool { return must.Get(n.Client.NamedJob("q", "g", "b"))(t).Blocked() })
		})
	}
}
