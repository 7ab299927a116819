package web

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// doLines runs commands that are separated by semicolons.
func doLines(t *testing.T, c goredis.Client, lines string) {
	t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		var args []any
		for word := range strings.FieldsSeq(line) {
			args = append(args, word)
		}
		if args != nil {
			node.MustDo(t, c, args...)
		}
	}
}

// Each call that appends sets the TTL if, and only if, it adds an entry.
func TestAPIAppendSetsTTLOnlyWithAnEntry(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c, streams := p.Client(), api.NewStreamsClient(grpcTo(t, p.Console()))
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Basic c2hvcDpzZXNhbWU=")
	calls := map[string]func(*api.AppendRequest) error{
		"Append": func(r *api.AppendRequest) error {
			_, err := streams.Append(ctx, r)
			return err
		},
		"AppendBatch": func(r *api.AppendRequest) error {
			e := &api.NewEntry{Fields: r.Fields, IdempotencyKey: r.IdempotencyKey}
			_, err := streams.AppendBatch(ctx, &api.AppendBatchRequest{
				Stream: r.Stream, Producer: r.Producer, MaxLength: r.MaxLength, TtlMs: r.TtlMs, Entries: []*api.NewEntry{e, e},
			})
			return err
		},
		"AppendStream": func(r *api.AppendRequest) error {
			stream := must.Get(streams.AppendStream(ctx))(t)
			if err := stream.Send(r); err != nil {
				return err
			}
			f := must.Get(stream.Recv())(t).Failure
			var code grpccodes.Code
			_ = code.UnmarshalJSON(fmt.Appendf(nil, "%q", f.GetCode())) // stays OK without a failure
			return status.Error(code, f.GetMessage())
		},
	}
	const hour = 3_600_000
	for _, row := range []struct {
		name, before, rights, key string
		ttl                       int64
		fields                    int
		code                      grpccodes.Code
		text                      string
		sets                      bool
	}{
		{name: "new stream", ttl: hour, sets: true},
		{name: "new stream with a key", key: "a", ttl: hour, sets: true},
		{name: "renewal", before: "XADD @ * f v; PEXPIRE @ 600000", ttl: hour, sets: true},
		{name: "huge IDs", before: "XADD @ 18446744073709551614-9 f v", key: "a", ttl: hour, sets: true},
		{name: "most fields", key: "a", ttl: hour, fields: 3899, sets: true},
		{name: "longest", ttl: math.MaxInt64 / 2, sets: true},
		{name: "no XINFO without a producer", rights: "-xinfo", ttl: hour, sets: true},
		{name: "duplicate", before: "XADD @ IDMP p a * f v", key: "a", ttl: hour},
		{name: "duplicate of a trimmed entry", before: "XADD @ IDMP p a * f v; XADD @ MAXLEN 0 * f v", key: "a", ttl: hour},
		{name: "full", before: "XADD @ * f v; XQ.SET @ REFUSE 1", ttl: hour, code: grpccodes.ResourceExhausted},
		{name: "wrong type", before: "SET @ v", ttl: hour, code: grpccodes.FailedPrecondition},
		{name: "topic", before: "XQ.TOPIC @ SHARDS 2", ttl: hour, code: grpccodes.InvalidArgument, text: "ttl_ms is not supported on a topic"},
		{name: "topic with a key", before: "XQ.TOPIC @ SHARDS 2", key: "a", ttl: hour, code: grpccodes.InvalidArgument, text: "ttl_ms is not"},
		{name: "negative", ttl: -1, code: grpccodes.InvalidArgument, text: "ttl_ms"},
		{name: "overflow", ttl: math.MaxInt64, code: grpccodes.InvalidArgument, text: "ttl_ms"},
		{name: "too many fields", ttl: hour, fields: 3900, code: grpccodes.InvalidArgument, text: "3900 fields"},
		{name: "no PEXPIRE", rights: "-pexpire", ttl: hour, code: grpccodes.PermissionDenied, text: "ttl_ms needs"},
		{name: "no XADD", rights: "-xadd", ttl: hour, code: grpccodes.PermissionDenied, text: "ttl_ms needs"},
		{name: "no EVAL", rights: "-eval", ttl: hour, code: grpccodes.PermissionDenied, text: "ttl_ms needs"},
		{name: "no XINFO", rights: "-xinfo", key: "a", ttl: hour, code: grpccodes.PermissionDenied, text: "ttl_ms needs"},
		{name: "no key", rights: "resetkeys", ttl: hour, code: grpccodes.PermissionDenied},
	} {
		doLines(t, c, "ACL SETUSER shop reset on >sesame ~* +multi +exec +eval +xadd +pexpire +xinfo|stream "+row.rights)
		for call, add := range calls {
			stream := call + ":" + strings.ReplaceAll(row.name, " ", "-")
			doLines(t, c, strings.ReplaceAll(row.before, "@", stream))
			r := &api.AppendRequest{Stream: stream, TtlMs: row.ttl, IdempotencyKey: row.key, Fields: slices.Repeat(fields("f", "v"), row.fields+1)}
			if row.key != "" {
				r.Producer = "p"
			}
			before := c.XLen(ctx, stream).Val()
			if err := add(r); status.Code(err) != row.code || !strings.Contains(fmt.Sprint(err), row.text) {
				t.Errorf("%s: %v, want %v with %q", stream, err, row.code, row.text)
			}
			ttl, added := node.MustDo(t, c, "PTTL", stream).(int64), c.XLen(ctx, stream).Val() > before
			if added != row.sets || row.sets && ttl < hour/2 || !row.sets && ttl >= 0 {
				t.Errorf("%s: the TTL is %d; an entry was added: %v", stream, ttl, added)
			}
		}
	}
}

// FULL promises that nothing was added, so a batch that reaches the limit midway must not return it.
func TestAPIBatchThatFillsAStreamIsNotReportedAsRejected(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c, streams := p.Client(), api.NewStreamsClient(grpcTo(t, p.Console()))
	doLines(t, c, "XADD jobs * f v; XQ.SET jobs REFUSE 2")
	e := &api.NewEntry{Fields: fields("f", "v")}
	for _, want := range []string{"only some entries", "FULL"} {
		_, err := streams.AppendBatch(t.Context(), &api.AppendBatchRequest{Stream: "jobs", Entries: []*api.NewEntry{e, e}})
		isRejected := status.Code(err) == grpccodes.ResourceExhausted
		if isRejected != (want == "FULL") || !isRejected && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
