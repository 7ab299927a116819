package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// groupPage is the data of a consumer group's page.
type groupPage struct {
	pageURL
	subject
	*overview.Group
	Warning      string // why the group is lagging or timing out; "" if it is not
	Status       groupStatus
	Pace         string              // describes whether the group is catching up
	Holds        int                 // entries pending for consumers that have stopped reading
	Members      []overview.Consumer // consumers that have stopped reading first, then by number of pending entries
	Awake        []display.Text      // consumers that entries can be assigned to, most recently seen first
	Jobs         *jobList            // nil unless the page is that of a work queue
	ListsPending bool                // a work queue lists its pending entries only on request
	Shown        []pending
	Failed       bool   // an entry in Shown has an error
	After        string // ID after which the next page of pending entries starts; "" on the last page
	Of           display.Text
	ByCount      bool
	Zone         string
	Move         *move
	Day          []trend // metrics of the last day; empty if unknown

	MayListWorkflows bool
}

// maxMembers is the maximum number of consumers on the page.
const maxMembers = 100

func loadGroup(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	g, err := r.group(p)
	if err != nil {
		return "", nil, err
	}
	q := r.URL.Query()
	page := &groupPage{pageURL: pageURL{r.URL}, subject: p, Group: g, Of: display.Text(q.Get("of")), ByCount: q.Get("by") == "count", Zone: zoneName(r.now())}
	page.Status = statusOf(g)
	if g.Late {
		page.Warning = "This group " + g.Why() + ". " + g.Cause(r.now())
	}
	if g.TimesOut && !g.Rules.Paused {
		page.Warning = strings.TrimSpace(page.Warning + " This group " + g.Timeouts() + ". " + overview.TimeoutAdvice)
	}
	if g.BlockedJobs > 0 {
		page.Warning = strings.TrimSpace(page.Warning + " This group " + overview.DescribeBlocked(g.BlockedJobs) + ". See the tab Scheduled.")
	}
	if g.HoldsRetention {
		page.Warning = strings.TrimSpace(page.Warning + " This group holds its stream beyond a retention limit, because retention keeps unfinished jobs. " + overview.HeldAdvice)
	}
	_, _, page.Holds = g.Silence(time.Now())
	page.Pace = r.lagTrend(g.Lag)
	page.Day = r.groupDay(p, g)
	page.list(g.Consumers)
	if g.IsQueue() {
		page.MayListWorkflows = g.Shards == nil && r.permits("XQ.WORKFLOW", "LIST", p.Stream)
		if page.Jobs, err = r.jobList(p, g); err != nil {
			return "", nil, err
		}
	}
	page.ListsPending = page.Jobs == nil || slices.ContainsFunc([]string{"pending", "of", "by", "after"}, q.Has)
	if page.ListsPending {
		if err := page.listPending(r, q.Get("after")); err != nil {
			return "", nil, err
		}
	}
	if at := q.Get("at"); at != "" {
		page.Move, err = r.previewMove(p, at)
	}
	return p.Stream.String() + " / " + g.Name.String(), page, err
}

func (page *groupPage) listPending(r *request, after string) (err error) {
	page.Shown, err = r.pendingShown(page.subject, after, page.Of, page.ByCount)
	if err == nil && page.IsQueue() {
		page.Failed, err = r.readJobs(page.subject, page.Shown)
	}
	if len(page.Shown) == maxShownPending && !page.ByCount {
		page.After = page.Shown[maxShownPending-1].ID
	}
	return err
}

// PendingURL is like With, for a link within the list of pending entries.
func (page *groupPage) PendingURL(pairs ...any) string {
	if page.Jobs != nil {
		pairs = append(pairs, "pending", 1)
	}
	return page.With(pairs...) + "#pending"
}

// OtherWork returns the counts that the tabs of a work queue lack.
func (page *groupPage) OtherWork() []stat {
	inTabs := []string{"In flight", "Delayed", "Parked", "Released"}
	if page.Jobs == nil || page.Jobs.HasHistory {
		inTabs = append(inTabs, "Dead-lettered")
	}
	return slices.DeleteFunc(page.Policy().Work(), func(s stat) bool { return slices.Contains(inTabs, s.Name) })
}

// groupDay returns a group's metrics for the last day.
func (r *request) groupDay(p subject, now *overview.Group) []trend {
	past := r.lastDayFrom(firstOfGroup(p.Group), p.Stream)
	if past == nil || len(past.Streams) != 1 {
		return nil
	}
	for _, g := range past.Streams[0].Groups {
		if g.Name == p.Group {
			return slices.Concat(
				r.newTrend("Lag", float64(now.Lag), lagsInDelivery(now), g.Lag.At(past), plot.Plot{Unit: plot.Count, Peaks: true}),
				r.newTrend("Acknowledged", lastStep, false, g.Acknowledged.At(past), plot.Plot{}),
				r.newTrend("Time lag", now.Behind, lagsInDelivery(now), g.Behind.At(past), plot.Plot{Unit: plot.Seconds, Peaks: true, Late: r.sharedLagLimit()}),
			)
		}
	}
	return nil
}

// lagsInDelivery reports whether a lagging group has a backlog of undelivered entries, rather than only old pending ones.
func lagsInDelivery(g *overview.Group) bool { return g.Late && g.Behind >= 1 }

// Policy returns the group's work queue settings and entry counts.
func (page *groupPage) Policy() queue { return page.subject.Queue(*page.Group) }

// Obstacle explains why the group delivers nothing now, unless the warning already does.
func (page *groupPage) Obstacle() string {
	if text := page.Rules.Obstacle(time.Now()); !strings.Contains(page.Warning, text) {
		return text
	}
	return ""
}

// Drop returns the URL of the action that removes a consumer.
func (page *groupPage) Drop(consumer display.Text) string {
	return page.Link("/group/drop") + "&consumer=" + packed(consumer)
}

func (page *groupPage) list(consumers []overview.Consumer) {
	awake := slices.Clone(consumers)
	slices.SortStableFunc(awake, func(a, b overview.Consumer) int { return cmp.Compare(a.Idle, b.Idle) })
	for _, c := range awake {
		if !c.Silent && len(page.Awake) < maxMembers {
			page.Awake = append(page.Awake, c.Name)
		}
	}
	slices.SortStableFunc(consumers, func(a, b overview.Consumer) int {
		if a.Silent != b.Silent {
			return cmp.Compare(b.Idle, a.Idle)
		}
		return cmp.Compare(b.Pending, a.Pending)
	})
	page.Members = consumers[:min(len(consumers), maxMembers)]
}

// move previews the effect of setting a group's position.
type move struct {
	At    string // as typed by the user
	Plan  plan.Plan
	Wrong string // why the group cannot move there
}

func (r *request) previewMove(p subject, at string) (*move, error) {
	position, err := r.position(at)
	if err != nil {
		return &move{At: at, Wrong: err.Error()}, nil
	}
	seek, err := r.planner().Seek(string(p.Stream), string(p.Group), position)
	return &move{At: at, Plan: seek}, err
}

// packed URL-encodes a consumer name, because a form can hold only text.
func packed(name display.Text) string { return url.QueryEscape(string(name)) }
