package console

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
)

// exported is an entry as a line of JSON. A field is a pair, as a name may come twice.
type exported struct {
	ID     string             `json:"id"`
	Fields [][2]overview.Text `json:"fields"`
}

// export sends all entries that match the search of a page, as lines of JSON. It begins at the time in the address, or at the
// first entry.
func (c *Console) export(w http.ResponseWriter, hr *http.Request) {
	r := c.enter(w, hr)
	if r == nil {
		return
	}
	defer r.conn.Close()
	p, err := r.subject()
	if err == nil {
		_, err = r.stream(p)
	}
	q := r.URL.Query()
	s, badTime := newSearch(q.Get("from"), strings.TrimSpace(q.Get("text")), "")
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
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Content-Disposition", `attachment; filename="entries.jsonl"`)
	if err := s.export(w, r, p); err != nil {
		c.logger.Warn("export ended early", "err", err)
		panic(http.ErrAbortHandler) // so that the browser does not take the file for complete
	}
}

func (s *search) export(w http.ResponseWriter, r *request, p subject) error {
	out, control := json.NewEncoder(w), http.NewResponseController(w)
	out.SetEscapeHTML(false)
	for s.Next != "" {
		count := s.fits
		page, err := redis.Values(s.page(r, p, count))
		if err != nil {
			return err
		}
		_ = control.SetWriteDeadline(time.Now().Add(keepaliveEvery)) // a large stream takes longer than other answers may
		for _, sent := range page {
			if !s.wants(sent) {
				continue
			}
			e := entryOf(sent)
			line := exported{e.ID, make([][2]overview.Text, len(e.Fields))}
			for j, f := range e.Fields {
				line.Fields[j] = [2]overview.Text{f.Name, f.Value}
			}
			if err := out.Encode(line); err != nil {
				return err
			}
		}
		s.pass(page, count)
	}
	return nil
}
