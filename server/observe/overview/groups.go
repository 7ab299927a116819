package overview

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// streamGroup is a group with its stream.
type streamGroup struct {
	stream *Stream
	*Group
}

func (r *Report) groupsWhere(matches func(*Group) bool) (all []streamGroup) {
	for i := range r.Streams {
		s := &r.Streams[i]
		for j := range s.Groups {
			if matches(&s.Groups[j]) {
				all = append(all, streamGroup{s, &s.Groups[j]})
			}
		}
	}
	return all
}

// subjectOf returns f as a finding about the group.
func (g streamGroup) subjectOf(f Finding) Finding {
	f.About, f.Database, f.Stream, f.Group = groupName(g.stream.Name, g.Name), g.stream.Database, g.stream.Name, g.Name
	f.IsJob = f.Entry != "" && g.IsQueue()
	return f
}

func (r *Report) checkLateGroups() {
	late := r.groupsWhere(func(g *Group) bool { return g.Late })
	slices.SortStableFunc(late, func(a, b streamGroup) int { return cmp.Compare(max(b.Behind, b.Stuck), max(a.Behind, a.Stuck)) })
	for _, g := range late {
		r.add(g.subjectOf(r.lateGroup(g.stream, g.Group)))
	}
}

func (r *Report) checkTimeouts() {
	for _, g := range r.groupsWhere(func(g *Group) bool { return g.TimesOut && !g.Rules.Paused }) {
		r.add(g.subjectOf(Finding{Says: g.Timeouts(), More: TimeoutAdvice}))
	}
}

func (r *Report) checkLongRuns() {
	for _, g := range r.groupsWhere(func(g *Group) bool { return g.LongRun.ID != "" }) {
		r.add(g.subjectOf(Finding{Entry: g.LongRun.ID, Says: "has been running " + g.describeLongRun(), More: longRunAdvice}))
	}
}

const longRunAdvice = "If it hangs, cancel it or restart its worker, and give its handler a timeout."

func (g *Group) describeLongRun() string {
	return "job " + g.LongRun.ID + " at " + g.LongRun.Consumer.Short() + " for " + display.Age(seconds(g.LongRun.Seconds))
}

func (r *Report) checkFailingEntries() {
	failing := r.groupsWhere(func(g *Group) bool { return g.Repeated != "" && !g.Rules.Paused })
	slices.SortStableFunc(failing, func(a, b streamGroup) int { return cmp.Compare(b.Times, a.Times) })
	for _, g := range failing {
		remedy := "acknowledge it to stop its redelivery."
		if g.IsQueue() {
			remedy = "fix the handler, or cancel the job. An acknowledgment would count as its success."
		}
		r.add(g.subjectOf(Finding{
			Entry: g.Repeated,
			Says:  fmt.Sprintf("has delivered entry %s %d times without an acknowledgment", g.Repeated, g.Times),
			More:  "Consumers may be failing on this entry. Inspect it, then " + remedy,
		}))
	}
}

// DescribeBlocked describes a group that has blocked jobs.
func DescribeBlocked(jobs int) string {
	return "has " + display.Count(jobs, "job that is", "jobs that are") + " blocked by a failed dependency"
}

// HeldAdvice is for a group whose unfinished jobs hold its stream beyond a retention limit.
const HeldAdvice = "The stream grows until they finish. Start or add workers, and retry parked jobs. REFUSE limits the backlog. " +
	"EXPIRE with DEADLETTER moves old jobs to a dead-letter queue. If the group is abandoned, delete it."

// TimeoutAdvice follows Group.Timeouts.
const TimeoutAdvice = "They are redelivered, so a job can run on several workers at once. " +
	"Raise ACKWAIT or extend long jobs with XQ.TOUCH, and check whether workers crash."

// Timeouts describes a group for which TimesOut is set.
func (g *Group) Timeouts() string {
	return "has jobs that keep outlasting its ACKWAIT of " + seconds(g.AckWait).Round(time.Millisecond).String()
}

// Group returns a group of the report, or nil.
func (r *Report) Group(database int, stream, group display.Text) *Group {
	for i := range r.Streams {
		if s := &r.Streams[i]; s.Database == database && s.Name == stream {
			for j := range s.Groups {
				if s.Groups[j].Name == group {
					return &s.Groups[j]
				}
			}
		}
	}
	return nil
}

func (r *Report) lateGroup(s *Stream, g *Group) Finding {
	i := Finding{Says: g.Why()}
	_, i.Silent, i.Held = g.Silence(r.At)
	if g.Lag > 0 {
		i.Says += " (lag: " + s.Total(display.Count(int(g.Lag), "entry", "entries")) + ")"
	}
	i.More = g.Cause(r.At)
	if g.Stuck > 0 && g.isBehind() {
		i.More = display.Count(g.Pending, "entry is", "entries are") + " pending, the oldest for " + display.Age(seconds(g.Stuck)) + ". " + i.More
	}
	return i
}

