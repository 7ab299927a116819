package console

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// streamsPage is the data of the page that lists all streams.
type streamsPage struct {
	overview.Streams
	listing
	Report *overview.Report
}

// listing is the state of a sortable, filtered and paginated table.
type listing struct {
	pageURL
	Text    string // filter on names
	By      string
	Skip    int
	Rows    int // on all pages together
	Columns []column
}

// listingOf parses the state of a table from the URL. by is the default order.
func listingOf(r *request, by string) listing {
	q := r.URL.Query()
	skip, _ := strconv.Atoi(q.Get("skip")) // an invalid number starts at the first row
	return listing{pageURL: pageURL{r.URL}, Text: q.Get("text"), By: cmp.Or(q.Get("by"), by), Skip: min(max(skip, 0), math.MaxInt32)}
}

// column is a table column. It is sortable if it has a By.
type column struct {
	By, Name, Class string
	Here, Ascending bool
}

// columnsBy marks the column by which a table is sorted.
func columnsBy(by string, all []column) []column {
	for i := range all {
		all[i].Here = all[i].By == by
	}
	return all
}

// maxStreams is the number of rows on a page of streams or consumer groups.
const maxStreams = 100

func loadStreams(r *request) (string, any, error) {
	page := &streamsPage{listing: listingOf(r, "need")}
	found, err := r.streams(page.Text, page.By, page.Skip)
	if err != nil {
		return "", nil, err
	}
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	page.Streams, page.Rows, page.Report = *found, found.InAll, report
	page.Columns = columnsBy(page.By, []column{
		{By: "name", Name: "Stream", Ascending: true}, {By: "need", Name: "Status"}, {Name: "Groups", Class: "n"}, {By: "lag", Name: "Max lag", Class: "n"},
		{By: "behind", Name: "Oldest", Class: "n"}, {By: "added", Name: "Added /s", Class: "n"}, {By: "entries", Name: "Entries", Class: "n"},
	})
	return "Streams", page, nil
}

// streams returns the streams whose name, or one of whose group names, contains text. A text with * or ? is a pattern for the whole
// name.
func (r *request) streams(text, by string, skip int) (*overview.Streams, error) {
	found := &overview.Streams{}
	return found, r.xq().Report(found, "STREAMS", "MATCH", patternOf(text), "BY", by, "SKIP", max(skip, 0), "COUNT", maxStreams)
}

func patternOf(text string) string {
	if strings.ContainsAny(text, "*?") {
		return text
	}
	return "*" + strings.NewReplacer("[", `\[`, "]", `\]`, `\`, `\\`).Replace(text) + "*"
}

// Next and Before return the offsets of the next and previous page, or -1 if there is none.
func (p *listing) Next() int {
	if next := p.Skip + maxStreams; next < p.Rows {
		return next
	}
	return -1
}

func (p *listing) Before() int { return max(p.Skip-maxStreams, min(p.Skip-1, 0)) }
