package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// Stream describes a stream or a topic.
type Stream struct {
	Name      display.Text   `json:"name"`
	Length    int            `json:"length"`
	Shards    int            `json:"shards"` // 0 for a plain stream
	KeyField  display.Text   `json:"key_field"`
	Scheduled int            `json:"scheduled"`
	Settings  []display.Text `json:"settings"`
	Groups    []Group        `json:"groups"`
	Keys      *stats.Keys    `json:"index,omitempty"` // nil without UNIQUEBY and COMPACTBY
}

func (s Stream) String() string {
	var t table
	t.add("stream", s.Name)
	t.add("entries", s.Length)
	t.add("scheduled", s.Scheduled)
	if s.Shards > 0 {
		t.add("shards", s.Shards)
		t.add("key-field", s.KeyField)
	}
	t.addSettings(s.Settings)
	if _, unique := queueopts.Get(s.Settings, "UNIQUEBY"); s.Keys != nil && unique {
		t.add("open jobs", s.Keys.Keys)
		t.add("duplicates", s.Keys.Duplicates)
	} else if s.Keys != nil {
		t.add("keys", s.Keys.Keys)
		t.add("tombstones", s.Keys.Tombstones)
		t.add("replaced", s.Keys.Replaced)
		t.add("unindexed", s.Keys.Unindexed)
	}
	return t.String() + "\n" + Groups{s.Groups}.String()
}

// StreamInfo describes one stream.
func (a *Admin) StreamInfo(ctx context.Context, name string) (Stream, error) {
	s, err := a.planner(ctx).Describe(name)
	if err != nil {
		return Stream{}, err
	}
	info := Stream{Name: s.Name, Length: int(s.Length), Scheduled: s.Scheduled, Settings: display.Texts(s.Settings), Groups: []Group{}, Keys: s.Keys}
	if s.Topic != nil {
		info.Shards, info.KeyField = s.Topic.InAll, s.Topic.Key
	}
	for i := range s.Groups {
		info.Groups = append(info.Groups, groupOf(&s.Groups[i]))
	}
	return info, nil
}

// Streams is a list of streams.
type Streams struct {
	Streams   []Stream `json:"streams"`
	Truncated bool     `json:"truncated"`
}

func (l Streams) String() string {
	if len(l.Streams) == 0 {
		return "No streams.\n"
	}
	t := newTable("STREAM", "ENTRIES", "SHARDS", "GROUPS", "MAX LAG", "PENDING")
	for _, s := range l.Streams {
		lag, pending := 0, 0
		for _, g := range s.Groups {
			lag, pending = max(lag, g.Lag), pending+g.Pending
		}
		t.add(s.Name, s.Length, strings.TrimPrefix(strconv.Itoa(s.Shards), "0"), len(s.Groups), lag, pending)
	}
	return t.String() + more(l.Truncated)
}

