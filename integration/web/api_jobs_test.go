package web

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	grpccodes "google.golang.org/grpc/codes"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	routes "github.com/millrace-io/millrace/server/web/api"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

// addJobs creates the queue g of the stream s, with a history and the jobs 1-0 to n-0.
func addJobs(t *testing.T, c goredis.Client, n int) {
	t.Helper()
	node.MustDo(t, c, "XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "s", "GROUP", "g", "ACKWAIT", 600_000, "DEADLETTER", 9, "{s}.dead", "HISTORY", 600_000)
	for i := range n {
		node.MustDo(t, c, "XADD", "s", i+1, "f", "v")
	}
}

func TestAPIFollowsAJobFromBeforeTheFirstWorker(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "XADD", "s", 1, "f", "v")
	follow := followFirstJob(t.Context(), t, api.NewJobsClient(grpcTo(t, p.Console())))
	addJobs(t, c, 0)
	node.MustDo(t, c, "XQ.ABORT", "s", "1-0")
	wantLastState(t, follow, "cancelled")
}

func TestAPIFindsNoJobThatAPlainGroupHasReceived(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "XADD", "s", 1, "f", "v")
	node.MustDo(t, p.Client(), "XGROUP", "CREATE", "s", "plain", 0)
	node.MustDo(t, p.Client(), "XREADGROUP", "GROUP", "plain", "c", "NOACK", "STREAMS", "s", ">")
	playAPI(t, p, "s", []apiStep{
		{"GET groups/g/jobs/1-0", "", 404, "NOGROUP"},
		{"POST jobs/1-0/cancel", "", 200, `"cancelled": false`},
	})
}

// followFirstJob follows the job 1-0 of addJobs, and consumes its current state.
func followFirstJob(ctx context.Context, t *testing.T, jobs api.JobsClient) api.Jobs_FollowClient {
	t.Helper()
	follow := must.Get(jobs.Follow(ctx, &api.JobRequest{Stream: "s", Group: "g", Id: "1-0"}))(t)
	must.Get(follow.Recv())(t)
	return follow
}

func wantLastState(t *testing.T, follow api.Jobs_FollowClient, state string) {
	t.Helper()
	job := must.Get(follow.Recv())(t)
	if _, err := follow.Recv(); job.State != state || err != io.EOF {
		t.Fatalf("got %v and %v, want %s and the end", job, err, state)
	}
}

func firstJobToken(t *testing.T) string {
	scope := readtoken.Scope{Jobs: []readtoken.Job{{Stream: "s", Group: "g", ID: "1-0"}}}
	return must.Get(readtoken.Sign(tokenKey, scope, time.Now().Add(time.Hour)))(t)
}

func TestAPIJobs(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	addJobs(t, p.Client(), 4)
	const get, ack, extend, release = "GET groups/g/jobs/", "POST groups/g/acknowledge", "POST groups/g/extend", "POST groups/g/release"
	playAPI(t, p, "s", []apiStep{
		{get + "1-0", "", 200, `{"id": "1-0", "state": "waiting", "attempts": 0}`},
		{get + "9-0/follow", "", 200, `{"reason": "unknown"}`},
		{get + "x/follow", "", 200, `"unknown"`},
		{"GET groups/plain/jobs/1-0/follow", "", 404, "NOGROUP"},
		{"PUT groups/plain", "", 200, ""},
		{"GET groups/plain/jobs/1-0", "", 400, "not a work queue"},
		{"POST groups/g/read", `{"consumer": "ann"}`, 200, ""},
		{ack, "", 400, "ids must"},
		{release, `{"consumer": "ann"}`, 400, "ids must"},
		{extend, `{"consumer": "ann", "ids": ["1-0"], "progress": {"rows": 5}}`, 200, `"lost": []`},
		{extend, `{"consumer": "bob", "ids": ["1-0"], "progress": 1}`, 200, `"lost": ["1-0"]`},
		{extend, `{"consumer": "ann", "ids": ["1-0", "2-0"], "progress": 1}`, 400, "exactly one ID"},
		{extend, `{"consumer": "ann", "ids": ["1-0"], "progress": "` + strings.Repeat("x", 1025) + `"}`, 400, "limit is 1024"},
		{ack, `{"ids": ["1-0"], "results": ["` + strings.Repeat("x", 65537) + `"]}`, 400, "limit is 65536"},
		{ack, `{"ids": ["1-0", "2-0"], "results": ["r"]}`, 400, "one result for each ID"},
		{get + "1-0", "", 200, `"state": "running", "attempts": 1, "consumer": "ann", "progress": "{\"rows\":5}", "started_ms": `},
		{extend, `{"consumer": "ann", "ids": ["1-0"], "progress": ""}`, 200, ""},
		{get + "1-0", "", 200, `"progress": "", "started_ms": `},
		{ack, `{"ids": ["1-0", "2-0"], "results": [{"base64": "/w=="}, ""]}`, 200, `"acknowledged": 2`},
		{"POST jobs/1-0/cancel", "", 200, `"cancelled": false`},
		{get + "1-0", "", 200, `"result": {"base64": "/w=="}, "started_ms": `},
		{get + "2-0", "", 200, `"result": "", "started_ms": `},
		{release, `{"consumer": "ann", "ids": ["3-0"], "fatal": true, "error": "a\n\nb"}`, 200, ""},
		{get + "3-0/follow", "", 200, `"error": "a\n\nb", "dead_id": "`},
		{"POST jobs/4-0/cancel", "", 200, `"cancelled": true`},
		{extend, `{"consumer": "ann", "ids": ["4-0"]}`, 200, `"lost": ["4-0"]`},
		{ack, `{"ids": ["4-0"], "results": ["late"]}`, 200, `"acknowledged": 0`},
		{get + "4-0", "", 200, `"state": "cancelled"`},
		{"PUT schedules/n", `{"every_ms": 3600000, "fields": {"f": "v"}}`, 200, ""},
		{"GET groups/g/named-jobs/n", "", 200, `{"state": "scheduled", "attempts": 0, "due_ms": `},
	})
	node.MustDo(t, p.Client(), "XDEL", "s", "3-0")
	node.MustDo(t, p.Client(), "XQ.REDRIVE", "{s}.dead", "s", "g", "-", "+")
	playAPI(t, p, "s", []apiStep{
		{get + "3-0", "", 200, `"redriven_as": "`},
		{"POST jobs/3-0/cancel", "", 200, `"cancelled": true`},
		{"POST jobs/3-0/cancel", "", 200, `"cancelled": false`},
	})
}

