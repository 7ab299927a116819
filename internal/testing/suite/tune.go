package suite

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
)

// Tune prepares a package of CPU-bound tests. Call it from TestMain.
//
// The garbage collector runs less often: with the small heaps of tests it would take a third of
// the time. In the suite quick, property tests run a quarter of their cases.
func Tune() {
	debug.SetGCPercent(400)
	flag.Parse()
	checks := flag.Lookup("rapid.checks")
	if checks != nil && checks.Value.String() == checks.DefValue && os.Getenv("RAPID_CHECKS") == "" && selected() == "quick" {
		_ = checks.Value.Set("25") // a number is always valid
	}
}

// Serialize makes a package run on one thread, except in the suite all without -race. Call it from
// the TestMain of a package that runs clusters in testing/synctest, where it saves a third of the
// CPU time. With -race it is required: Go has one race context for all timers of a bubble, and
// crashes if two threads fire timers at once.
func Serialize() {
	flag.Parse()
	if Race || selected() != "all" {
		runtime.GOMAXPROCS(1)
	}
}
