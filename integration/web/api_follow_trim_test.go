package web

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A Follow call that resumes after an entry reports when the stream was trimmed past that entry, because entries may be missing.
func TestAPIFollowReportsATrim(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c, streams := p.Client(), api.NewStreamsClient(grpcTo(t, p.Console()))
	for _, id := range []string{"1-0", "2-0", "3-0", "4-0"} {
		node.MustDo(t, c, "XADD", "s", id, "f", "v")
	}
	node.MustDo(t, c, "XTRIM", "s", "MINID", "3-0")
	node.MustDo(t, c, "XADD", "gone", "1-0", "f", "v")
	node.MustDo(t, c, "XADD", "gone", "2-0", "f", "v")
	node.MustDo(t, c, "XTRIM", "gone", "MAXLEN", 0)
	for _, stream := range []string{"held", "deleted"} {
		for _, id := range []string{"1-0", "2-0", "3-0"} {
			node.MustDo(t, c, "XADD", stream, id, "f", "v")
		}
		node.MustDo(t, c, "XGROUP", "CREATE", stream, "g", 0)
		node.MustDo(t, c, "XQ.SET", stream, "GROUP", "g", "ACKWAIT", 600_000)
		node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "c", "STREAMS", stream, ">")
		node.MustDo(t, c, "XACK", stream, "g", "2-0")
	}
	node.MustDo(t, c, "XQ.SET", "deleted", "MAXLEN", 10)
	node.MustDo(t, c, "XDEL", "deleted", "2-0")
	node.MustDo(t, c, "XQ.SET", "held", "MAXLEN", 1)
	waittest.Until(t, "the finished job is trimmed", func() bool { return c.XLen(t.Context(), "held").Val() == 2 })
	for _, row := range []struct{ stream, after, trimmed, next string }{
		{"held", "1-0", "1-0", "3-0"},
		{"held", "2-0", "", "3-0"},
		{"deleted", "1-0", "", "3-0"},
		{"s", "1-0", "1-0", "3-0"},
		{"s", "3-0", "", "4-0"},
		{"s", "4-0", "", ""},
		{"s", "", "", "3-0"},
		{"s", "0-0", "", "3-0"},
		{"s", "$", "", ""},
		{"gone", "1-0", "1-0", ""},
		{"gone", "2-0", "", ""},
		{"none", "1-0", "", ""},
	} {
		answer := must.Get(must.Get(streams.Follow(t.Context(), &api.FollowRequest{Stream: row.stream, After: row.after}))(t).Recv())(t)
		next := ""
		if len(answer.Entries) > 0 {
			next = answer.Entries[0].Id
		}
		if answer.TrimmedAfter != row.trimmed || next != row.next {
			t.Errorf("%s after %q: trimmed after %q, and continues with %q; want %q and %q", row.stream, row.after, answer.TrimmedAfter, next, row.trimmed, row.next)
		}
	}

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.Console()+"/v1/streams/s/follow", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Last-Event-ID", "1-0")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var lines []string
	for in := bufio.NewScanner(resp.Body); len(lines) < 4 && in.Scan(); {
		lines = append(lines, in.Text())
	}
	if text := strings.Join(lines, "\n"); text != "event: trimmed\ndata: {\"after\": \"1-0\"}\n\nid: 3-0" {
		t.Errorf("a page gets %q", text)
	}
}
