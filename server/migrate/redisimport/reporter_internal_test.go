package redisimport

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// The Follower has no Redis here, so the test also fails if the Redis is queried.
func TestNodeThatRefusesReportsIsAskedOnce(t *testing.T) {
	for _, refusal := range []string{"ERR unknown subcommand 'MOVEREPORT'. Try MILLRACE HELP.", "NOPERM User ann has no permissions to run the 'millrace|movereport' command"} {
		asked := 0
		node := answeringConn(t, func(string) string {
			asked++
			return "-" + refusal
		})
		NewReporter(new(Follower), overview.ImportReport{}, func() (*redisconn.Conn, error) { return node, nil }).Run(t.Context())
		if asked != 1 {
			t.Errorf("%s: asked %d times", refusal, asked)
		}
	}
}

func TestFinalReportIsSentOnANewConnection(t *testing.T) {
	r := NewReporter(new(Follower), overview.ImportReport{}, func() (*redisconn.Conn, error) {
		return answeringConn(t, func(string) string { return "+" + string(overview.Stop) }), nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r.conn = answeringConn(t, func(string) string { return "not a reply" })
	r.Run(ctx)
	if len(r.Stop()) != 1 {
		t.Error("the node has received no report")
	}
}

func TestBehindIsTheAgeOfWhatTheNodeLacks(t *testing.T) {
	var p probes
	const end = 3 * maxProbes
	for i := range int64(end) {
		p.add(probe{time.Unix(i, 0), 100 * i})
	}
	for _, row := range [][2]int64{{-1, end}, {100 * (end - 10), 9}, {100 * end, 0}} {
		if got := p.lag(row[0], time.Unix(end, 0)); got != time.Duration(row[1])*time.Second || len(p) > maxProbes {
			t.Errorf("at offset %d: %v behind, with %d probes", row[0], got, len(p))
		}
	}
}

func TestRedisThatDoesNotAnswerIsNotInStep(t *testing.T) {
	w := &watcher{answered: time.Unix(0, 0), clients: 3}
	r := overview.ImportReport{Stage: overview.Following, InStep: true}
	w.describe(&r, w.answered.Add(maxUnanswered+1))
	if r.InStep || r.Behind != -1 || r.Clients != -1 {
		t.Errorf("%+v", r)
	}
}

func TestClientsOfTheRedisAreGroupedByProgram(t *testing.T) {
	clients, programs := programsOf(`id=1 addr=10.0.0.9:1 name= idle=70 flags=N user=default
id=2 addr=10.0.0.1:1 name=shop idle=9 flags=N user=ann
id=3 addr=10.0.0.1:2 name=shop idle=2 flags=b user=ann
id=4 addr=[::1]:3 name=shop idle=4 flags=N user=ann
id=5 addr=10.0.0.5:1 name= idle=0 flags=S user=default
id=6 addr=10.0.0.5:2 name=millrace-import idle=0 flags=N user=default
`)
	if got, want := fmt.Sprint(clients, programs), "4 [{shop ann 3 2 [10.0.0.1 [::1]] 2} { default 1 70 [10.0.0.9] 1}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestLargestReportFitsIntoTheCommand(t *testing.T) {
	long := strings.Repeat("<", 5000) // six bytes each in JSON
	var list strings.Builder
	left := Skipped{}
	for i := range 500 {
		fmt.Fprintf(&list, "addr=%d%s:1 name=%d%[2]s user=%[2]s\n", i, long, i%50)
		left.add(fmt.Sprint(i%50, long), fmt.Append(nil, i, long))
	}
	r := overview.ImportReport{Left: left.listed(), Error: truncate(long, maxError)}
	r.Clients, r.Programs = programsOf(list.String())
	if text, err := json.Marshal(r); err != nil || len(text) > 60<<10 {
		t.Errorf("%d bytes, %v", len(text), err)
	}
}