const unservedAdvice = "Start or add workers for that type. If it is obsolete, cancel its jobs with millrace job cancel --filter type=NAME."

// isBehind reports whether a late group is late because of undelivered entries rather than pending ones.
func (g *Group) isBehind() bool { return g.Behind >= g.Stuck || g.Behind > 60 }

// Why briefly describes how late the group is, such as "is 8 minutes behind".
func (g *Group) Why() string {
	if g.isBehind() {
		return "is " + display.Age(seconds(g.Behind)) + " behind"
	}
	return "has had unacknowledged entries for " + display.Age(seconds(g.Stuck))
}

// Cause explains why a group is late, as far as the state of its consumers shows.
func (g *Group) Cause(now time.Time) string {
	if g.Blocker.ID == "" {
		return g.cause(now)
	}
	return g.cause(now) + " The oldest job that blocks an ORDERBY value is " + g.Blocker.ID + ", " + g.Blocker.State() + "."
}

func (g *Group) cause(now time.Time) string {
	inactive, latest := 0, 0.0
	for _, c := range g.Consumers {
		if !c.Away {
			continue
		}
		inactive++
		if inactive == 1 || c.Idle < latest {
			latest = c.Idle
		}
	}
	silence, silent, _ := g.Silence(now)
	switch {
	case g.InAll == 0:
		return "It has no consumers."
	case silence != "" && inactive == g.InAll && len(silent) < inactive:
		return silence + " No other consumer is reading."
	case silence != "":
		return silence
	case inactive == g.InAll:
		return "No consumer has read since " + display.Clock(now.Add(-seconds(latest)), now) + "."
	case g.UnservedType != "":
		return "No consumer takes its jobs of type " + g.UnservedType.Short() + ". " + unservedAdvice
	case g.LongRun.ID != "":
		return "It has been running " + g.describeLongRun() + ". " + longRunAdvice
	case g.Blocked:
		return display.Count(g.Waiting+int(g.LagBlocked), "entry is waiting", "entries are waiting") + " for an earlier entry with the same ORDERBY value. More consumers will not help: " +
			"cancel that job, or fix what makes it fail."
	case g.Rules.BlockedBy != "":
		return g.Rules.Obstacle(now)
	case !g.isBehind():
		return "Its consumers are still reading, but process entries slowly or do not acknowledge them."
	case inactive > 0 && len(g.Consumers) == g.InAll: // otherwise the number of inactive consumers is unknown
		return "Only " + display.Number(int64(g.InAll-inactive)) + " of its " + display.Number(int64(g.InAll)) + " consumers " + display.Plural(g.InAll-inactive, "is", "are") + " still reading."
	case g.IsQueue() && len(g.Consumers) == g.InAll && !slices.ContainsFunc(g.Consumers, func(c Consumer) bool { return c.Pending == 0 }):
		return "Every consumer is busy with a job. Start more consumers."
	case g.InAll == 1:
		return "Its only consumer is reading, but too slowly."
	}
	return "Its consumers are reading, but are too few or too slow."
}

// Silence returns a description of the silent consumers, their names, and the number of entries that they hold and no other consumer
// will receive. The text is empty if no consumer is silent.
func (g *Group) Silence(now time.Time) (text string, silent []display.Text, held int) {
	since := time.Duration(math.MaxInt64) // how long all of them have been silent
	for _, c := range g.Consumers {
		if c.Silent {
			silent, held = append(silent, c.Name), held+c.Pending
			since = min(since, seconds(c.Idle))
		}
	}
	n := len(silent)
	if n == 0 {
		return "", nil, 0
	}
	text = fmt.Sprintf("%s %s %s been idle since %s", display.Plural(n, "Consumer", "Consumers"), names(silent), display.Plural(n, "has", "have"), display.Clock(now.Add(-since), now))
	if g.IsQueue() {
		return text + ". " + display.Plural(n, "Its", "Their") + " pending entries will be redelivered to the next consumer that reads.", silent, 0
	}
	return text + ", and " + display.Plural(n, "holds", "hold") + " " + display.Count(held, "pending entry", "pending entries") + " that no other consumer will receive.", silent, held
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// names lists up to three names.
func names(all []display.Text) string {
	var words []string
	for i, n := range all {
		if i == 2 && len(all) > 3 {
			return strings.Join(words, ", ") + " and " + fmt.Sprint(len(all)-2) + " others"
		}
		words = append(words, n.Short())
	}
	return display.And(words)
}

func groupName(stream, group display.Text) string { return stream.Short() + " / " + group.Short() }