func TestAPICountsReportWhetherFinishedJobsAreRecorded(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	addJobs(t, p.Client(), 1)
	playAPI(t, p, "s", []apiStep{{"GET groups/g/job-counts", "", 200, `"history": true`}})
	node.MustDo(t, p.Client(), "XQ.ALTER", "s", "GROUP", "g", "UNSET", "HISTORY")
	playAPI(t, p, "s", []apiStep{{"GET groups/g/job-counts", "", 200, `"history": false`}})
}

func TestAPIConsumeReportsProgressAndResults(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	addJobs(t, p.Client(), 2)
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	conn := grpcTo(t, p.Console())
	worker := must.Get(api.NewGroupsClient(conn).Consume(ctx))(t)
	must.OK(t, worker.Send(&api.ConsumeRequest{Stream: "s", Group: "g"}))
	must.Get(worker.Recv())(t)
	follow := followFirstJob(ctx, t, api.NewJobsClient(conn))
	must.OK(t, worker.Send(&api.ConsumeRequest{Extend: []string{"1-0"}, Progress: []byte("\xfe")}))
	if job := must.Get(follow.Recv())(t); string(job.Progress) != "\xfe" {
		t.Errorf("after the progress: %v", job)
	}
	must.OK(t, worker.Send(&api.ConsumeRequest{Acknowledge: []string{"1-0"}, Results: [][]byte{{0xff}}}))
	if job := must.Get(follow.Recv())(t); string(job.Result) != "\xff" || must.Get(worker.Recv())(t).ResultsDropped {
		t.Errorf("after the result: %v", job)
	}

	c := p.Client()
	node.MustDo(t, c, "CONFIG", "SET", "maxmemory", "1mb")
	waittest.Until(t, "memory is full", func() bool { return errcode.Is(c.Set(ctx, "k", "v", 0).Err(), errcode.OOM) })
	large := strings.Repeat("x", 1025)
	playAPI(t, p, "s", []apiStep{{"POST groups/g/acknowledge?ids=2-0&results=" + large, "", 429, "OOM"}})
	must.OK(t, worker.Send(&api.ConsumeRequest{Acknowledge: []string{"2-0"}, Results: [][]byte{[]byte(large)}}))
	if response := must.Get(worker.Recv())(t); !response.ResultsDropped {
		t.Errorf("without memory: %v", response)
	}
	playAPI(t, p, "s", []apiStep{{"GET groups/g/jobs/2-0", "", 200, `"done"`}})
}

func TestAPIFollowsJobsOnBoundedConnections(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c, jobs := p.Client(), api.NewJobsClient(grpcTo(t, p.Console()))
	addJobs(t, c, 1)
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	abandoned, abandon := context.WithCancel(ctx)
	followFirstJob(abandoned, t, jobs)
	p.AwaitBlocked(c, 1)
	abandon()
	p.AwaitBlocked(c, 0)

	follows := make([]api.Jobs_FollowClient, 260)
	for i := range follows {
		follows[i] = followFirstJob(ctx, t, jobs)
	}
	p.AwaitBlocked(c, 256)
	must.Get(jobs.Cancel(ctx, &api.CancelJobRequest{Stream: "s", Id: "1-0"}))(t)
	for _, follow := range follows {
		wantLastState(t, follow, "cancelled")
	}
}

