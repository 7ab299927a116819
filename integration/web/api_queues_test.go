package web

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// apiStep is an HTTP request below a stream's path, with the status and a part of its response.
type apiStep struct {
	request, body string
	status        int
	want          string
}

// playAPI sends the requests in order. @ stands for the stream's name.
func playAPI(t *testing.T, p *node.Server, stream string, steps []apiStep, header ...string) {
	t.Helper()
	for _, step := range steps {
		method, path, _ := strings.Cut(step.request, " ")
		body, want := strings.ReplaceAll(step.body, "@", stream), strings.ReplaceAll(step.want, "@", stream)
		r := request(t, method, p.Console()+"/v1/streams/"+stream+"/"+path, body, header...)
		if r.StatusCode != step.status || !strings.Contains(string(r.body), want) {
			t.Errorf("%s: %s %s: %s %swant %d with %s", stream, step.request, body, r.Status, r.body, step.status, want)
		}
	}
}

const getSettings, setSettings = "GET groups/g/settings", "POST groups/g/settings"

var settingsSteps = []apiStep{
	{setSettings, `{"settings": {"ack_wait_ms": 60000}}`, 404, ""},
	{"PUT groups/g", "", 200, ""},
	{getSettings, "", 200, `{"filter": []}`},
	{setSettings, ``, 400, "changes nothing"},
	{setSettings, `{"settings": {"dead_letter_stream": "{@}.x"}}`, 400, "dead_letter_stream needs max_deliveries"},
	{setSettings, `{"settings": {"max_deliveries": 3}}`, 400, `"max_deliveries needs ack_wait_ms, which`},
	{setSettings, `{"settings": {"backoff_longest_ms": 5000}}`, 400, `"backoff_longest_ms needs ack_wait_ms`},
	{setSettings, `{"settings": {"ack_wait_ms": 100, "backoff_first_ms": 6, "backoff_longest_ms": 5}}`, 400, "(6), backoff_longest_ms (5): the first backoff exceeds"},
	{setSettings, `{"settings": {"ack_wait_ms": 100, "backoff_first_ms": 60001}}`, 400, "backoff_longest_ms (60000): the first backoff exceeds"},
	{setSettings, `{"settings": {"ack_wait_ms": 100, "backoff_longest_ms": 999}}`, 400, "backoff_first_ms (1000), backoff_longest_ms (999)"},
	{setSettings, `{"settings": {"ack_wait_ms": 0}}`, 400, "ack_wait_ms is from 100"},
	{setSettings, `{"settings": {"ack_wait_ms": 60000, "max_deliveries": 3}}`, 200, ""},
	{getSettings, "", 200, `{"ack_wait_ms": 60000, "max_deliveries": 3, "dead_letter_stream": "{@}.dead", "filter": []}`},
	{setSettings, `{"unset": ["ack_wait_ms"]}`, 400, "ack_wait_ms cannot be unset while"},
	{setSettings, `{"settings": {"dead_letter_stream": "@"}}`, 400, "its own dead_letter_stream"},
	{setSettings, `{"settings": {"dead_letter_stream": "{@}.x", "backoff_first_ms": 0, "exclusive": true, "filter": ["a=b=c", "d=>"]}}`, 200, ""},
	{setSettings, `{"settings": {"max_deliveries": 4, "exclusive": false}}`, 200, ""},
	{setSettings, `{"settings": {"rate": 5}}`, 400, "rate needs rate_window_ms"},
	{setSettings, `{"settings": {"rate": 5, "rate_window_ms": 0, "per_shard": true}}`, 400, "rate_window_ms is from 1"},
	{setSettings, `{"settings": {"batch": 5}}`, 400, "batch needs order_by"},
	{setSettings, `{"settings": {"filter": ["a"]}}`, 400, "field=pattern"},
	{setSettings, `{"settings": {"expire_ms": 5}, "unset": ["expire_ms"]}`, 400, "expire_ms is named twice"},
	{setSettings, `{"unset": ["ACKWAIT"]}`, 400, "expected one of ack_wait_ms"},
	{getSettings, "", 200, `{"ack_wait_ms": 60000, "backoff_first_ms": 0, "backoff_longest_ms": 60000, "max_deliveries": 4, ` +
		`"dead_letter_stream": "{@}.x", "filter": ["a=b=c", "d=>"]}`},
	{setSettings, `{"settings": {"per_shard": false}, "unset": ["filter", "backoff_first_ms", "backoff_longest_ms", "dead_letter_stream"]}`, 200, ""},
	{getSettings, "", 200, `{"ack_wait_ms": 60000, "filter": []}`},
	{"GET groups/other/settings", "", 404, "NOGROUP"},

	{"POST retention", `{"retention": {"max_length": 0}}`, 400, "max_length 0 needs acknowledged_only"},
	{"POST retention", `{"retention": {"max_length": 0, "acknowledged_only": true, "max_age_ms": 9}}`, 200, ""},
	{"POST retention", `{"retention": {"max_bytes": 7}, "unset": ["max_age_ms"]}`, 200, ""},
	{"GET retention", "", 200, `{"max_length": 0, "max_bytes": 7, "acknowledged_only": true}`},
	{"POST retention", `{"unset": ["max_length", "max_bytes", "acknowledged_only"]}`, 200, ""},
	{"GET retention", "", 200, `{}`},
}

