package server_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/servertest"
)

// guests are users with rights of one kind each. A cell of rooms is for one of them, in this order.
var guests = []struct{ name, rules string }{
	{"reader", "%R~* &* +@all"},
	{"ours", "~ours:* &* +@all"},
	{"channel", "~* &news +@all"},
	{"careful", "~* &* +@all -@dangerous"},
	{"selector", "+@connection +@transaction (+@read ~ours:*) (+publish &news)"},
	{"viewer", "+millrace|overview"},
}

// rooms are what users try to do, by each way into the node. A "+" in allowed stands for a user who may do it.
var rooms = []struct{ door, does, allowed string }{
	//                                       reader, ours, channel, careful, selector, viewer
	{"command", "GET ours:text", "+++++-"},
	{"command", "GET their:text", "+-++--"},
	{"command", "SET ours:text hush", "-+++--"},
	{"command", "SET their:text hush", "--++--"},
	{"command", "GETEX their:text", "--++--"},
	{"command", "COPY their:text ours:copy REPLACE", "--++--"},
	{"command", "SORT_RO ours:list BY nosort GET their:*", "+-+---"},
	{"command", "ZADD their:scores INCR 0 a", "--++--"},
	{"command", "ZRANGESTORE ours:scores their:scores 0 -1", "--++--"},
	{"command", "SORT_RO ours:list", "+++-+-"},
	{"command", "XCLAIM their:jobs crew ann 0 0-1", "--++--"},
	{"command", "OBJECT ENCODING their:text", "+-++--"},
	{"command", "PUBLISH news hush", "+++++-"},
	{"command", "PUBLISH other hush", "++-+--"},
	{"command", "KEYS *", "+++-+-"},
	{"command", "SCAN 0", "+++++-"},
	{"command", "CONFIG GET timeout", "+++---"},
	{"command", "SWAPDB 7 8", "+++---"},
	{"command", "ACL SETUSER nobody", "+++---"},
	{"command", "ACL LOG", "+++---"},
	{"command", "INFO server", "+++---"},
	{"command", "MILLRACE OVERVIEW", "+++--+"},
	{"command", "MILLRACE STREAM their:jobs", "+-++--"},
	{"backup", "MILLRACE BACKUP FAST", "+++---"},

	{"EXEC", "GET their:text", "+-++--"},
	{"EXEC", "SET their:text hush", "--++--"},
	{"EXEC", "PUBLISH other hush", "++-+--"},
	{"EXEC", "KEYS *", "+++-+-"},

	{"script", "GET ours:text", "++++--"},
	{"script", "GET their:text", "+-++--"},
	{"script", "SET their:text hush", "--++--"},
	{"script", "PUBLISH other hush", "++-+--"},
	{"script", "SORT_RO their:list", "+-+---"},

	{"blocked", "BLPOP ours:none 0.001", "-+++--"},
	{"blocked", "BLPOP ours:none their:none 0.001", "--++--"},
	{"blocked", "XREAD BLOCK 1 STREAMS their:jobs $", "+-++--"},
	{"blocked", "XREADGROUP GROUP crew ann BLOCK 1 STREAMS their:jobs >", "+-++--"},

	{"HTTP", "GET /v1/streams/ours:jobs/entries", "+++++-"},
	{"HTTP", "GET /v1/streams/their:jobs/entries", "+-++--"},
	{"HTTP", "POST /v1/streams/their:jobs/entries", "--++--"},
	{"HTTP", "POST /v1/channels/other/messages", "++-+--"},
	{"HTTP", "GET /v1/nodes", "+++--+"},

	{"gRPC", "Read ours:jobs", "+++++-"},
	{"gRPC", "Read their:jobs", "+-++--"},
	{"gRPC", "Append their:jobs", "--++--"},
	{"gRPC", "Publish other", "++-+--"},

	{"console", "GET /", "+++--+"},
	{"console", "GET /key?key=ours:text", "+++++-"},
	{"console", "GET /key?key=their:text", "+-++--"},
	{"console", "GET /stream?key=their:jobs", "+-++--"},
	{"console", "POST /run GET their:text", "+-++--"},
	{"console", "POST /run CONFIG GET timeout", "+++---"},

	{"metrics", "ours:jobs", "+++---"},
	{"metrics", "their:jobs", "+-+---"},
}

