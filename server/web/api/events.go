package api

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/web/loopback"
)

const (
	// keepaliveEvery is how often an idle event stream sends a comment.
	keepaliveEvery = 20 * time.Second
	// writeTimeout is how long a client may take to read an event or a response.
	writeTimeout = 30 * time.Second
)

// events is a server stream whose responses are sent as server-sent events.
type events struct {
	w      http.ResponseWriter
	ctx    context.Context
	decode func(any) error
	// reconnects is set if the client is a browser's EventSource, which reconnects when an event stream ends, but gives up permanently
	// after any other response.
	reconnects bool
	// marksStart is set if an event without an entry needs startMark.
	marksStart bool

	mu    sync.Mutex // serializes events
	begun bool
	ended bool // the response is complete; no further writes are allowed
	alive *time.Timer
}

// lastEventKey is the context key for the Last-Event-ID header of a reconnecting client.
type lastEventKey struct{}

func newEvents(ctx context.Context, w http.ResponseWriter, r *http.Request, decode func(any) error) *events {
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		ctx = context.WithValue(ctx, lastEventKey{}, last)
	}
	return &events{w: w, ctx: ctx, decode: decode, reconnects: r.Header.Get("Accept") == "text/event-stream"}
}

func (e *events) Context() context.Context { return e.ctx }

// RecvMsg returns the request.
func (e *events) RecvMsg(into any) error {
	err := e.decode(into)
	if r, ok := into.(*millracev1.FollowRequest); ok {
		e.marksStart = r.After == "$" && r.EndField != ""
	}
	return err
}

// SendMsg sends a response.
func (e *events) SendMsg(response any) error {
	switch r := response.(type) {
	case *millracev1.FollowResponse:
		return e.write(e.appendFollowed(nil, r))
	case *millracev1.Job:
		return e.write(appendJob(nil, r))
	}
	return e.write(appendEvent(nil, "", response.(proto.Message)))
}

// appendJob appends the state of a job. It has no event ID, since a reconnect begins with the current state.
func appendJob(b []byte, job *millracev1.Job) []byte {
	b = appendEvent(b, "", job)
	switch {
	case job.GetBlocked():
		return appendEnd(b, xqreply.JobBlocked)
	case xqreply.Job{State: job.State}.Ongoing():
		return b
	}
	return appendEnd(b, job.State)
}

func appendEnd(b []byte, reason string) []byte {
	b = append(b, "event: end\nid: "+endEventID+"\ndata: {\"reason\": "...)
	return append(jsonbytes.AppendText(b, reason), "}\n\n"...)
}

// appendFollowed appends an event for each entry. A reconnecting browser sends the id of the last event. If there are no entries, it
// appends a position event.
func (e *events) appendFollowed(b []byte, f *millracev1.FollowResponse) []byte {
	if f.TrimmedAfter != "" {
		b = append(jsonbytes.AppendText(append(b, "event: trimmed\ndata: {\"after\": "...), f.TrimmedAfter), "}\n\n"...)
	}
	for _, entry := range f.Entries {
		b = appendEvent(b, entry.Id, entry)
	}
	switch {
	case f.End != "":
		b = appendEnd(b, f.End)
	case len(f.Entries) == 0 && e.marksStart:
		b = appendPosition(b, startMark+f.Position)
	case len(f.Entries) == 0:
		b = appendPosition(b, f.Position)
	}
	return b
}

// appendPosition appends an event that only sets the client's last event ID. Firefox ignores an event
// without a data field. The name hides it from onmessage, and the field has no colon, because simple
// clients parse each line that begins with "data:" as an entry.
func appendPosition(b []byte, id string) []byte {
	return append(b, "id: "+id+"\nevent: position\ndata\n\n"...)
}

func appendEvent(b []byte, id string, data proto.Message) []byte {
	if id != "" {
		b = append(append(append(b, "id: "...), id...), '\n')
	}
	b = appendMessage(append(b, "data: "...), data.ProtoReflect())
	return append(b, "\n\n"...)
}

func (e *events) write(text []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended {
		return context.Canceled
	}
	out := http.NewResponseController(e.w)
	_ = out.SetWriteDeadline(time.Now().Add(writeTimeout)) // per event; the server's deadline covers the whole response
	if !e.begun {
		e.begin()
		e.alive = time.AfterFunc(keepaliveEvery, e.keepAlive)
	}
	e.alive.Reset(keepaliveEvery)
	if _, err := e.w.Write(text); err != nil {
		return err
	}
	return out.Flush()
}

func (e *events) begin() {
	e.begun = true
	loopback.StreamHeader(e.w.Header(), "text/event-stream")
}

// keepAlive sends a comment, so that the client and proxies notice a broken connection.
func (e *events) keepAlive() {
	if e.ctx.Err() == nil {
		_ = e.write([]byte(":\n\n")) // an error recurs with the next event, or ends the request
	}
}

// end reports a call's error to the client. It sends an event if the stream has begun, or if an EventSource must be made to reconnect;
// otherwise it sends an error response. A call that ends without any event gets 204, which stops an EventSource.
func (e *events) end(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true
	switch {
	case e.begun:
		e.alive.Stop()
	case err != nil && e.reconnects && isTemporary(err):
		e.begin()
	case err != nil:
		fail(e.w, err)
		return
	default:
		e.w.Header().Set("Cache-Control", "no-store") // the same URL without Last-Event-ID has events
		e.w.WriteHeader(http.StatusNoContent)
	}
	if err == nil || errors.Is(e.ctx.Err(), context.Canceled) {
		return
	}
	_, _ = e.w.Write(append(appendMessage([]byte("event: failure\ndata: "), failureOf(err).ProtoReflect()), "\n\n"...))
}

// isTemporary reports whether a retry of the request may succeed.
func isTemporary(err error) bool {
	c := code(err)
	return c == codes.Unavailable || c == codes.ResourceExhausted
}

func (e *events) SetHeader(metadata.MD) error  { return nil }
func (e *events) SendHeader(metadata.MD) error { return nil }
func (e *events) SetTrailer(metadata.MD)       {}