var scheduleSteps = []apiStep{
	{"GET schedules", "", 200, `{"schedules": [], "next": ""}`},
	{"PUT schedules/a", `{"at": "2100-01-01T01:00:00+01:00", "fields": {"n": 1}}`, 200, `"created": true`},
	{"PUT schedules/a", `{"delay_ms": 0, "if_absent": true, "fields": {"n": 2}}`, 200, `"created": false`},
	{"PUT schedules/%ff", `{"at": 4102444800000, "every_ms": 1000, "fields": {"n": 3}}`, 200, `"created": true`},
	{"PUT schedules/z", `{"every_ms": 3600000, "fields": {"n": 4}}`, 200, `"created": true`},
	{"GET schedules?count=1", "", 200, `[{"name": "z"`},
	{"DELETE schedules/z", "", 200, `"canceled": true`},
	{"DELETE schedules/z", "", 200, `"canceled": false`},
	{"GET schedules?count=1", "", 200, `[{"name": "a", "fields": {"n": "1"}, "due_ms": 4102444800000, "every_ms": 0, "cron": "", "time_zone": ""}], "next": "4102444800000.YQ"`},
	{"GET schedules?count=1&after=4102444800000.YQ", "", 200, `{"n": "3"}, "due_ms": 4102444800000, "every_ms": 1000, "cron": "", "time_zone": ""}], "next": ""`},
	{"GET schedules?after=a", "", 400, "after must be"},
	{"PUT schedules/x", `{"delay_ms": 1}`, 400, "fields must"},
	{"PUT schedules/x", `{"fields": {"n": 1}}`, 400, "specify when"},
	{"PUT schedules/x", `{"at": "noon", "fields": {"n": 1}}`, 400, "at must be"},
	{"PUT schedules/x", `{"at": 5, "delay_ms": 0, "fields": {"n": 1}}`, 400, "at cannot be combined with delay_ms"},
	{"PUT schedules/x", `{"delay_ms": -1, "fields": {"n": 1}}`, 400, "delay_ms is 0 or more"},
	{"PUT schedules/x", `{"every_ms": -1, "fields": {"n": 1}}`, 400, "every_ms is 1000 or more"},
	{"PUT schedules/%ff", `{"every_ms": 1000, "keep_due": true, "fields": {"n": 5}}`, 200, `"created": false`},
	{"GET schedules", "", 200, `{"n": "5"}, "due_ms": 4102444800000`},
	{"PUT schedules/c", `{"cron": "0 9 1 1 *", "time_zone": "Europe/Berlin", "fields": {"n": 6}}`, 200, `"created": true`},
	{"GET schedules", "", 200, `"every_ms": 0, "cron": "0 9 1 1 *", "time_zone": "Europe/Berlin"}`},
	{"DELETE schedules/c", "", 200, `"canceled": true`},
	{"PUT schedules/x", `{"cron": "0 0 * * *", "every_ms": 1000, "fields": {"n": 1}}`, 400, "cron cannot be combined with every_ms"},
	{"PUT schedules/x", `{"cron": "*", "fields": {"n": 1}}`, 400, "cron must be a rule"},
	{"PUT schedules/x", `{"cron": "0 0 30 2 *", "fields": {"n": 1}}`, 400, "never fires"},
	{"PUT schedules/x", `{"cron": "0 0 * * *", "time_zone": "AT", "fields": {"n": 1}}`, 400, `unknown time zone \"AT\"`},
	{"PUT schedules/x", `{"delay_ms": 5, "time_zone": "UTC", "fields": {"n": 1}}`, 400, "time_zone requires cron"},
	{"PUT schedules/x", `{"delay_ms": 5, "keep_due": true, "fields": {"n": 1}}`, 400, "keep_due requires every_ms"},
	{"PUT schedules/now", `{"delay_ms": 0, "fields": {"due": 1}}`, 200, ""},
	{"GET follow?end_field=due", "", 200, `{"due": "1"}`},
}

