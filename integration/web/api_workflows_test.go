package web

import (
	"strings"
	"testing"
	"time"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

// addOrder adds the workflow a/7, in which ship waits for pay. It delivers pay, and returns its ID.
func addOrder(t *testing.T, c goredis.Client) string {
	t.Helper()
	addJobs(t, c, 0)
	node.MustDo(t, c, "XSETID", "s", "9999999999999-0")
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "a/7/pay/0", "AFTER", "g", 0, "*", "type", "pay")
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "a/7/ship/0", "AFTER", "g", 1, "a/7/pay/0", "*", "type", "ship")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "BLOCK", 60_000, "STREAMS", "s", ">")
	return "9999999999999-1"
}

func TestAPIOperatesOnAWorkflow(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	pay := addOrder(t, c)
	const order = "workflows/a%2F7"
	playAPI(t, p, "s", []apiStep{
		{"GET " + order, "", 200, `{"id": "a/7", "group": "g", "state": "running"`},
		{"GET " + order + "/wait?wait_ms=1", "", 200, `"state": "running"`},
		{"GET " + order + "/wait?wait_ms=-1", "", 400, "wait_ms must be"},
		{"GET " + order + "/steps?count=5000", "", 200, `"after": ["a/7/pay/0"]`},
		{"GET workflows?blocked=true", "", 200, `"workflows": []`},
		{"GET workflows/a", "", 404, "NOWORKFLOW"},
		{"GET workflows/a/wait", "", 404, "NOWORKFLOW"},
		{"GET groups/g/jobs/" + pay, "", 200, `"name": "a/7/pay/0"`},
		{"GET groups/g/jobs?state=running", "", 200, `"workflow": "a/7"`},
		{"DELETE " + order, "", 409, "has not ended"},
	})

	workflows := api.NewWorkflowsClient(grpcTo(t, p.Console()))
	waited := make(chan string, 1)
	go func() {
		w, _ := workflows.Wait(t.Context(), &api.WaitForWorkflowRequest{Stream: "s", Id: "a/7", WaitMs: 600_000})
		waited <- w.GetState()
	}()
	waittest.Until(t, "the call blocks", func() bool {
		return strings.Contains(c.Do(t.Context(), "INFO", "clients").String(), "blocked_clients:1")
	})
	node.MustDo(t, c, "XQ.NACK", "s", "g", "ann", "FATAL", "IDS", 1, pay, "ERROR", "declined")
	if state := <-waited; state != "blocked" {
		t.Errorf("Wait returns the state %q, want blocked", state)
	}

	first := must.Get(workflows.ListSteps(t.Context(), &api.ListStepsRequest{Stream: "s", Id: "a/7", Count: 1}))(t)
	rest := must.Get(workflows.ListSteps(t.Context(), &api.ListStepsRequest{Stream: "s", Id: "a/7", Cursor: first.NextCursor}))(t)
	if len(rest.Steps) != 1 || rest.Steps[0].GetBlockedBy() != "a/7/pay/0" {
		t.Errorf("the second page is %v, want the blocked step", rest)
	}

	playAPI(t, p, "s", []apiStep{
		{"GET workflows?blocked=true", "", 200, `"blocked": 1, "parked": 0, "dead": 1`},
		{"GET " + order + "/steps?failed=true", "", 200, `"error": "declined"`},
		{"POST " + order + "/retry", "", 200, `{"retried": 1}`},
		{"POST " + order + "/cancel", "", 200, `{"cancelled": true}`},
		{"GET " + order + "/wait", "", 200, `"state": "cancelled"`},
		{"POST " + order + "/cancel", "", 200, `{"cancelled": false}`},
		{"DELETE " + order, "", 200, "{}"},
		{"GET " + order, "", 404, "NOWORKFLOW"},
	})
}

// TestTokenPermitsOnlyItsJobs covers the calls for workflows.
func TestTokenForAStepHidesItsWorkflow(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey)
	pay := addOrder(t, p.Client())
	scope := readtoken.Scope{Jobs: []readtoken.Job{{Stream: "s", Group: "g", ID: pay}}}
	token := must.Get(readtoken.Sign(tokenKey, scope, time.Now().Add(time.Hour)))(t)

	playAPI(t, p, "s", []apiStep{
		{"GET groups/g/jobs/" + pay + "?token=" + token, "", 200, `{"id": "` + pay + `", "state": "running"}`},
		{"GET workflows?token=" + tokenFor(t, tokenKey, time.Hour), "", 403, "permits only"},
	})
}
