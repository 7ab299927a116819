// Package jobs runs typed background jobs on Millrace, with retries, delays, cron schedules,
// uniqueness, results and workflows. See docs/build/go.md for an introduction.
//
// A Type names a kind of job, its data and its result. A Queue holds jobs of any number of types, and
// Worker runs them with a messaging.Consumer. A handler controls retries with messaging.Permanent,
// messaging.Unavailable and messaging.RetryAfter, and reports progress with messaging.SetProgress.
//
// A job is a stream entry in the format that the Node.js and Python packages share:
//
//	type      the Name of its Type
//	data      JSON
//	key       optional; jobs with the same key run in order
//	unique    optional; the type, a space, and Options.Unique
//	priority  optional; 1 to 255
//	tenant    optional; a fair queue serves its values in turn
//
// A Workflow adds jobs that wait for others. The server gives each a field for every dependency, whose name
// has the type of that step (step_id.go).
//
// Results are JSON too. The consumer group is "workers". Options.ID becomes the IDMP ID of the type,
// a space, and that ID, under the producer "jobs".
//
// Invariants:
//
//  1. An option that the server would not honor is rejected, and the job is not added.
//  2. A job of a type that a worker does not know uses none of its attempts there.
//  3. A worker changes only the settings that it names, and fills the unset ones of a group that has
//     delivered nothing. It never lowers the group's limit of attempts.
//
// It imports messaging, messaging/millrace, marks, errcode, queueopts and xqreply.
package jobs
