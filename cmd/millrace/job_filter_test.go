package main

import "testing"

const typedJobs = `XADD q 5-1 type mail data {"to":"eve"}; XADD q 6-1 type sms data 1; XADD q 7-1 type mail data 2`

func TestJobsShowTheirTypeDataAndAttempts(t *testing.T) {
	const fail = "XQ.ALTER q GROUP g DEADLETTER 2 {q}.dead; XQ.TOUCH q g c IDS 1 1-1 ERROR first; XQ.NACK q g c FATAL IDS 1 1-1 ERROR second; XDEL q 1-1"
	playJobRows(t, []jobRow{
		{typedJobs, 0, "job show q 5-1", `type mail data {"to":"eve"}`},
		{"", 0, "job list q waiting", `4-1 - k=c - 0 - - - 5-1 mail {"to":"eve"}`},
		{"XQ.SCHEDULE q report IN 3600000 * type sms data 3", 0, "job show q report", "type sms data 3"},
		{fail, 0, "job show q 1-1", "at c: first failed"},
		{"", 0, "job list q dead", "1-1 - k=a"},
		{"", 0, "dlq list q --json", `"fields": { "k": "a" }, "failed_attempts": [ { "ended_ms"`},
	})
}

func TestJobCommandsWithAFilter(t *testing.T) {
	const schedules = "XQ.SCHEDULE q once IN 3600000 * type mail; XQ.SCHEDULE q daily IN 3600000 EVERY 3600000 * type mail; XQ.SCHEDULE q other IN 3600000 * type sms"
	const returnAll = "XREADGROUP GROUP g d STREAMS q >; XQ.NACK q g d SILENT IDS 3 5-1 6-1 7-1 DELAY 900000"
	playJobRows(t, []jobRow{
		{typedJobs + "; " + schedules, 0, "job list q --filter type=mail", "scheduled 2 waiting 2 running 0"},
		{"", 0, "job list q waiting --filter type=mail --limit 1", "There are more"},
		{"", 0, "job list q running --filter type=mail", "No running jobs match"},
		{"", 0, "job retry q --filter type=mail", "Retried 0 jobs."},
		{returnAll, 0, "job retry q --filter type=mail", "Retried 2 jobs."},
		{"", 0, "job retry q 6-1", "Retried 1 job."},
		{"", 64, "job retry q 6-1 --filter type=mail", "cannot be combined"},
		{"", 64, "job cancel q 6-1 --filter type=mail", "cannot be combined"},
		{"ACL SETUSER ann on nopass ~q +@all -xrange", 1, "job cancel q --filter type=mail --yes --user ann", "NOPERM"},
		{"XREADGROUP GROUP g d COUNT 1 STREAMS q >", 64, "job cancel q --filter type=mail", "cancels 3 jobs for all groups: pass --yes"},
		{"", 0, "job cancel q --filter type=mail --yes", "Canceled 3 jobs."},
		{"", 0, "job cancel q --filter type=mail", "Canceled 0 jobs."},
		{"", 0, "job list q", "scheduled 2 waiting 1 running 4"},
	})
}

func TestTypesOfFinishedAndRunnableJobs(t *testing.T) {
	const finish = "XREADGROUP GROUP g d COUNT 2 TYPES 1 sms STREAMS q >; XACKDEL q g IDS 1 6-1; XQ.ABORT q 5-1"
	playJobRows(t, []jobRow{
		{typedJobs + "; " + finish, 0, "job list q done --filter type=sms", "6-1 sms"},
		{"", 0, "job list q --filter type=mail", "waiting 1 running 0 retrying 0 parked 0 done 0 dead 0 cancelled 1"},
		{"", 0, "job list q done --filter type=sms --filter data=1", "No done jobs match"},
		{"", 0, "job show q 6-1", "type sms group g state done attempts 1 consumer d started"},
		{"", 0, "group info q g", "JOB TYPE RUNNABLE mail 1 sms 0"},
	})
}

func TestDeletingAGroupCountsTheJobsThatWouldRunAgain(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XACK q g 1-1 2-1", 64, "group delete q g", "would then run up to 2 finished jobs again"},
		{"XGROUP DELCONSUMER q g c", 64, "group delete q g", "1 undelivered entry, and deletes the states and results of all finished jobs: pass --yes"},
	})
}
