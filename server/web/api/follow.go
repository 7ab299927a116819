package api

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	corestreams "github.com/millrace-io/millrace/streams"
)

const (
	// maxFollowed and maxFollowedBytes limit the entries in one response. The byte limit is approximate.
	maxFollowed      = 1000
	maxFollowedBytes = 256 << 10
	// retryAfter is how long a Follow call waits when reads are temporarily unavailable, for example while a partition has no leader.
	retryAfter = 200 * time.Millisecond
	// beginning is the ID before all entries.
	beginning = "0-0"
)

func (s *streams) Follow(r *millracev1.FollowRequest, stream grpc.ServerStreamingServer[millracev1.FollowResponse]) error {
	ctx := stream.Context()
	from, err := s.startOf(ctx, r)
	if err != nil || from.ended {
		return err
	}
	w := s.changes.add(r.Stream)
	defer s.changes.drop(w)
	position := from.position
	// A reader that is catching up may find that entries after its position have been trimmed.
	lags := (r.After != "$" || from.resumed) && position != beginning
	trims, deletion := topicTrims{}, newDeletionWatch(r, from)
	tombstones := s.watchTombstones(ctx, r.Stream, lags)
	for first := true; ; first = false {
		w.remember(r.Stream)
		page, err := s.readNext(ctx, r, position)
		if r.EndOnDelete {
			page, err = deletion.check(ctx, s, position, page, err)
		}
		if err != nil {
			return err
		}
		response := &millracev1.FollowResponse{Entries: page.entries, Position: page.position, End: page.end}
		if page.end != endDeleted {
			missed := trims.passed(ctx, s, r.Stream, position) && (lags || !first)
			if missed || lags && s.trimmedPast(ctx, r.Stream, position) {
				response.TrimmedAfter = position
			}
			response.TrimmedAfter = cmp.Or(tombstones.missedAfter(s.xq(ctx), position, page, lags), response.TrimmedAfter)
		}
		if len(page.entries) > 0 || first || response.TrimmedAfter != "" || page.end != "" {
			if err := stream.Send(response); err != nil || page.end != "" {
				return err
			}
		}
		position, lags = page.position, page.more
		if lags {
			continue
		}
		waitBegan := time.Now()
		select {
		case <-w.changed:
			tombstones.waited(time.Since(waitBegan))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// mayHaveMore reports whether the stream may have entries beyond these. A read that is far below both limits is complete, and any
// later change wakes the Follow call. So most entries cost one read instead of two.
func mayHaveMore(entries []*millracev1.Entry) bool {
	size := 0
	for _, e := range entries {
		size += sizeOf(e.Fields)
	}
	return len(entries) >= maxFollowed || size >= maxFollowedBytes/4 // encoded in a reply, entries are up to three times this size
}

// trimmedPast reports whether all entries up to position have been removed, and possibly some after it; the stream does not record
// which. As long as an older entry remains, only the gaps of a stream with retention count.
func (s *streams) trimmedPast(ctx context.Context, stream, position string) bool {
	info, err := s.streamInfo(ctx, stream)
	if err != nil {
		return false // the stream is gone, or the user may not run XINFO
	}
	if info.FirstId == "" || isHigher(info.FirstId, position) {
		return isHigher(info.LastGeneratedId, position)
	}
	id := numbersOf(position)
	return s.xq(ctx).GapAfter(stream, corestreams.ID{Ms: id[0], Seq: id[1]})
}

// topicTrims detects trims of single shards, which the first entry of a topic does not show.
type topicTrims struct {
	reported    string
	unsupported bool // the stream is no topic, or the user may not ask
}

// passed reports whether entries after position may have been trimmed since it last returned true.
func (t *topicTrims) passed(ctx context.Context, s *streams, stream, position string) bool {
	if t.unsupported {
		return false
	}
	trimmed, err := s.xq(ctx).Trimmed(stream)
	for err != nil && err != redis.Nil && s.awaitRetry(ctx, err) == nil {
		trimmed, err = s.xq(ctx).Trimmed(stream)
	}
	t.unsupported = err != nil
	if !isHigher(trimmed, position) || trimmed == t.reported {
		return false
	}
	t.reported = trimmed
	return true
}

// isHigher reports whether id is greater than other.
func isHigher(id, other string) bool {
	a, b := numbersOf(id), numbersOf(other)
	return a[0] > b[0] || a[0] == b[0] && a[1] > b[1]
}

func numbersOf(id string) (numbers [2]uint64) {
	ms, number, _ := strings.Cut(id, "-")
	numbers[0], _ = strconv.ParseUint(ms, 10, 64) // the node has already accepted the ID
	numbers[1], _ = strconv.ParseUint(number, 10, 64)
	return numbers
}

// lastID returns the ID of a stream's last entry.
func (s *streams) lastID(ctx context.Context, stream string) (string, error) {
	last, err := entriesOf(s.do(ctx, "XREVRANGE", stream, "+", "-", "COUNT", 1).Slice())
	if err != nil || len(last) == 0 {
		return beginning, err // the stream is empty, so every entry is new
	}
	return last[0].Id, nil
}

// followPage is the result of one read of a Follow call.
type followPage struct {
	entries  []*millracev1.Entry
	position string // the next read begins after this ID
	more     bool   // the next read should not wait for a change
	end      string // the reason why no read follows, if any
}

// readNext reads the entries after position. It retries while reads are unavailable.
func (s *streams) readNext(ctx context.Context, r *millracev1.FollowRequest, position string) (followPage, error) {
	read := s.followPlain
	if len(r.Filter) > 0 {
		read = s.followFiltered
	}
	for {
		page, err := read(ctx, r, position)
		if err == nil {
			return page, nil
		}
		if err := s.awaitRetry(ctx, err); err != nil {
			return page, err
		}
	}
}

// awaitRetry waits if err is temporary, and otherwise returns it.
func (a *API) awaitRetry(ctx context.Context, err error) error {
	if c := code(err); c != codes.Unavailable && c != codes.Unknown || !a.node.Serves() {
		return err
	}
	syncx.Sleep(ctx, retryAfter)
	return ctx.Err()
}

func (s *streams) followPlain(ctx context.Context, r *millracev1.FollowRequest, position string) (followPage, error) {
	reply := s.do(ctx, "XREAD", "COUNT", maxFollowed, "MAXSIZE", maxFollowedBytes, "STREAMS", r.Stream, position)
	entries, err := entriesOf(onlyStream(reply))
	if len(entries) > 0 {
		position = entries[len(entries)-1].Id
	}
	page := followPage{entries: entries, position: position, more: mayHaveMore(entries)}
	if i := slices.IndexFunc(entries, isEnd(r.EndField)); i >= 0 {
		page = page.endingWith(entries[i])
	}
	return page, err
}

// onlyStream returns the raw entries of the only stream in an XREAD or XREADGROUP reply.
func onlyStream(reply *redis.Cmd) (entries []any, err error) {
	streams, err := reply.Slice()
	if err == redis.Nil {
		return nil, nil
	}
	if err != nil || len(streams) == 0 {
		return nil, err
	}
	var name string
	err = redisconn.Scan(redisconn.Value(streams[0]), &name, &entries)
	return entries, err
}
