package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/resp/wire"
)

// inRESP2 plays transcripts in the protocol whose replies the manual shows.
type inRESP2 struct{ *commandstest.TCP }

func (inRESP2) Protocols(int) []wire.Proto    { return []wire.Proto{wire.RESP2} }
func (inRESP2) Differs(string, string) string { return "" }
func (inRESP2) Crossed(string, string)        {}

func TestSessionsOfDeliveryRules(t *testing.T) {
	t.Parallel()
	target := got(commandstest.DialTarget(serve(t, t.TempDir()).Addr))(t)
	defer target.Close()
	for _, name := range []string{"routing", "tenants"} {
		session, path := "== "+name+"\n", filepath.Join(t.TempDir(), name+".txt")
		for line := range strings.Lines(string(got(os.ReadFile("../docs/build/" + name + ".md"))(t))) {
			if text, is := strings.CutPrefix(line, "    "); is {
				session += text
			}
		}
		if err := os.WriteFile(path, []byte(session), 0o600); err != nil || strings.Count(session, "\n> ") < 10 {
			t.Fatal(err, session)
		}
		commandstest.Play(t, path, inRESP2{target})
	}
}

// Comparing an entry that is this large exhausts a step.
func TestReadWithoutBlockTakesSeveralSteps(t *testing.T) {
	t.Parallel()
	c := serve(t, t.TempDir(), "--partitions", "2").client()
	set := []any{"XQ.SET", "a", "GROUP", "g"}
	for i := range 64 {
		set = append(set, "FILTER", "k", i)
	}
	for range 20 {
		mustDo(t, c, "XADD", "a", "*", "k", strings.Repeat("x", 256<<10))
	}
	id := mustDo(t, c, "XADD", "a", "*", "k", 7).(string)
	mustDo(t, c, "XGROUP", "CREATE", "a", "g", "$")
	mustDo(t, c, "XGROUP", "CREATE", "b", "g", "0", "MKSTREAM") // in the other partition
	mustDo(t, c, set...)
	for _, streams := range [][]any{{"a", ">"}, {"b", "a", ">", ">"}} {
		mustDo(t, c, "XGROUP", "SETID", "a", "g", "0")
		reply := mustDo(t, c, append([]any{"XREADGROUP", "GROUP", "g", "c", "STREAMS"}, streams...)...)
		if !strings.Contains(fmt.Sprint(reply), id) {
			t.Errorf("%v: got %v", streams, reply)
		}
	}
}

func TestAPIFiltersAndPause(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	conn, c, ctx := grpcTo(t, p.console()), p.client(), t.Context()
	streams, groups, filter := api.NewStreamsClient(conn), api.NewGroupsClient(conn), []string{"type=order.*"}
	follow := got(streams.Follow(ctx, &api.FollowRequest{Stream: "s", Filter: filter}))(t)
	got(follow.Recv())(t)
	for i, kind := range []string{"user.new", "order.paid", "user.gone"} {
		mustDo(t, c, "XADD", "s", i+1, "type", kind)
	}
	read := got(streams.Read(ctx, &api.ReadRequest{Stream: "s", Filter: filter, NewestFirst: true, Count: 1}))(t)
	for _, entries := range [][]*api.Entry{got(follow.Recv())(t).Entries, read.Entries} {
		if len(entries) != 1 || entries[0].Id != "2-0" || read.Next != "1-0" {
			t.Errorf("got %v, and the next page at %q", entries, read.Next)
		}
	}
	if _, err := streams.Read(ctx, &api.ReadRequest{Stream: "s", Filter: []string{"type"}}); status.Code(err).String() != "InvalidArgument" {
		t.Errorf("a filter without a pattern: %v", err)
	}
	mustDo(t, c, "XGROUP", "CREATE", "s", "g", "0")
	got(groups.Pause(ctx, &api.PauseRequest{Stream: "s", Group: "g"}))(t)
	paused := got(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t).Rules
	got(groups.Resume(ctx, &api.ResumeRequest{Stream: "s", Group: "g"}))(t)
	resumed := got(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t).Rules
	if !paused.Paused || paused.BlockedBy != "paused" || resumed.Paused {
		t.Errorf("paused: %v; resumed: %v", paused, resumed)
	}
}
