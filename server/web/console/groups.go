package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// groupsPage is the data of the page that lists the consumer groups of all streams.
type groupsPage struct {
	listing
	Groups           []groupRow // the rows of this page
	Lagging, Pending int        // totals over all pages
	Lag              int64
	// Streams is the number of streams that match the filter, and Scanned is how many of them were read. Omitted counts the groups of
	// scanned streams that could not be loaded.
	Streams, Scanned, Omitted int
	Incomplete                int // topics whose totals lack a shard
}

// groupRow is a consumer group with its stream.
type groupRow struct {
	subject
	*overview.Group
	Status groupStatus
}

// Stats returns the state of the group. In a template, Group would be ambiguous.
func (g groupRow) Stats() overview.Group { return *g.Group }

// groupStatus is the health of a consumer group. A higher value is worse.
type groupStatus int

const (
	groupOK groupStatus = iota
	groupUnread
	groupPaused
	groupRedelivers
	groupHolds
	groupBlocked
	groupParked
	groupLags
)

func statusOf(g *overview.Group) groupStatus {
	switch {
	case g.Rules.Paused:
		return groupPaused
	case g.Late:
		return groupLags
	case g.Parked > 0:
		return groupParked
	case g.BlockedJobs > 0:
		return groupBlocked
	case g.HoldsRetention:
		return groupHolds
	case g.Repeated != "" || g.TimesOut:
		return groupRedelivers
	case g.InAll == 0:
		return groupUnread
	}
	return groupOK
}

func (s groupStatus) String() string {
	return [...]string{"OK", "No consumers", "Paused", "Redelivering", "Holds retention", "Blocked jobs", "Parked jobs", "Lagging"}[s]
}

// Class returns the CSS class that colors the status.
func (s groupStatus) Class() string {
	return [...]string{"", "soft", "wait", "wait", "harm", "harm", "harm", "harm"}[s]
}

// groupOrders holds the sort order of each column. streams is the order of MILLRACE STREAMS that returns the streams of the top
// groups first, which matters if there are more than maxScannedStreams.
var groupOrders = map[string]struct {
	streams string
	compare func(a, b groupRow) int
}{
	"stream":    {"name", func(a, b groupRow) int { return 0 }}, // ties are sorted by stream and group
	"group":     {"need", func(a, b groupRow) int { return cmp.Compare(a.Name, b.Name) }},
	"lag":       {"lag", func(a, b groupRow) int { return cmp.Compare(b.Lag, a.Lag) }},
	"pending":   {"pending", func(a, b groupRow) int { return cmp.Compare(b.Pending, a.Pending) }},
	"oldest":    {"behind", func(a, b groupRow) int { return cmp.Compare(max(b.Behind, b.Stuck), max(a.Behind, a.Stuck)) }},
	"consumers": {"need", func(a, b groupRow) int { return cmp.Compare(b.InAll, a.InAll) }},
	"status":    {"need", func(a, b groupRow) int { return cmp.Compare(b.Status, a.Status) }},
}

const (
	// maxScannedStreams is the number of streams whose groups the page lists.
	maxScannedStreams = 2000
	// maxGroups is the number of groups after which the page no longer loads streams individually.
	maxGroups = 20_000
)

func loadGroups(r *request) (string, any, error) {
	page := &groupsPage{listing: listingOf(r, "status")}
	if groupOrders[page.By].compare == nil {
		page.By = "status"
	}
	order := groupOrders[page.By]
	var found overview.Streams
	if err := r.xq().Report(&found, "STREAMS", "MATCH", patternOf(page.Text), "BY", order.streams, "COUNT", maxScannedStreams); err != nil {
		return "", nil, err
	}
	page.Streams, page.Scanned = found.InAll, len(found.Streams)
	until := time.Now().Add(searchTimeout)
	for i := range found.Streams {
		s := &found.Streams[i]
		if len(s.Groups) < s.InAll && len(page.Groups) < maxGroups && time.Now().Before(until) {
			s = withAllGroups(r, s)
		}
		if s.Incomplete() != "" {
			page.Incomplete++
		}
		page.add(s)
	}
	slices.SortFunc(page.Groups, func(a, b groupRow) int {
		return cmp.Or(order.compare(a, b), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name))
	})
	page.Rows = len(page.Groups)
	page.Groups = page.Groups[min(page.Skip, page.Rows):]
	page.Groups = page.Groups[:min(len(page.Groups), maxStreams)]
	page.Columns = columnsBy(page.By, []column{
		{By: "stream", Name: "Stream", Ascending: true}, {By: "group", Name: "Group", Ascending: true}, {By: "lag", Name: "Lag", Class: "n"},
		{By: "pending", Name: "Pending", Class: "n"}, {By: "oldest", Name: "Oldest", Class: "n"}, {By: "consumers", Name: "Consumers", Class: "n"},
		{By: "status", Name: "Status", Class: "status"},
	})
	return "Consumer groups", page, r.conn.Redis.Err()
}

// withAllGroups reloads a stream whose groups MILLRACE STREAMS has truncated. It returns s if that fails or the user lacks permission.
func withAllGroups(r *request, s *overview.Stream) *overview.Stream {
	if !r.may("MILLRACE", "STREAM", s.Name) {
		return s // trying would fill the ACL log
	}
	if err := r.do("SELECT", s.Database).Err(); err != nil {
		return s
	}
	whole, err := r.stream(subjectOf(s.Database, s.Name, ""))
	if err != nil {
		return s
	}
	return whole
}

// add adds the groups of a stream: all of them if the stream's name matches the filter, and otherwise those whose own name does.
func (p *groupsPage) add(s *overview.Stream) {
	p.Omitted += s.InAll - len(s.Groups)
	pattern := patternOf(p.Text)
	all := glob.Match(pattern, s.Name)
	for i := range s.Groups {
		g := &s.Groups[i]
		if all || glob.Match(pattern, g.Name) {
			p.Groups = append(p.Groups, groupRow{subjectOf(s.Database, s.Name, g.Name), g, statusOf(g)})
			p.Lagging, p.Lag, p.Pending = p.Lagging+asInt(g.Late), p.Lag+g.Lag, p.Pending+g.Pending
		}
	}
}
