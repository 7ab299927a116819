package console

import (
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// keyLookup is the search by key on the page of a compacted stream.
type keyLookup struct {
	Field display.Text
	Value string // as typed by the user
	Asked bool
	Entry *entry // nil if the key has none
	Wrong string // why the node has not answered
}

// keyLookup runs the search in the URL. It returns nil unless the stream is compacted.
func (r *request) keyLookup(p subject, s *overview.Stream) *keyLookup {
	settings := policyOf(s.Settings)
	if !settings.has("COMPACTBY") {
		return nil
	}
	query := r.URL.Query()
	l := &keyLookup{Field: settings.value("COMPACTBY", 0), Value: query.Get("latest"), Asked: query.Has("latest")}
	if !l.Asked {
		return l
	}
	switch raw, err := r.xq().Latest(string(p.Stream), string(parseName(l.Value))); {
	case err != nil:
		l.Wrong = "Lookup failed: " + withoutCode(err)
	case raw != nil:
		l.Entry = new(entryOf(raw))
	}
	return l
}
