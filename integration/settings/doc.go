// Package settings tests each option of a stream or group beside every other one. It has only tests.
//
// TestEachPairKeepsThePromisesOrIsReported takes the options from the table in internal/state/queueopts,
// and derives their values from its columns. It adds each pair to a plain stream, to one with unique jobs,
// and to a compacted one. Producers, failing workers and an operator then act at random. The promises are:
//
//  1. Every request is followed by a run, unless retention may delete it: in a plain group, without ACKED or UNIQUEBY.
//  2. No stream is stuck for good: once the workers are healthy, all jobs finish and XADD succeeds.
//  3. A reader that rebuilds state ends with what XQ.LATEST returns, unless XDEL or a trim has removed
//     a key's latest entry.
//
// The last two may be broken only while health has a warning about that promise; see excuses.
//
// TestWorkflowsAgreeWithModelBesideEachSetting runs random graphs of jobs beside each option.
//
// The commands run on a state machine without a node, so that thousands of runs take seconds, and each
// repeats exactly. Package sim has keyed streams with failovers, topics and splits. For more runs:
//
//	go test ./integration/settings -args -seed 100 -seeds 50
package settings
