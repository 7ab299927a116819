package main

import "testing"

func TestJobListShowsNoZeroForWhatIsNotRecorded(t *testing.T) {
	const finish = "XQ.ALTER q GROUP g UNSET HISTORY; XACK q g 1-1; XQ.NACK q g c FAIL IDS 1 2-1"
	const letters = "To list the dead letters, use millrace dlq list."
	playJobRows(t, []jobRow{
		{"", 0, "job list q", "done 0 dead 0 cancelled 0"},
		{"", 0, "job list q --json", `"history": true`},
		{finish, 0, "job list q", "parked 0 done - dead - cancelled - Finished jobs are not recorded"},
		{"", 0, "job list q", letters},
		{"", 0, "job list q dead", "Finished jobs are not recorded"},
		{"", 0, "job list q dead", letters},
		{"", 0, "job list q done", "Finished jobs are not recorded"},
		{"", 0, "job list q parked", "No jobs are parked."},
		{"", 0, "job list q --json", `"counts": { "parked": 0,`},
		{"", 0, "job list q --json", `"history": false`},
		{"ACL SETUSER ann on nopass ~q +xq.jobs", 0, "job list q -g g --user ann", "done - dead - cancelled - No finished jobs are recorded"},
		{"XQ.ALTER q GROUP g HISTORY 600000", 0, "job list q dead", "No dead jobs are recorded. " + letters},
		{"XACK q g 3-1", 0, "job list q -g g --user ann", "done 1 dead 0"},
	})
}
