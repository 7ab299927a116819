// Package workers runs one list of scenarios against every worker: the Node package, the Python
// package with plain and with async handlers, the Go library, and millrace consume --exec. Each
// scenario runs on a stream and on a topic, with real server processes.
// The scenarios of typed jobs run each pair of languages. The package has only tests.
//
// The suite quick runs only millrace consume, and needs only Go. The gate adds the packages, if
// clients/install has installed their tools: each runs its own tests. There every worker runs one
// failover and all other scenarios, on either a stream or a topic. Trials run every combination,
// and the built packages.
//
// released_test.go checks that the documented calls and the tests of the last release work with today's packages.
//
// # Driver protocol
//
// Each package has a driver: clients/node/test/driver.mjs and clients/python/tests/driver.py. The
// test binary is the driver of the Go library, without the settings that its scenarios omit. For
// millrace consume, flags and testdata/handler.sh take its place. A driver's arguments are a mode
// and a JSON object, the type settings. Durations are in milliseconds.
//
// In the mode "work" it runs a worker until SIGTERM, closes it within drainMs, and exits with 0.
// SIGINT does the same, and a second signal cancels the handlers at once. After a fatal error it
// exits with 1. It prints one line for each event, unbuffered:
//
//	READY
//	START <entry ID> <attempt> <the job's field n>
//	END <entry ID>
//	CANCELLED <entry ID>
//	CLOSED
//
// The job's field "do" selects what the handler does:
//
//	ok, or none   returns
//	fail          fails with the text "boom"
//	fail-once     fails in attempt 1
//	permanent     fails permanently with the text "boom"
//	retry-after   in attempt 1, asks for a retry after the delay in the field "ms"
//	wait          returns once the file in the field "file" exists, or fails when it is cancelled
//	stubborn      like wait, but ignores cancellation
//	crash         kills the worker with SIGKILL, after the delay in the field "ms", if any
//	sleep         returns after the delay in the field "ms"
//	cause         fails with the text "boom", caused by an error with the text "root cause"
//	odd-error     fails with a value that cannot be printed, or that would end the process
//	progress      reports the progress "half", and continues like wait
//	successor     adds a delayed job named "successor", whose ID is the field "n"
//	detached-successor
//	              likewise, but from a thread or task that lacks the handler's context; only for plain jobs
//	result        returns the field "text", repeated as often as the field "times" says, or once
//
// In the mode "add" it reads JSON lines of the type request from standard input, adds each job, and
// prints "OK <entry ID or schedule name>", "UNKNOWN" or "ERROR <text>". A request with "op" makes another
// call, and prints after "OK":
//
//	job      the state of the job "id", followed by ", result dropped" if so
//	result   its result, or "!" and "dropped", "no history" or the state in which it has failed
//	results  how many of "count" concurrent waits, for the schedules numbered from 0, have failed
//	abort    true if it has been cancelled, or false
//	counts   the numbers of waiting, running and scheduled jobs
//	many     how many of "count" jobs, numbered from 0, one call has added
//	burst    how many of "count" concurrent calls have succeeded, have an unknown outcome, and have failed
//
// With the setting "typed", both modes use typed jobs. The op "typed-add" adds one, and "typed-result" prints
// its result as JSON, or fails like "result"; without "type", it accepts a job of any type. The op "workflow"
// adds "steps" with the workflow ID "id", and prints the ID of the last. Jobs and steps can have a "tenant",
// which needs the setting "fair". A worker has these types, or those of them in the setting "types":
//
//	echo       returns its data
//	tenant     returns the tenant of its job, as a string
//	increment  returns its data, an integer, plus 1
//	countdown  unless its data is 0, adds a job with 1 less, the ID "countdown", and a delay that may have passed
//	step       runs its data like the fields of a plain job
//	strict     like step, but with 2 attempts; only this type has the setting timeoutMs
//	native     returns bytes, a time and a large integer, in the types of its language
//	results/%  returns the results of its dependencies whose type is its data
//	outcomes   likewise, but returns for each its ID, state and result, and whether that was dropped
//	fan-out    adds a workflow of as many echo jobs as its data says, and a results/% job after them;
//	           fails in attempt 1, and then returns the ID of the last step
//	fan-out-to like fan-out, but adds to the queue "<its own queue>.parts", with its job's ID as the
//	           workflow ID, and returns the ID that the workflow reports
//	continue   continues the workflow of its job. For the data n, it adds n echo steps with the data
//	           0 to n-1, and calls add. It then asks for its job's workflow again, adds an echo step
//	           with the data n that waits for the others, and calls add again. If n is odd, it then
//	           fails in attempt 1 with the text "boom". It returns the ID of the workflow
//
// The op "workflow-op" calls the method "action" of the workflow "id", and prints JSON on one line:
//
//	status  {"id", "state", "steps", "done", "cancelled"}; the last two are from the counts
//	wait    likewise, once the workflow has ended or is blocked
//	steps   a list of {"name", "type", "state", "after"}; "after" is a list of names, possibly empty
//	retry   the number of revived steps
//	cancel  true, or false if the workflow had ended
//	forget  null
//
// After "OK", the ops "workflow" and "workflow-op" print "!unknown-workflow" for the error of an
// unknown workflow, and "!workflow-cancelled" for that of a cancelled one. The ops "result" and
// "typed-result" print "!unknown" only for the error that the library has for an unknown job.
//
// The setting "filter" is a pattern for the field customer, or "unset". It changes the filter of a group
// in use only with "replaceFilter".
//
// With telemetry, both modes print "SPAN <send or process> <trace ID>" for each span.
package workers
