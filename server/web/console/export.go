package console

import (
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// exported is an entry as a line of JSON. Fields are pairs, because names may repeat.
type exported struct {
	ID     string            `json:"id"`
	Fields [][2]display.Text `json:"fields"`
}

// export streams all entries that match a page's search as JSON Lines. It starts at the time in the URL, or at the first entry.
func (c *Console) export(w http.ResponseWriter, hr *http.Request) {
	r := c.connect(w, hr)
	if r == nil {
		return
	}
	defer r.conn.Close()
	p, err := r.subject()
	if err == nil {
		_, err = r.stream(p)
	}
	q := r.URL.Query()
	s, badTime := newSearch(q.Get("from"), strings.TrimSpace(q.Get("text")), "", r.zone)
	if err == nil {
		err = badTime
	}
	if err != nil {
		c.fail(w, hr, err)
		return
	}
	if !s.Forward {
		s.Forward, s.Next = true, "-"
	}
	tombstones := r.xq().WatchNew(string(p.Stream))
	page, err := s.nextMatches(r, p)
	if err != nil {
		c.fail(w, hr, err)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Content-Disposition", `attachment; filename="entries.jsonl"`)
	if err := s.export(w, r, p, page, tombstones); err != nil {
		c.logger.Warn("console export aborted", "code", "http-export-aborted", "err", err)
		panic(http.ErrAbortHandler) // so that the browser does not treat the file as complete
	}
}

// export writes a page of matches, and all later ones.
func (s *search) export(w http.ResponseWriter, r *request, p subject, page []any, tombstones *xq.TombstoneWatch) (err error) {
	out, control := json.NewEncoder(w), http.NewResponseController(w)
	out.SetEscapeHTML(false)
	for ; err == nil; page, err = s.laterMatches(r, p, tombstones) {
		_ = control.SetWriteDeadline(time.Now().Add(keepaliveEvery)) // a large export outlives the server's write timeout
		for _, raw := range page {
			e := entryOf(raw)
			line := exported{e.ID, make([][2]display.Text, len(e.Fields))}
			for j, f := range e.Fields {
				line.Fields[j] = [2]display.Text{f.Name, f.Value}
			}
			if err := out.Encode(line); err != nil {
				return err
			}
		}
		if s.Next == "" {
			break
		}
	}
	return err
}

var errMissedDeletion = errors.New("the download took longer than COMPACTAFTER, and may lack the deletion of a key")

// laterMatches is like nextMatches after the first page. It fails if the file could keep a deleted key.
func (s *search) laterMatches(r *request, p subject, tombstones *xq.TombstoneWatch) ([]any, error) {
	position, _ := streams.ParseID([]byte(strings.TrimPrefix(s.Next, "(")), 0) // the server has returned it
	page, err := s.nextMatches(r, p)
	if missed, _ := tombstones.Missed(r.xq(), position); missed { // the user may not be allowed to ask
		return nil, errMissedDeletion
	}
	return page, err
}

// nextMatches returns the raw matches of the next page.
func (s *search) nextMatches(r *request, p subject) ([]any, error) {
	if found, ok := s.filteredPage(r, p, math.MaxInt32); ok {
		return found, nil
	}
	page, err := s.page(r, p, s.pageSize).Slice()
	s.advance(page, s.pageSize)
	return slices.DeleteFunc(page, func(raw any) bool { return !s.matches(raw) }), err
}
