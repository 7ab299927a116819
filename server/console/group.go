package console

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/server/console/plot"
)

// groupPage is the content of the page of a group.
type groupPage struct {
	address
	subject
	*overview.Group
	Says    string
	Pace    string              // whether it catches up
	Holds   int                 // entries that are pending for silent consumers
	Members []overview.Consumer // the silent ones first, then those with the most pending entries
	Awake   []overview.Text     // consumers that entries can be assigned to, the last seen first
	Shown   []pending
	After   string // the ID after which the list of pending entries continues; "": it ends here
	Of      overview.Text
	ByCount bool
	Zone    string
	Move    *move
	Day     []trend // how it went in the last day; empty: not known
}

// maxMembers is how many consumers the page lists.
const maxMembers = 100

func loadGroup(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	s, g, err := r.group(p)
	if err != nil {
		return "", nil, err
	}
	q := r.URL.Query()
	page := &groupPage{address: address{r.URL}, subject: p, Group: g, Of: overview.Text(q.Get("of")), ByCount: q.Get("by") == "count", Zone: time.Now().Format("MST")}
	page.Says = groupSentence(s, g)
	_, _, page.Holds = g.Silence(time.Now())
	page.Pace = r.pace(g.Lag)
	page.Day = r.groupDay(p, g)
	page.list(g.Consumers)
	if page.Shown, err = r.pendingShown(p, q.Get("after"), page.Of, page.ByCount); err != nil {
		return "", nil, err
	}
	if len(page.Shown) == maxShownPending && !page.ByCount {
		page.After = page.Shown[maxShownPending-1].ID
	}
	if at := q.Get("at"); at != "" {
		page.Move, err = r.countMove(p, at)
	}
	return p.Stream.String() + " / " + page.Says, page, err
}

// groupDay returns how a group went in the last day.
func (r *request) groupDay(p subject, now *overview.Group) []trend {
	past := r.lastDay(p.Stream)
	if past == nil || len(past.Streams) != 1 {
		return nil
	}
	for _, g := range past.Streams[0].Groups {
		if g.Name == p.Group {
			return slices.Concat(
				newTrend("To come", float64(now.Lag), now.Late, g.Lag.At(past), plot.Plot{Unit: plot.Count, Peaks: true}),
				newTrend("Acknowledged", lastStep, false, g.Acknowledged.At(past), plot.Plot{}),
				newTrend("Behind by", now.Behind, now.Late, g.Behind.At(past), plot.Plot{Unit: plot.Seconds, Peaks: true, Late: r.sharedLagLimit()}),
			)
		}
	}
	return nil
}

// Policy is the group as a work queue.
func (page *groupPage) Policy() queue { return page.Queue(*page.Group) }

// Drop returns the address of the action that removes a consumer.
func (page *groupPage) Drop(consumer overview.Text) string {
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

// groupSentence says why a group is late, or that it is not.
func groupSentence(s *overview.Stream, g *overview.Group) string {
	name := g.Name.String()
	switch {
	case g.Late:
		return name + " " + g.Why() + ". " + g.Cause(time.Now())
	case g.Lag == 0 && g.Pending == 0:
		return name + " has done all that is in " + s.Name.String() + "."
	}
	return name + " keeps up."
}

// move is a position to which a group could be set, and the effect of that.
type move struct {
	At    string // as the user has typed it
	Again int    // entries that would be delivered again
	Skips int    // entries that would never be delivered
}

func (r *request) countMove(p subject, at string) (*move, error) {
	to, err := parseTime(at)
	if err != nil {
		return nil, err
	}
	last, err := r.lastDelivered(p)
	if err != nil {
		return nil, err
	}
	m := &move{At: at}
	if m.Again, err = redis.Int(r.do("MILLRACE", "COUNT", p.Stream, idAt(to), last)); err != nil {
		return nil, err
	}
	m.Skips, err = redis.Int(r.do("MILLRACE", "COUNT", p.Stream, "("+last, "("+idAt(to)))
	return m, err
}

// packed encodes the name of a consumer for a form, which can only hold text.
func packed(name overview.Text) string { return url.QueryEscape(string(name)) }
