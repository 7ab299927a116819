package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// eventSummary matches the IDs of events, and the reason of an end event.
var eventSummary = regexp.MustCompile(`(?m)^id: (.*)|"reason": "(\w+)"`)

func TestAPIFollowEndsOverHTTP(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	for _, row := range []struct {
		name, query, last string
		then              string // commands that run after the response has begun
		want              string // empty for 204
	}{
		{"at the field", "s?end_field=done", "", "", "1-0 2-0 3-0 end field"},
		{"outside the filter", "s?end_field=done&filter=k=a", "", "", "1-0 3-0 end field"},
		{"within the filter", "s?end_field=done&filter=k=b", "", "", "2-0 3-0 end field"},
		{"after an earlier end", "s?end_field=done&after=3-0&filter=k=c", "", "", "5-0 end field"},
		{"reconnect before", "s?end_field=done", "2-0", "", "3-0 end field"},
		{"reconnect at", "s?end_field=done", "3-0", "", ""},
		{"reconnect past", "s?end_field=done", "4-0", "", ""},
		{"reconnect past with a filter", "s?end_field=done&filter=k=a", "4-0", "", ""},
		{"reconnect after an earlier end", "s?end_field=done&after=3-0", "4-0", "", "5-0 end field"},
		{"reconnect after the event", "other?end_field=done", "end", "", ""},
		{"new entries", "s?end_field=done&after=$", "", "XADD s 6 done 1", "(5-0 6-0 end field"},
		{"reconnect before new entries", "s?end_field=done&after=$", "(5-0", "XADD s 6 done 1", "(5-0 6-0 end field"},
		{"reopened before new entries", "s?end_field=done&after=(5-0", "", "XADD s 6 done 1", "5-0 6-0 end field"},
		{"reconnect at a new end", "s?end_field=done&after=$", "5-0", "", ""},
		{"not at false", "parts?end_field=done", "", "", "1-0 2-0 3-0 4-0 end field"},
		{"not at false within the filter", "parts?end_field=done&filter=k=a", "", "", "1-0 3-0 4-0 end field"},
		{"not at false outside the filter", "parts?end_field=done&filter=k=c", "", "", "4-0 end field"},
		{"reconnect after false", "parts?end_field=done", "2-0", "", "3-0 4-0 end field"},
		{"reconnect after false with a filter", "parts?end_field=done&filter=k=a", "1-0", "", "3-0 4-0 end field"},
		{"deleted", "s?end_on_delete=true&after=4-0", "", "DEL s", "5-0 end deleted"},
		{"expired", "s?end_on_delete=true&after=$&filter=k=a", "", "PEXPIRE s 1", "5-0 end deleted"},
		{"flushed", "s?end_on_delete=true&after=$", "", "FLUSHALL", "5-0 end deleted"},
		{"overwritten", "s?end_on_delete=true&after=$", "", "SET s v", "5-0 end deleted"},
		{"replaced", "s?end_on_delete=true&after=$", "", "XADD new 9 f v; RENAME new s", "5-0 end deleted"},
		{"trimmed", "s?end_on_delete=true&end_field=x&after=4-0", "", "XTRIM s MAXLEN 0; XADD s 6 x 1", "5-0 6-0 end field"},
		{"not yet created", "new?end_on_delete=true&end_field=x", "", "XADD new 1 x 1", "0-0 1-0 end field"},
		{"reconnect before the creation", "new?end_on_delete=true&end_field=x", "0-0", "XADD new 1 x 1", "0-0 1-0 end field"},
		{"a time before the creation", "new?end_on_delete=true&end_field=x&after=5", "", "XADD new 5 x 1", "4-18446744073709551615 5-0 end field"},
		{"deleted before the call", "gone?end_on_delete=true&after=1-0", "", "", "end deleted"},
		{"reconnect after a deletion", "gone?end_on_delete=true&end_field=x", "1-0", "", "end deleted"},
		{"reconnect after a replacement", "s?end_on_delete=true", "0-5", "", "end deleted"},
	} {
		t.Run(row.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
			defer cancel()
			node.MustDo(t, c, "FLUSHALL")
			for i, entry := range [][]any{{"k", "a"}, {"k", "b"}, {"k", "b", "done", ""}, {"k", "a"}, {"done", "a..b"}} {
				node.MustDo(t, c, append([]any{"XADD", "s", i + 1}, entry...)...)
			}
			doLines(t, c, "XADD parts 1 k a done false; XADD parts 2 k b done False; XADD parts 3 k a done FALSE; XADD parts 4 done 0")
			address := p.Console() + "/v1/streams/" + strings.Replace(row.query, "?", "/follow?", 1)
			r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, address, nil))(t)
			r.Header.Set("Last-Event-ID", row.last)
			response := must.Get(http.DefaultClient.Do(r))(t)
			defer response.Body.Close()
			doLines(t, c, row.then)
			body := string(must.Get(io.ReadAll(response.Body))(t))
			var seen []string
			for _, m := range eventSummary.FindAllStringSubmatch(body, -1) {
				seen = append(seen, m[1]+m[2])
			}
			if strings.Join(seen, " ") != row.want || (response.StatusCode == http.StatusNoContent) != (row.want == "") {
				t.Errorf("%s, want the events %q:\n%s", response.Status, row.want, body)
			}
		})
	}
}

