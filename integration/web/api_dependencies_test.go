package web

import (
	"io"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestAPIFollowsAndRetriesABlockedJob(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	addJobs(t, c, 0)
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "sms", "IN", 900_000, "*", "type", "sms")
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "mail", "AFTER", "g", 0, "*", "type", "mail")
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "ship", "AFTER", "g", 2, "sms", "mail", "*", "type", "ship")
	const ship = "groups/g/jobs/ship"
	playAPI(t, p, "s", []apiStep{
		{"GET groups/g/jobs?state=scheduled", "", 200, `"always": false, "remaining": 2, "after": [], "fields": {"type": "ship"}`},
		{"POST " + ship + "/retry", "", 200, `"retried": false`},
	})

	jobs := api.NewJobsClient(grpcTo(t, p.Console()))
	follow := must.Get(jobs.Follow(t.Context(), &api.JobRequest{Stream: "s", Group: "g", Id: "ship"}))(t)
	job := must.Get(follow.Recv())(t)
	waittest.Until(t, "the call blocks", func() bool {
		return strings.Contains(c.Do(t.Context(), "INFO", "clients").String(), "blocked_clients:1")
	})
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "BLOCK", 60_000, "NOACK", "STREAMS", "s", ">")
	for !job.GetBlocked() {
		job = must.Get(follow.Recv())(t)
	}
	if _, err := follow.Recv(); err != io.EOF {
		t.Fatalf("got %v after a blocked job, want the end", err)
	}
	playAPI(t, p, "s", []apiStep{
		{"GET " + ship, "", 200, `"blocked_by": "mail", "after": [{"name": "mail", "state": "unknown"}, {"name": "sms", "state": "scheduled"}]`},
		{"GET " + ship + "/follow", "", 200, `{"reason": "blocked"}`},
		{"POST " + ship + "/retry", "", 200, `{"retried": true, "without_dependencies": true}`},
	})
}

func TestAPIRetriesAJobByItsID(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	addJobs(t, p.Client(), 1)
	playAPI(t, p, "s", []apiStep{
		{"POST groups/g/read", `{"consumer": "ann"}`, 200, ""},
		{"POST groups/g/jobs/1-0/retry", "", 200, `"retried": false`},
		{"POST groups/g/release", `{"consumer": "ann", "ids": ["1-0"], "delay_ms": 900000}`, 200, ""},
		{"POST groups/g/jobs/1-0/retry", "", 200, `{"retried": true, "without_dependencies": false}`},
		{"POST groups/none/jobs/1-0/retry", "", 404, "NOGROUP"},
	})
}
