package admin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// Latest is the latest entry for a key of a compacted stream.
type Latest struct {
	ID     string          `json:"id"`
	Fields json.RawMessage `json:"fields"`

	text string
}

func (l Latest) String() string { return l.text }

// Latest returns the latest entry for a value of the stream's COMPACTBY field.
func (a *Admin) Latest(ctx context.Context, name, value string) (Latest, error) {
	field, err := a.compactedBy(ctx, name)
	if err != nil {
		return Latest{}, err
	}
	if field == nil {
		return Latest{}, fmt.Errorf("stream %q is not compacted, and only a stream with --compact-by supports lookups by key", name)
	}
	reply, err := a.Raw(ctx, "XQ.LATEST", name, value)
	if err != nil {
		return Latest{}, withFlagNames(err)
	}
	entries := client.Entries(reply)
	if len(entries) == 0 {
		return Latest{}, fmt.Errorf("stream %q has no entry with %s", name, client.FormatFields([]string{string(*field), value}))
	}
	e := &entries[0]
	return Latest{ID: e.ID.String(), Fields: jsonbytes.AppendFields(nil, e.Fields), text: string(e.AppendText(nil))}, nil
}

// compactedBy returns the field of a stream's COMPACTBY, or nil.
func (a *Admin) compactedBy(ctx context.Context, name string) (*display.Text, error) {
	s, err := a.planner(ctx).Describe(name)
	if err != nil {
		return nil, err
	}
	if values, ok := queueopts.Get(s.Settings, "COMPACTBY"); ok {
		return &values[0], nil
	}
	return nil, nil
}
