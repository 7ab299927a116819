//go:build !nohttp

package server

import (
	"net/url"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestAPIListsSchedulesBelowTheLevelOfCron(t *testing.T) {
	t.Parallel()
	p := upgradedFrom(t, 4, servertest.OnHTTP("127.0.0.1:0"))
	conn, err := grpc.NewClient(p.http.addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	defer conn.Close()
	streams, fields := api.NewStreamsClient(conn), []*api.Field{{Name: "f"}}
	_, err = streams.CreateSchedule(t.Context(), &api.CreateScheduleRequest{Stream: "a", Name: "c", Cron: "@daily", Fields: fields})
	wantMentions(t, "a cron schedule", err, "cluster upgrade")
	_, err = streams.CreateSchedule(t.Context(), &api.CreateScheduleRequest{Stream: "a", Name: "e", EveryMs: 3_600_000, Fields: fields})
	must.OK(t, err)
	list, err := streams.ListSchedules(t.Context(), &api.ListSchedulesRequest{Stream: "a"})
	must.OK(t, err)
	if len(list.Schedules) != 1 || list.Schedules[0].EveryMs != 3_600_000 {
		t.Errorf("schedules %v", list)
	}
}

func TestAPIExplainsJobsBelowTheirLevel(t *testing.T) {
	t.Parallel()
	p := upgradedFrom(t, 5, servertest.OnHTTP("127.0.0.1:0"))
	dial(t, p).Expect(t, `XADD jobs 1 f v
		XGROUP CREATE jobs g 0
		XQ.SET jobs GROUP g ACKWAIT 600000
		XREADGROUP GROUP g ann STREAMS jobs >`)
	r := p.reader(t, "")
	for _, call := range []string{
		"jobs/1-0/cancel", "groups/g/acknowledge?ids=1-0&results=r", "groups/g/extend?consumer=ann&ids=1-0&progress=p",
	} {
		r.Says(r.Open("/v1/streams/jobs/"+call, url.Values{}), "cluster upgrade", true)
	}
	r.Submits("/job/cancel?key=jobs", "id=1-0&yes=1", "cluster upgrade")
	r.Shows("/v1/streams/jobs/groups/g/jobs/1-0", `"state": "running"`)
}
