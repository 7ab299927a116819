// Package suite selects which test runs include a heavy test. A test that does not call Heavy is in every run, including the CI gate's
// run with the race detector.
//
// The variable TEST_SUITE selects the suite:
//
//	quick   the default: every unit test, and one run of each kind of whole-system test; see also Tune
//	gate    also the tests marked Gate; .ci/run uses it
//	all     also the tests marked Trials, and with -race those marked NoRace; make trials and make soak use it
//
// With -run the default is all, so that a test which is requested by name is not skipped.
//
// A test file that imports a slow-to-compile library uses the build tag gate instead, because a skipped test is still compiled. The
// gate, trials and soak runs set that tag; the gate's run with -race does not.
//
// A package whose tests run on one thread uses all cores through RunInProcesses. A test that limits the memory of the
// process calls RerunAlone.
//
// A test that needs another program finds it with Tool, or reports its absence with Missing. go test cannot see what
// a child process reads, so a test declares that with Track, TrackSources or Uncached.
//
// Imported by tests only. It imports nothing of the module.
package suite
