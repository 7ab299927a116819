package main

import "testing"

func TestJobRetryAll(t *testing.T) {
	const fail = "XQ.ALTER q GROUP g UNSET DEADLETTER; XQ.NACK q g c FATAL IDS 2 3-1 1-1; XQ.NACK q g c FAIL IDS 1 2-1 DELAY 900000"
	playJobRows(t, []jobRow{
		{"", 0, "job retry q --all", "Retried 0 jobs."},
		{"", 64, "job retry q", "--all"},
		{"", 64, "job retry q 1-1 --all", "cannot be combined"},
		{"", 64, "job retry --all", "stream"},
		{"", 1, "job retry q --all -g plain", "not a work queue"},
		{fail + "; ACL SETUSER ann on nopass ~q +xq.jobs", 1, "job retry q --all -g g --user ann", "stopped after retrying 0 jobs: NOPERM"},
		{"ACL SETUSER ann +xq.retry", 0, "job retry q --all -g g --user ann", "Retried 3 jobs."},
		{"XREADGROUP GROUP g d STREAMS q >", 0, "job list q", "waiting 0 running 4 retrying 0 parked 0"},
	})
}