// StreamNames returns the sorted names of the streams that match a glob pattern.
func (a *Admin) StreamNames(ctx context.Context, pattern string) (names []string, _ error) {
	if err := redisconn.RequireForwarding(ctx, a); err != nil {
		return nil, err
	}
	for cursor := ""; cursor != "0"; {
		var page []string
		reply := a.Do(ctx, "SCAN", cmp.Or(cursor, "0"), "MATCH", pattern, "TYPE", "stream", "COUNT", 5000)
		if err := cmp.Or(redisconn.Scan(reply, &cursor, &page), ctx.Err()); err != nil {
			return nil, err
		}
		names = append(names, page...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// ListStreams describes the first streams that match a pattern, and that the user may read.
func (a *Admin) ListStreams(ctx context.Context, pattern string, limit int) (Streams, error) {
	l := Streams{Streams: []Stream{}}
	names, err := a.StreamNames(ctx, pattern)
	for _, name := range names {
		s, err := a.StreamInfo(ctx, name)
		switch {
		case errors.Is(err, xq.ErrNoStream), errcode.Is(err, errcode.NoPerm) && !errcode.Is(err, errcode.DeniedCommand):
		case err != nil:
			return l, fmt.Errorf("stream %q: %w", name, err)
		case len(l.Streams) == limit:
			l.Truncated = true
			return l, nil
		default:
			l.Streams = append(l.Streams, s)
		}
	}
	return l, err
}

// CreateStream creates an empty stream, or a topic if it has shards or a key field.
func (a *Admin) CreateStream(ctx context.Context, name string, shards int, keyField string, settings Settings) (Done, error) {
	existing, err := a.planner(ctx).Describe(name)
	if err == nil {
		return Done{}, alreadyExists(existing, shards, keyField)
	}
	if !errors.Is(err, xq.ErrNoStream) {
		return Done{}, err
	}

	isTopic := shards != 0 || keyField != ""
	err = a.checkNewStream(ctx, name, isTopic, keyField, settings)
	if err == nil {
		err = a.approve(a.planner(ctx).NewStream(settings.Set))
	}
	if err != nil {
		return Done{}, err
	}
	kind := "stream"
	if isTopic {
		kind, err = "topic", a.XQ(ctx).CreateTopic(name, cmp.Or(shards, 16), keyField)
	} else {
		err = a.createEmpty(ctx, name)
	}
	if err != nil {
		return Done{}, err
	}
	if err := a.alter(ctx, settings, name); err != nil {
		return Done{}, fmt.Errorf("%s %q was created without its settings (use millrace stream set): %w", kind, name, err)
	}
	return done(0, "Created %s %q.", kind, name), nil
}

// alreadyExists returns the error for a name that is taken, with a way to get what was requested.
func alreadyExists(s *overview.Stream, shards int, keyField string) error {
	name := string(s.Name)
	advice := "create a topic under another name, such as NEW, and copy the entries, without their IDs and groups: " +
		"millrace tail " + s.Name.InShell() + " --all | millrace produce NEW"

	switch t := s.Topic; {
	case t == nil && (shards != 0 || keyField != ""):
		return fmt.Errorf("stream %q already exists, and cannot be converted to a topic: %s", name, advice)
	case t != nil && shards != 0 && shards != t.InAll:
		return fmt.Errorf("topic %q already exists, and its number of shards, %d, cannot be changed: %s", name, t.InAll, advice)
	case t != nil && keyField != "" && keyField != string(t.Key):
		return fmt.Errorf("topic %q already exists, and its key field, %q, cannot be changed: %s", name, string(t.Key), advice)
	}
	return fmt.Errorf("stream %q already exists: change it with millrace stream set", name)
}

// createEmpty uses a temporary group, because no command creates just an empty stream.
func (a *Admin) createEmpty(ctx context.Context, name string) error {
	const group = "millrace-stream-create"
	if err := a.Do(ctx, "XGROUP", "DESTROY", name, group).Err(); errcode.Is(err, errcode.NoPerm) {
		return err
	}
	if err := a.Do(ctx, "XGROUP", "CREATE", name, group, 0, "MKSTREAM").Err(); err != nil && !errcode.Is(err, errcode.BusyGroup) {
		return err
	}
	return a.Do(ctx, "XGROUP", "DESTROY", name, group).Err()
}

// SetStream changes the retention of a stream.
func (a *Admin) SetStream(ctx context.Context, name string, settings Settings) (Done, error) {
	s, err := a.planner(ctx).Describe(name)
	if err != nil {
		return Done{}, err
	}
	if !settings.IsEmpty() {
		if err := settings.checkChange(s.Settings, name); err != nil {
			return Done{}, err
		}
		_, err = a.apply(a.planner(ctx).Settings(settings.command(name)))
	}
	return done(0, "Changed stream %q.", name), withFlagNames(err)
}

// TrimBefore deletes the entries before an ID that exist now.
func (a *Admin) TrimBefore(ctx context.Context, name string, before streams.ID) (Done, error) {
	return trimmed(a.apply(a.planner(ctx).TrimBefore(name, before)))
}

// TrimTo keeps the newest entries of each shard, and as many more as were added during the prompt.
func (a *Admin) TrimTo(ctx context.Context, name string, keep int) (Done, error) {
	_, r, err := a.applyCurrent(ctx, func(c plan.Planner) (plan.Plan, error) { return c.TrimTo(name, keep) })
	return trimmed(r, err)
}

func trimmed(r plan.Result, err error) (Done, error) {
	return done(r.Entries, "Deleted %s.", countEntries(r.Entries)), err
}

// DeleteStream deletes a stream with its groups and scheduled entries.
func (a *Admin) DeleteStream(ctx context.Context, name string) (Done, error) {
	p, err := a.planner(ctx).DeleteStream(name)
	_, err = a.apply(p, err)
	return done(p.Entries.N, "Deleted %q with %s.", name, p.Contents), err
}