func TestAPIFollowWithAFilterFindsTheEndAfterManyParts(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	const parts = "for i = 1, 2500 do redis.call('XADD', KEYS[1], i, 'done', tostring(i == 2400)) end return 1"
	node.MustDo(t, p.Client(), "EVAL", parts, 1, "s")

	request(t, "GET", p.Console()+"/v1/streams/s/follow?end_field=done&filter=k=a", "").want(t, 200, "id: 2400-0\n")
}

// followToEnd returns the remaining entries of a call that must end by itself, and the reason.
func followToEnd(t *testing.T, follow api.Streams_FollowClient) (entries []*api.Entry, end string) {
	t.Helper()
	for end == "" {
		response := must.Get(follow.Recv())(t)
		entries, end = append(entries, response.Entries...), response.End
	}
	if _, err := follow.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("after the end: %v", err)
	}
	return entries, end
}

func (a apiTopic) followsToEnd(ctx context.Context, t *testing.T) {
	for _, filter := range [][]string{nil, {"f=v"}} {
		follow := must.Get(a.streams.Follow(ctx, &api.FollowRequest{Stream: a.name, After: "$", Filter: filter, EndField: "done", EndOnDelete: true}))(t)
		entries := must.Get(follow.Recv())(t).Entries
		ids := a.add(t, fmt.Sprint("0123", len(filter)))
		for len(entries) < len(ids) {
			entries = append(entries, must.Get(follow.Recv())(t).Entries...)
		}
		last := must.Get(a.streams.Append(ctx, &api.AppendRequest{Stream: a.name, Fields: fields("k", "1", "done", "")}))(t).Id
		rest, end := followToEnd(t, follow)
		wantSameIDs(t, append(entries, rest...), append(ids, last))
		reconnect := request(t, "GET", a.p.Console()+"/v1/streams/"+a.name+"/follow?end_field=done", "", "Last-Event-ID: "+last)
		if end != "field" || reconnect.StatusCode != http.StatusNoContent {
			t.Errorf("the end is %q, and a reconnect gets %s", end, reconnect.Status)
		}
	}
	follow := must.Get(a.streams.Follow(ctx, &api.FollowRequest{Stream: a.name, After: "$", EndOnDelete: true}))(t)
	must.Get(follow.Recv())(t)
	must.Get(a.streams.Delete(ctx, &api.DeleteStreamRequest{Stream: a.name}))(t)
	if _, end := followToEnd(t, follow); end != "deleted" {
		t.Errorf("the end is %q", end)
	}
}

// Firefox ignores the ID of an event without a data field, and onmessage receives each event without a name.
func TestAPIFollowReportsItsStartInANamedEvent(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "XADD", "s", 1, "f", "v")
	response := must.Get(http.Get(p.Console() + "/v1/streams/s/follow?after=$&end_on_delete=true"))(t)
	defer response.Body.Close()
	node.MustDo(t, c, "DEL", "s")
	if events := must.Get(io.ReadAll(response.Body))(t); !strings.HasPrefix(string(events), "id: 1-0\nevent: position\ndata\n\n") {
		t.Errorf("the events are %q", events)
	}
}
