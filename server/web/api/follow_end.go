package api

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// The values of FollowResponse.End.
const (
	endField   = "field"
	endDeleted = "deleted"
)

const (
	// endEventID is the ID of an end event. A reconnect with it ends without a read, so it does not
	// matter whether the stream was trimmed or created again meanwhile.
	endEventID = "end"
	// startMark precedes the ID of an event that only reports where $ was. The entry with that ID
	// was not sent, so its fields must not end a reconnect.
	startMark = "("
)

// followStart is where a Follow call begins.
type followStart struct {
	position string
	resumed  bool // the client has sent Last-Event-ID
	advanced bool // the client has received entries before it reconnected
	ended    bool // the client has received the end before it reconnected
}

// startOf returns where a Follow call begins: after the client's last event, or else where requested.
func (s *streams) startOf(ctx context.Context, r *millracev1.FollowRequest) (from followStart, err error) {
	origin, err := readAfter(strings.TrimPrefix(r.After, startMark)) // a new EventSource can pass an event's ID only as after
	last, resumed := ctx.Value(lastEventKey{}).(string)
	switch {
	case resumed && last == endEventID:
		return followStart{ended: true}, nil
	case err != nil && !resumed:
		return from, err
	}
	last, marked := strings.CutPrefix(last, startMark)
	from = followStart{position: origin, resumed: resumed}
	if resumed {
		from.position, err = readAfter(last)
	}
	if from.position == "$" {
		from.position, err = s.lastID(ctx, r.Stream)
		return from, err
	}
	if origin == "$" && from.position != beginning {
		origin = idBefore(from.position) // the original position is unknown
	}
	from.advanced = err == nil && isHigher(from.position, origin)
	if from.advanced && !marked && r.EndField != "" {
		from.ended, err = s.endsBetween(ctx, r, origin, from.position)
	}
	return from, err
}

// endsBetween reports whether an entry after origin, and not after position, ends the call. It
// reads as the call itself does, so a reconnect needs no further permission.
func (s *streams) endsBetween(ctx context.Context, r *millracev1.FollowRequest, origin, position string) (bool, error) {
	page := followPage{position: origin, more: true}
	for page.more && isHigher(position, page.position) {
		var err error
		page, err = s.readNext(ctx, r, page.position)
		if r.EndOnDelete && code(err) == codes.FailedPrecondition {
			return false, nil // a key of another type has replaced the stream, which the call reports
		}
		if err != nil {
			return false, err
		}
	}
	return page.end != "" && !isHigher(page.position, position), nil
}

// isEnd returns a test for entries that have the end field, with any value but false. Producers
// commonly send "done": false with each part, whereas 0 or an empty value can be a final exit code
// or error. No entry passes the test if name is empty.
func isEnd(name string) func(*millracev1.Entry) bool {
	ends := func(f *millracev1.Field) bool {
		return cmp.Or(string(f.RawName), f.Name) == name && !bytes.EqualFold(f.Value, []byte("false"))
	}
	return func(e *millracev1.Entry) bool { return name != "" && slices.ContainsFunc(e.Fields, ends) }
}

// endingWith returns the page up to an entry with the end field, which it need not contain.
func (p followPage) endingWith(last *millracev1.Entry) followPage {
	before := slices.DeleteFunc(p.entries, func(e *millracev1.Entry) bool { return !isHigher(last.Id, e.Id) })
	return followPage{entries: append(before, last), position: last.Id, end: endField}
}

// endFiltered searches the range of a filtered page, which begins at from, for an entry that ends
// the call. A FILTER cannot exclude a value, so it only selects the candidates.
func (s *streams) endFiltered(ctx context.Context, r *millracev1.FollowRequest, from string, page followPage) (followPage, error) {
	for from != "" {
		found, next, err := s.search(ctx, nil, r.Stream, from, page.position, "COUNT", maxFollowed, "FILTER", r.EndField, ">")
		if err != nil {
			return page, err
		}
		if i := slices.IndexFunc(found, isEnd(r.EndField)); i >= 0 {
			return page.endingWith(found[i]), nil
		}
		from = next
	}
	return page, nil
}

// deletionWatch detects that the stream of a Follow call is gone.
type deletionWatch struct {
	stream  string
	existed bool
	reached bool // the call's position is one that the stream has had, not one that the client chose
}

func newDeletionWatch(r *millracev1.FollowRequest, from followStart) *deletionWatch {
	isEntryID := from.position != beginning && numbersOf(from.position)[1] != math.MaxUint64 // see readAfter for times
	return &deletionWatch{stream: r.Stream, existed: isEntryID || from.advanced, reached: from.advanced || isEntryID && r.After == "$"}
}

// check takes the result of a read after position, and makes it the last page if the stream is gone.
func (d *deletionWatch) check(ctx context.Context, s *streams, position string, page followPage, err error) (followPage, error) {
	var info *millracev1.StreamInfo
	if err == nil {
		d.existed = d.existed || page.position != position
		info, err = s.streamInfo(ctx, d.stream)
		for err != nil && s.awaitRetry(ctx, err) == nil {
			info, err = s.streamInfo(ctx, d.stream)
		}
	}
	switch c := code(err); {
	case err == nil && d.reached && isSuccessor(info, position):
		return followPage{position: position, end: endDeleted}, nil
	case err == nil:
		d.existed = true
		d.reached = d.reached || page.position != position
	case d.existed && (c == codes.NotFound || c == codes.FailedPrecondition): // the key may now have another type
		page.position, page.end = cmp.Or(page.position, position), cmp.Or(page.end, endDeleted)
	case c != codes.NotFound:
		return page, err
	}
	return page, nil
}

// isSuccessor reports whether a stream was created after the one that has reached position: it has not
// got that far, or it begins later although it has never lost an entry.
func isSuccessor(info *millracev1.StreamInfo, position string) bool {
	return isHigher(position, info.LastGeneratedId) || info.EntriesAdded == info.Length && isHigher(info.FirstId, position)
}