// redrives fails two new entries of a stream that settingsSteps has configured, and redrives them one by one.
func redrives(t *testing.T, p *node.Server, stream string) {
	t.Helper()
	playAPI(t, p, stream, []apiStep{
		{"POST groups/g/redrive", "", 400, "has no dead-letter stream"},
		{"POST groups/other/redrive", "", 404, ""},
		{setSettings, `{"settings": {"max_deliveries": 1}}`, 200, ""},
		{"PUT groups/g/position", `{"after": "2099-01-01T00:00:00Z"}`, 400, "is in the future"},
		{"PUT groups/g/position", `{"after": "18446744073709551615"}`, 400, "is in the future"},
		{"PUT groups/late", `{"after": "2099-01-01T00:00:00Z"}`, 400, "is in the future"},
		{"POST trim", `{"before": "2099-01-01T00:00:00Z"}`, 400, "is in the future"},
		{"PUT groups/g/position", fmt.Sprintf(`{"after": "%d"}`, time.Now().UnixMilli()+30_000), 200, ""}, // skips no later entry
		{"POST groups/g/redrive", `{"count": 1001}`, 400, "count is from 1 to 1000"},
		{"POST batches", `{"entries": [{"fields": {"k": 1}}, {"fields": {"k": 1}}]}`, 200, ""},
	})
	ctx, groups := t.Context(), api.NewGroupsClient(grpcTo(t, p.Console()))
	read := func() (ids []string) {
		for _, d := range must.Get(groups.Read(ctx, &api.ReadGroupRequest{Stream: stream, Group: "g", Consumer: "c"}))(t).Deliveries {
			ids = append(ids, d.Id)
		}
		return ids
	}
	ids := read()
	must.Get(groups.Release(ctx, &api.ReleaseRequest{Stream: stream, Group: "g", Consumer: "c", Ids: ids, Fatal: true}))(t)
	none := must.Get(groups.Redrive(ctx, &api.RedriveRequest{Stream: stream, Group: "g", To: "2000-01-01T00:00:00Z"}))(t)
	first := must.Get(groups.Redrive(ctx, &api.RedriveRequest{Stream: stream, Group: "g", Count: 1}))(t)
	rest := must.Get(groups.Redrive(ctx, &api.RedriveRequest{Stream: stream, Group: "g", From: first.Next, DeadLetterStream: "{" + stream + "}.dead"}))(t)
	if none.Moved != 0 || first.Moved != 1 || first.Next == "" || rest.Moved != 1 || rest.Next != "" {
		t.Errorf("%s: redrove %v, %v and %v", stream, none, first, rest)
	}
	if again := read(); len(ids) != 2 || !slices.Equal(again, ids) {
		t.Errorf("%s: %q failed, and %q were delivered again", stream, ids, again)
	}
}