func TestTokenPermitsOnlyItsJobs(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--http-token-user", "browser")
	c := p.Client()
	addJobs(t, c, 2)
	node.MustDo(t, c, "ACL", "SETUSER", "browser", "on", "~*", "+@all")
	printed := node.NewShell(t, p.Addr).Succeeds("MILLRACE_HTTP_TOKEN_KEY=" + tokenKey + " millrace token --stream s --group g --job 1-0")
	token := strings.TrimSpace(printed)
	get := func(path, token string) httpResponse {
		return request(t, "GET", p.Console()+"/v1/streams/"+path+"?token="+token, "")
	}
	for _, route := range routes.Routes {
		if call := route.Service + "." + route.Call; call != "Jobs.Get" && call != "Jobs.Follow" && call != "Nodes.Health" {
			pattern := strings.NewReplacer("{stream}", "s", "{group}", "g").Replace(route.Pattern)
			method, path, _ := strings.Cut(regexp.MustCompile(`\{\w+\}`).ReplaceAllString(pattern, "1-0"), " ")
			request(t, method, p.Console()+path+"?token="+token, "").want(t, 403, "permits only")
		}
	}
	for _, call := range []string{"", "/follow"} {
		for _, other := range []string{"s/groups/g/jobs/2-0", "s/groups/h/jobs/1-0", "t/groups/g/jobs/1-0"} {
			get(other+call, token).want(t, 403, "does not permit this job")
		}
		get("s/groups/g/jobs/1-0"+call, tokenFor(t, tokenKey, time.Hour)).want(t, 403, "permits only")
	}
	request(t, "GET", p.Console()+"/job?key=s&group=g&id=1-0&token="+token, "").want(t, 403, "permits only")
	jobs := api.NewJobsClient(grpcTo(t, p.Console()))
	_, err := jobs.Get(withToken(t, token), &api.JobRequest{Stream: "s", Group: "g", Id: "2-0"})
	wantStatus(t, err, grpccodes.PermissionDenied, "does not permit this job")

	follow := followFirstJob(withToken(t, token), t, jobs)
	node.MustDo(t, c, "ACL", "SETUSER", "browser", "resetkeys")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">")
	_, err = follow.Recv()
	wantStatus(t, err, grpccodes.PermissionDenied, "")
	get("s/groups/g/jobs/1-0", token).want(t, 403, "NOPERM")

	node.MustDo(t, c, "ACL", "SETUSER", "browser", "%R~s", "-@all", "+@read")
	node.MustDo(t, c, "XQ.NACK", "s", "g", "ann", "FATAL", "IDS", 1, "1-0", "ERROR", "secret")
	get("s/groups/g/jobs/1-0", token).want(t, 200, `{"id": "1-0", "state": "dead"}`)
}

func TestAPIAcceptsTheNameOfADelayedJob(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--http-token-user", "browser")
	c, url := p.Client(), p.Console()+"/v1/streams/s/"
	addJobs(t, c, 0)
	node.MustDo(t, c, "XQ.ALTER", "s", "GROUP", "g", "UNSET", "HISTORY")
	node.MustDo(t, c, "ACL", "SETUSER", "browser", "on", "%R~s", "+@read")
	const beyond64Bits = "99999999999999999999-1"
	scope := readtoken.Scope{Jobs: []readtoken.Job{
		{Stream: "s", Group: "g", ID: "later"}, {Stream: "s", Group: "g", ID: "2030-12"}, {Stream: "s", Group: "g", ID: beyond64Bits},
	}}
	token := must.Get(readtoken.Sign(tokenKey, scope, time.Now().Add(time.Hour)))(t)
	for _, name := range []string{"later", "2030-12"} {
		node.MustDo(t, c, "XQ.SCHEDULE", "s", name, "IN", 3_600_000, "*", "f", "v")
		request(t, "GET", url+"groups/g/jobs/"+name, "").want(t, 200, `"scheduled"`)
	}
	request(t, "GET", url+"groups/g/jobs?state=scheduled&count=1", "").want(t, 200, `"name": "later"`)
	request(t, "GET", url+"groups/g/jobs?state=pending", "").want(t, 400, "state must be one of")
	request(t, "GET", url+"groups/g/job-counts", "").want(t, 200, `"scheduled": 2`)
	request(t, "GET", url+"groups/g/jobs/2030-12?token="+token, "").want(t, 200, `"unknown"`) // the token names an entry
	request(t, "POST", url+"jobs/2030-12/cancel", "").want(t, 200, `"cancelled": true`)
	node.MustDo(t, c, "XQ.SCHEDULE", "s", beyond64Bits, "IN", 3_600_000, "*", "f", "v")
	request(t, "GET", url+"groups/g/jobs/"+beyond64Bits+"?token="+token, "").want(t, 200, `"scheduled"`)

	follow := must.Get(api.NewJobsClient(grpcTo(t, p.Console())).Follow(withToken(t, token), &api.JobRequest{Stream: "s", Group: "g", Id: "later"}))(t)
	for _, want := range []string{"scheduled", "waiting"} {
		if job := must.Get(follow.Recv())(t); job.State != want {
			t.Fatalf("the job is %v, want %s", job, want)
		}
		if want == "scheduled" {
			node.MustDo(t, c, "XQ.SCHEDULE", "s", "later", "IN", 0, "*", "f", "v")
		}
	}
	request(t, "POST", url+"jobs/later/cancel", "").want(t, 200, `"cancelled": true`)
	wantLastState(t, follow, "unknown")
	request(t, "POST", url+"jobs/later/cancel", "").want(t, 200, `"cancelled": false`)
}

