package console

import (
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
)

// findPage holds the results of the global search field.
type findPage struct {
	overview.Streams
	Text string
	Keys []key // keys other than streams
	More bool  // the key search timed out, so there may be more keys
	// With lists the streams that have an entry with this ID, if the text is an ID.
	With []subject

	Workflows       []workflow // with this ID
	WorkflowsPartly bool       // some streams were not searched for it
}

func loadFind(r *request) (string, any, error) {
	page := &findPage{Text: strings.TrimSpace(r.URL.Query().Get("text"))}
	if page.Text == "" {
		return "Search", page, nil
	}
	if xqreply.IsFullID(page.Text) {
		with, err := r.streamsWith(page.Text)
		if len(with) == 1 && r.Header.Get("Accept") != "text/event-stream" {
			return "", nil, redirect(with[0].Entry(page.Text))
		}
		page.With = with
		if err != nil {
			return "", nil, err
		}
	}
	if err := page.findWorkflows(r); err != nil {
		return "", nil, err
	}
	found, err := r.streams(page.Text, "need", 0)
	if err != nil {
		return "", nil, err
	}
	page.Streams = *found
	return "Search: " + display.Text(page.Text).String(), page, page.findKeys(r)
}

// findWorkflows looks up the text in the plain streams on the first page of streams.
func (page *findPage) findWorkflows(r *request) error {
	first, err := r.streams("", "need", 0)
	if err != nil {
		return err
	}
	page.WorkflowsPartly = len(first.Streams) < first.InAll

	var searched []subject
	var commands [][]any
	for _, s := range first.Streams {
		p := subjectOf(s.Database, s.Name, "")
		mayHaveWorkflows := s.Topic == nil && (s.InAll > 0 || s.Length > 0 || s.Scheduled > 0)
		if mayHaveWorkflows && r.mayReadWorkflow(p) {
			searched = append(searched, p)
			commands = append(commands, []any{"SELECT", p.Database}, xq.WorkflowCommand(string(p.Stream), page.Text))
		}
	}

	replies := r.xq().ReadAll(commands)
	for i, p := range searched {
		if w, err := xqreply.WorkflowOf(replies[2*i+1]); err == nil {
			page.Workflows = append(page.Workflows, workflow{w, p})
		}
	}
	return nil
}

// findKeys searches the databases in turn, until one has more keys than the page can scan or show.
func (page *findPage) findKeys(r *request) error {
	_, databases, err := r.keyspace()
	if isNoPerm(err) {
		databases = []int{0}
	} else if err != nil {
		return err
	}
	for _, db := range databases {
		if err := r.do("SELECT", db).Err(); err != nil {
			return err
		}
		keys := &keysPage{Database: db, Text: page.Text, Next: "0", Keys: page.Keys}
		if err := r.findKeysOf(keys); err != nil {
			return err
		}
		page.Keys, page.More = keys.Keys, keys.Next != "0" || (len(keys.Keys) >= maxKeys && db != databases[len(databases)-1])
		if page.More {
			break
		}
	}
	return nil
}

// streamsWith returns the streams that have an entry with the given ID, searching for at most searchTimeout. The first and last ID of
// each stream are known, so few streams need to be queried.
func (r *request) streamsWith(id string) (found []subject, err error) {
	text, _, _ := strings.Cut(id, "-")
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return nil, nil // too large for an ID
	}
	until := time.Now().Add(searchTimeout)
	for skip, more := 0, true; more && time.Now().Before(until); skip += maxStreams {
		part, err := r.streams("", "need", skip)
		if err != nil {
			return nil, err
		}
		for _, s := range part.Streams {
			if s.Length == 0 || ms < s.First || ms > s.Last {
				continue
			}
			if err := r.do("SELECT", s.Database).Err(); err != nil {
				return nil, err
			}
			p := subjectOf(s.Database, s.Name, "")
			if e, err := r.entry(p, id); err == nil && e != nil { // the user may not have access to the stream
				found = append(found, p)
			}
		}
		more = skip+maxStreams < part.InAll
	}
	return found, nil
}
