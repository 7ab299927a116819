package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// scheduled is an entry that will be added, once or repeatedly.
type scheduled struct {
	entry
	Name       display.Text
	Due        int64        // Unix ms
	Every      string       // the interval; "" if there is none
	Cron, Zone display.Text // "" without a cron rule
}

// schedule is one page of scheduled entries.
type schedule struct {
	Shown     []scheduled
	Last      *scheduled // where the next page starts; nil if there are no more entries
	MayCancel bool
	// Unlisted is set unless the page is known to show all that the stream counts as scheduled. Jobs
	// that wait for others count too, and only the page of a work queue lists them.
	Unlisted bool
	Queue    *subject // a work queue; nil if there is none
}

// maxScheduled is the maximum number of scheduled entries on the page.
const maxScheduled = 10

// schedule returns the scheduled entries of a stream, starting after the entry named in the URL. It returns nil if there are none or
// the user lacks permission.
func (r *request) schedule(p subject, s *overview.Stream) (*schedule, error) {
	if s.Scheduled == 0 {
		return nil, nil
	}
	q := r.URL.Query()
	all, err := r.xq().Scheduled(string(p.Stream), cmp.Or(q.Get("due"), "-"), q.Get("behind"), maxScheduled)
	if isNoPerm(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	page := &schedule{MayCancel: r.may("XQ.CANCEL", p.Stream, "")}
	for _, one := range all {
		e := scheduled{Name: display.Text(one.Name), Due: one.DueMs, Cron: display.Text(one.Cron), Zone: display.Text(one.Zone)}
		e.entry = entryOf([]any{strconv.FormatInt(e.Due, 10), one.Fields})
		if one.EveryMs > 0 {
			e.Every = display.Interval(one.EveryMs)
		}
		page.Shown = append(page.Shown, e)
	}
	page.Unlisted = len(page.Shown) < s.Scheduled
	if i := slices.IndexFunc(s.Groups, func(g overview.Group) bool { return g.IsQueue() }); i >= 0 {
		page.Queue = new(p.To(s.Groups[i].Name))
	}
	if n := len(page.Shown); n == maxScheduled {
		page.Last = &page.Shown[n-1]
	}
	return page, nil
}

// cancel removes a scheduled entry.
func cancel(r *request, p subject) (string, error) {
	name, err := url.QueryUnescape(r.PostFormValue("name"))
	if err != nil {
		return "", err
	}
	shown := display.Text(name).String()
	text := "Cancel scheduled entry " + shown + "? It will not be added to " + p.Stream.String() + "."
	switch done, err := r.apply(r.planner().CancelSchedule(string(p.Stream), name), text, "Cancel scheduled entry"); {
	case err != nil:
		return "", err
	case done.Entries == 0:
		return "Nothing was canceled: " + shown + " is no longer scheduled.", nil
	}
	return "Canceled " + shown + ".", nil
}