func TestAPIManagesQueues(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--partitions", "2")
	doLines(t, p.Client(), "XQ.TOPIC topic SHARDS 4 KEY k")
	for _, stream := range []string{"plain", "topic"} {
		playAPI(t, p, stream, settingsSteps)
		playAPI(t, p, stream, scheduleSteps)
		redrives(t, p, stream)
	}
	playAPI(t, p, "topic", []apiStep{
		{setSettings, `{"settings": {"max_in_flight": 5}}`, 400, "add per_shard"},
		{setSettings, `{"settings": {"order_by": "RATE"}}`, 400, "order_by on a topic must name its KEY, 'k', not 'RATE'"},
		{setSettings, `{"settings": {"max_in_flight": 5, "per_shard": true}}`, 200, ""},
		{getSettings, "", 200, `"max_in_flight": 5, "filter": [], "per_shard": true}`},
		{"PUT schedules/twin", `{"at": 4000000000000, "fields": {"k": 0}}`, 200, ""},
		{"PUT schedules/twin", `{"at": 4000000000000, "fields": {"k": 1}}`, 200, ""},
		{"GET schedules?count=1", "", 200, `}, {"name": "twin"`},
		{"GET schedules?count=1", "", 200, `"next": "4000000000000.`},
	})

	doLines(t, p.Client(), "ACL SETUSER shop on >sesame ~plain ~{plain}.dead +xq.alter +xq.schedule +xq.redrive")
	playAPI(t, p, "plain", []apiStep{
		{setSettings, `{"settings": {"ack_wait_ms": 500, "max_deliveries": 2, "dead_letter_stream": "{@}.dead"}}`, 200, ""},
		{setSettings, `{"settings": {"max_deliveries": 2, "dead_letter_stream": "{@}.other"}}`, 403, `dead-letter stream \"{@}.other\"`},
		{"POST groups/g/redrive", `{"dead_letter_stream": "{@}.other"}`, 403, `dead-letter stream \"{@}.other\"`},
		{setSettings, `{"settings": {"max_deliveries": 2}}`, 403, "xq.info"},
		{"POST groups/g/redrive", `{"dead_letter_stream": "{@}.dead"}`, 200, ""},
		{"PUT schedules/b", `{"delay_ms": 3600000, "fields": {"n": 1}}`, 200, ""},
		{"GET schedules", "", 403, ""},
		{"DELETE schedules/b", "", 403, ""},
	}, "Authorization: Basic c2hvcDpzZXNhbWU=")
}

// Every setting is read back as it was set.
func TestAPISettingsRoundTrip(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	conn, ctx := grpcTo(t, p.Console()), t.Context()
	streams, groups := api.NewStreamsClient(conn), api.NewGroupsClient(conn)
	n := func(v int64) *int64 { return &v }
	for i, want := range []*api.QueueSettings{
		{
			AckWaitMs: n(100), BackoffFirstMs: n(1), BackoffLongestMs: n(2), MaxDeliveries: n(3), DeadLetterStream: new("{s}d"),
			OrderBy: new("o"), Batch: n(4), MaxInFlight: n(5), Rate: n(6), RateWindowMs: n(7), KeyRate: n(8), KeyRateWindowMs: n(9),
			ExpireMs: n(10), Exclusive: new(true), Filter: []string{"a=b"}, ConsumerIdleMs: n(600_000), GroupIdleMs: n(700_000),
		},
		{AckWaitMs: n(100), FairBy: new("f"), KeyLimit: n(1)},
		{AckWaitMs: n(100), PriorityBy: new("p")},
	} {
		group := fmt.Sprint(i)
		must.Get(groups.Create(ctx, &api.CreateGroupRequest{Stream: "s", Group: group}))(t)
		must.Get(groups.UpdateSettings(ctx, &api.UpdateSettingsRequest{Stream: "s", Group: group, Settings: want}))(t)
		if have := must.Get(groups.GetSettings(ctx, &api.GetSettingsRequest{Stream: "s", Group: group}))(t); !proto.Equal(have, want) {
			t.Errorf("got %v, want %v", have, want)
		}
	}
	want := &api.Retention{MaxLength: n(1), MaxBytes: n(2), MaxAgeMs: n(3), AcknowledgedOnly: new(true), RefuseLength: n(4), RefuseBytes: n(5)}
	must.Get(streams.UpdateRetention(ctx, &api.UpdateRetentionRequest{Stream: "s", Retention: want}))(t)
	if have := must.Get(streams.GetRetention(ctx, &api.GetRetentionRequest{Stream: "s"}))(t); !proto.Equal(have, want) {
		t.Errorf("got %v, want %v", have, want)
	}
	node.MustDo(t, p.Client(), "XQ.SET", "s", "GROUP", "0", "ACKWAIT", 100, "ORDERBY", "\xff", "FILTER", "\xfe", "x")
	must.Get(groups.GetSettings(ctx, &api.GetSettingsRequest{Stream: "s", Group: "0"}))(t) // gRPC rejects invalid UTF-8
}