// A change that a token may not see causes no event.
func TestTokenFollowsOnlyStateProgressAndResult(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey)
	c, address := p.Client(), p.Console()+"/v1/streams/s/groups/g/jobs/1-0/follow?token="+firstJobToken(t)
	addJobs(t, c, 1)
	response := must.Get((&http.Client{Timeout: waittest.Patience}).Get(address))(t)
	defer response.Body.Close()
	events := bufio.NewReader(response.Body)
	for _, step := range []struct{ command, event string }{
		{"PING", `"waiting"`},
		{"XREADGROUP GROUP g ann STREAMS s >", `"running"`},
		{"XQ.NACK s g ann FAIL IDS 1 1-0 DELAY 1 ERROR secret", `"retrying"`},
		{"XREADGROUP GROUP g ann BLOCK 0 STREAMS s >", `"running"`},
		{"XCLAIM s g bob 0 1-0", ""},
		{"XQ.TOUCH s g bob IDS 1 1-0 PROGRESS half", `"running", "progress": "half"`},
		{"XQ.ACK s g 1-0 all", `"done", "result": "all"`},
	} {
		node.MustDo(t, c, redisconn.Args(strings.Fields(step.command))...)
		if step.event == "" {
			continue
		}
		event := must.Get(events.ReadString('\n'))(t) + must.Get(events.ReadString('\n'))(t)
		if event != fmt.Sprintf("data: {\"id\": \"1-0\", \"state\": %s}\n\n", step.event) {
			t.Fatalf("after %s: %q", step.command, event)
		}
	}
	if rest := must.Get(io.ReadAll(events))(t); string(rest) != "event: end\nid: end\ndata: {\"reason\": \"done\"}\n\n" {
		t.Errorf("the last event is %q", rest)
	}
	request(t, "GET", address, "", "Last-Event-ID: end").want(t, 204, "")
}

func TestEventsOfAScheduledJobDoNotEndBeforeItDoes(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	addJobs(t, c, 0)
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "later", "IN", 3_600_000, "*", "f", "v")
	response := must.Get((&http.Client{Timeout: waittest.Patience}).Get(p.Console() + "/v1/streams/s/groups/g/jobs/later/follow"))(t)
	defer response.Body.Close()
	events := bufio.NewReader(response.Body)
	next := func() string { return must.Get(events.ReadString('\n'))(t) + must.Get(events.ReadString('\n'))(t) }
	if event := next(); !strings.Contains(event, `"scheduled"`) {
		t.Fatalf("the first event is %q", event)
	}
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "later", "IN", 0, "*", "f", "v")
	event := next()
	if strings.Contains(event, `"scheduled"`) { // the new due time, if the follow was faster than the timer
		event = next()
	}
	if !strings.Contains(event, `"waiting"`) {
		t.Fatalf("the event is %q, want waiting", event)
	}
}

func TestAPIFollowsAJobThroughAFailover(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	cluster := node.NewCluster(t, "--http-token-key", tokenKey)
	addJobs(t, cluster.Nodes[0].Client(), 1)
	leader := cluster.LeaderOf("s")
	var follows []api.Jobs_FollowClient
	for i, node := range cluster.Nodes {
		if i != leader {
			follows = append(follows, followFirstJob(withToken(t, firstJobToken(t)), t, api.NewJobsClient(grpcTo(t, node.Console()))))
		}
	}
	cluster.Nodes[leader].Kill()
	cluster.Start(leader)
	cluster.AwaitStable()
	node.MustDo(t, cluster.Nodes[leader].Client(), "XQ.ABORT", "s", "1-0")
	for _, follow := range follows {
		wantLastState(t, follow, "cancelled")
	}
}
