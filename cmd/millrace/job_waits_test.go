package main

import (
	"fmt"
	"strings"
	"testing"
)

// workflow adds ship, which waits for the schedules sms and mail, and bill, which waits for ship.
const workflow = `XQ.SCHEDULE q sms IN 3600000 * type sms; XQ.SCHEDULE q mail IN 3600000 * type mail;
	XQ.SCHEDULE q ship AFTER g 2 sms mail * type ship data 7; XQ.SCHEDULE q bill AFTER g 1 ship * type bill`

func TestJobCommandsShowDependencies(t *testing.T) {
	playJobRows(t, []jobRow{
		{workflow, 0, "job show q ship", "type ship data 7 group g state scheduled attempts 0 waits for 2 of 2 jobs in group g always no DEPENDENCY STATE sms scheduled"},
		{"", 0, "job show q ship --json", `"remaining": 2, "blocked_by": null, "after": [ { "name": "sms", "state": "scheduled" }`},
		{"", 0, "job list q scheduled", "ship ship 7 waits for 2 jobs"},
		{"", 0, "job list q scheduled --filter type=bill", "bill bill - waits for 1 job"},
		{"", 0, "job find q type=ship", "ship waits for 2 jobs scheduled"},
		{"", 0, "schedule list q", "Jobs that wait for other jobs are not listed here."},
		{"", 1, "job retry q ship", "not blocked, and still waiting for dependencies: ship"},
		{"", 6, "job wait q ship --timeout 100ms", "still scheduled"},
	})
}

func TestBlockedJobEndsAWaitAndRunsOnlyByName(t *testing.T) {
	playJobRows(t, []jobRow{
		{workflow + "; XQ.SCHEDULE q mail IN 0 * type mail; XREADGROUP GROUP g c COUNT 1 STREAMS q >", 0, "job list q", "scheduled"},
		{"XREADGROUP GROUP g c BLOCK 60000 NOACK STREAMS q >", 3, "job wait q ship --timeout 1m", "the job is blocked by its dependency mail, which is unknown"},
		{"", 3, "job wait q bill --timeout 1m", "by its dependency ship, which is blocked"},
		{"", 0, "job show q ship", "blocked by mail DEPENDENCY STATE mail unknown sms scheduled"},
		{"", 0, "job retry q --all", "Retried 0 jobs."},
		{"", 0, "job retry q --filter type=ship", "Retried 0 jobs."},
		{"", 0, "job list q scheduled", "ship ship 7 blocked by mail"},
		{"XGROUP DESTROY q g", 0, "job retry q ship", "Retried 1 job; ship runs without its failed or unfinished dependencies."},
	})
}

func TestJobCancelIncludesDependents(t *testing.T) {
	playJobRows(t, []jobRow{
		{workflow, 0, "job cancel q mail", "Canceled 1 job. This also cancels 2 dependent jobs (bill and ship)."},
		{"", 4, "job wait q bill --timeout 1m", "state cancelled"},
		{"", 0, "job show q bill --json", `"id": "", "group": "g", "state": "cancelled"`},
	})
}

func TestCancelOfADeadJobMentionsItsDeadLetter(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XREADGROUP GROUP g c STREAMS q >; XADD q 99999999999999-0 k a; XREADGROUP GROUP g c STREAMS q >", 0, "job list q", "running 5"},
		{"XQ.SCHEDULE q pay AFTER g 0 * type pay; XQ.SCHEDULE q ship AFTER g 1 pay * type ship", 0, "job list q", "scheduled"},
		{"XREADGROUP GROUP g c BLOCK 60000 STREAMS q >; XQ.NACK q g c FAIL IDS 1 99999999999999-1", 3, "job wait q ship --timeout 1m", "which is dead"},
		{"", 0, "job cancel q pay", "(ship). A redrive can still run the dead letter of pay."},
	})
}

func TestJobShowLimitsTheDependencies(t *testing.T) {
	var add, names strings.Builder
	for i := range 25 {
		fmt.Fprintf(&add, "XQ.SCHEDULE q d%d IN 3600000 * k v;", i)
		fmt.Fprintf(&names, " d%d", i)
	}
	playJobRows(t, []jobRow{
		{add.String() + "XQ.SCHEDULE q all AFTER g 25" + names.String() + " ALWAYS * k v", 0, "job show q all", "d19 scheduled And 5 more"},
		{"", 0, "job show q all --json", `"d24"`},
	})
}