var refusals = regexp.MustCompile(`(?i)NOPERM|no permissions|ACL permissions|ACL failure|PermissionDenied|may not run|^403 `)

// What a user may do does not depend on the way in.
func TestOneDoorAfterAnother(t *testing.T) {
	t.Parallel()
	p := start(t, servertest.OnHTTP("auto"))
	c := p.dial(t)
	for _, key := range []string{"ours", "their"} {
		c.Must(t, "SET "+key+":text hush")
		c.Must(t, "RPUSH "+key+":list 1")
		c.Must(t, "XADD "+key+":jobs 0-1 f hush")
		c.Must(t, "XGROUP CREATE "+key+":jobs crew 0")
	}
	calls, err := grpc.NewClient(p.http, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	defer calls.Close()
	for i, guest := range guests {
		c.Must(t, "ACL SETUSER "+guest.name+" on >x "+guest.rules)
		g := &visitor{t, p, guest.name, p.dial(t), calls}
		g.Must(t, "AUTH "+guest.name+" x")
		for _, room := range rooms {
			said := g.enter(room.door, room.does)
			if allowed := !refusals.MatchString(said); allowed != (room.allowed[i] == '+') {
				t.Errorf("%s: %s by %s: allowed %v: %.300s", room.door, room.does, guest.name, allowed, said)
			}
		}
	}
}

// visitor is a user who tries all ways in.
type visitor struct {
	t    *testing.T
	p    *node
	name string
	*servertest.Client
	calls *grpc.ClientConn
}

// enter returns what the node says to the user at a door.
func (v *visitor) enter(door, does string) string {
	switch door {
	case "EXEC":
		v.Do(v.t, "MULTI")
		return fmt.Sprint(v.Do(v.t, does), " ", v.Do(v.t, "EXEC"))
	case "script":
		must.OK(v.t, v.SendWords(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, strings.Fields(does)...)...))
		got, err := v.Next()
		return fmt.Sprint(got, err)
	case "HTTP", "console":
		method, path, _ := strings.Cut(does, " ")
		return v.ask(method, path)
	case "metrics":
		if page := v.ask("GET", "/metrics"); !strings.Contains(page, `stream="`+does+`"`) {
			return "403 its name is not there: " + page
		}
		return ""
	case "gRPC":
		return v.call(does)
	}
	return fmt.Sprint(v.Do(v.t, does))
}

func (v *visitor) ask(method, path string) string {
	path, command, _ := strings.Cut(path, " ")
	body, kind := `{"f": "hush"}`, "application/json"
	switch {
	case path == "/run":
		body, kind = url.Values{"command": {command}}.Encode(), "application/x-www-form-urlencoded"
	case strings.HasSuffix(path, "/messages"):
		body = `{"data": "hush"}`
	}
	r, err := http.NewRequest(method, "http://"+v.p.http+path, strings.NewReader(body))
	must.OK(v.t, err)
	r.SetBasicAuth(v.name, "x")
	r.Header.Set("Content-Type", kind)
	if path == "/run" {
		r.Header.Set("Accept", "text/plain")
	}
	answer, err := http.DefaultClient.Do(r)
	must.OK(v.t, err)
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	must.OK(v.t, err)
	return answer.Status + " " + string(page)
}

func (v *visitor) call(does string) string {
	login := "Basic " + base64.StdEncoding.EncodeToString([]byte(v.name+":x"))
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(v.t.Context(), "authorization", login), waittest.Patience)
	defer cancel()
	name, of, _ := strings.Cut(does, " ")
	var err error
	switch name {
	case "Read":
		_, err = api.NewStreamsClient(v.calls).Read(ctx, &api.ReadRequest{Stream: of})
	case "Append":
		_, err = api.NewStreamsClient(v.calls).Append(ctx, &api.AppendRequest{Stream: of, Fields: []*api.Field{{Name: "f", Value: []byte("hush")}}})
	case "Publish":
		_, err = api.NewMessagesClient(v.calls).Publish(ctx, &api.PublishRequest{Channel: of, Data: []byte("hush")})
	}
	return fmt.Sprint(err)
}
