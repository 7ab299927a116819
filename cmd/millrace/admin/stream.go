package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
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
	s, err := a.describe(ctx, name)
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
		case errors.Is(err, client.ErrNoStream), errcode.Is(err, errcode.NoPerm) && !errcode.Is(err, errcode.DeniedCommand):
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
	if _, err := a.describe(ctx, name); !errors.Is(err, client.ErrNoStream) {
		return Done{}, cmp.Or(err, fmt.Errorf("stream %q already exists: change it with millrace stream set", name))
	}
	isTopic := shards != 0 || keyField != ""
	err := a.checkNewStream(ctx, name, isTopic, keyField, settings)
	if lost := overview.LostKeys(nil, settings.Set); err == nil && lost != "" {
		err = a.Caution(lost)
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
	s, err := a.describe(ctx, name)
	if err != nil {
		return Done{}, err
	}
	next, err := settings.applyTo(name, s.Settings)
	if err := cmp.Or(err, checkZeroLimits(s.Settings, next), settings.checkNeeds(next)); err != nil {
		return Done{}, err
	}
	excess := s.Excess(next, overview.Measure{
		CountBefore: func(at time.Time) (int, error) {
			return a.countBefore(ctx, name, streams.ID{Ms: uint64(at.UnixMilli())})
		},
		Bytes: func() (int64, error) {
			info, err := a.XQ(ctx).Info(name)
			return info.Bytes, err
		},
		Newest: func(n int) ([][][]byte, error) { return a.XQ(ctx).NewestFields(name, n) },
	})
	switch lost := overview.LostKeys(s.Settings, next); {
	case excess != "" && lost != "":
		err = a.Confirm("deletes " + excess + ", and " + lost)
	case excess != "":
		err = a.Confirm("deletes " + excess)
	case lost != "":
		err = a.Caution(lost)
	}
	if err != nil {
		return Done{}, err
	}
	return done(0, "Changed stream %q.", name), a.alter(ctx, settings, name)
}

func (a *Admin) countBefore(ctx context.Context, name string, id streams.ID) (int, error) {
	last, ok := id.Prev()
	if !ok {
		return 0, nil
	}
	return a.Count(ctx, client.Range{Stream: name, To: last})
}

// TrimBefore deletes the entries before an ID that exist now.
func (a *Admin) TrimBefore(ctx context.Context, name string, before streams.ID) (Done, error) {
	last, lastErr := a.startAfter(ctx, name, before)
	s, err := a.describe(ctx, name)
	if err := cmp.Or(err, lastErr); err != nil {
		return Done{}, err
	}
	before, _ = last.Next()
	n, err := a.countBefore(ctx, name, before)
	if err == nil {
		err = a.confirmTrim(s, n)
	}
	if err != nil {
		return Done{}, err
	}
	return a.trim(ctx, name, "MINID", before)
}

// TrimTo keeps the newest entries of each shard, and as many more as were added during the prompt.
func (a *Admin) TrimTo(ctx context.Context, name string, keep int) (Done, error) {
	s, err := a.describe(ctx, name)
	if err != nil {
		return Done{}, err
	}
	confirmed := s.BeyondMaxLen(keep)
	if err := a.confirmTrim(s, confirmed); err != nil || confirmed == 0 {
		return done(0, "Deleted 0 entries."), err
	}
	s, err = a.describe(ctx, name)
	if err != nil {
		return Done{}, err
	}
	added := sort.Search(int(s.Length), func(n int) bool { return s.BeyondMaxLen(keep+n) <= confirmed })
	return a.trim(ctx, name, "MAXLEN", keep+added)
}

func (a *Admin) confirmTrim(s *overview.Stream, n int) error {
	if n == 0 {
		return nil
	}
	return a.Confirm(fmt.Sprintf("deletes %s of %s", display.Number(int64(n)), countEntries(int(s.Length))))
}

func (a *Admin) trim(ctx context.Context, name, by string, limit any) (Done, error) {
	n, err := a.Change(ctx, "XTRIM", name, by, limit).Int()
	return done(n, "Deleted %s.", countEntries(n)), err
}

// DeleteStream deletes a stream with its groups and scheduled entries.
func (a *Admin) DeleteStream(ctx context.Context, name string) (Done, error) {
	s, err := a.describe(ctx, name)
	if err != nil {
		return Done{}, err
	}
	contents := countEntries(int(s.Length))
	if s.Scheduled > 0 {
		contents += ", " + display.Count(s.Scheduled, "scheduled entry", "scheduled entries")
	}
	contents += " and " + display.Count(s.InAll, "group", "groups")
	if err := a.Confirm("deletes " + contents); err != nil {
		return Done{}, err
	}
	return done(int(s.Length), "Deleted %q with %s.", name, contents), a.Change(ctx, "DEL", name).Err()
}
