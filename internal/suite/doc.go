// Package suite selects the runs that include a heavy test. A test that does not call Heavy is in every run, also in the
// gate's run with the race detector.
//
// The variable TEST_SUITE selects the suite:
//
//	quick   the default: every unit test, and one run of each kind of whole-system test
//	gate    also the tests marked Gate; .ci/run uses it
//	all     also the tests marked Trials, and with -race those marked NoRace; make trials and make soak use it
//
// With -run the default is all, so that a test which is requested by name is not skipped.
//
// A test file that imports a library which is slow to compile has the build tag gate instead, as a skipped test is
// compiled too. The gate, trials and soak set that tag; the gate's run with -race does not.
//
// Imported by tests only. It imports nothing of the module.
package suite
