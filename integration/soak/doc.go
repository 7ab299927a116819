// Command soak searches for bugs with new seeds, for a given time:
//
//	go run ./integration/soak -for 1h
//	go run ./integration/soak -race -for 1h
//	go run ./integration/soak -for 10m -only "chaos on bad disks"
//
// It runs the project's own random tests and fuzz targets in rounds, each with a new seed, on all
// CPUs. All searches get the same share of the time. A round that fails is a find. Its
// output, the command that repeats it and everything that the test kept stay in a folder, and the
// other searches go on. A search with three finds is not run again.
//
// The first rounds also build the tests, which takes some minutes for fuzzing. Rounds that are
// running when the time is over are finished. The checkout stays unchanged.
//
// With -race every test of the module first runs once under the race detector, also those that the gate runs without it.
// The searches that follow are built with -race too.
//
// The search "timing" checks latency bounds. Its rounds run while no other round does, and get -strict if no other process
// uses the CPUs either.
//
// To add a search, add its line to searches.go. Fuzz targets, and tests that begin with
// rapid.Check, are found automatically.
//
// It imports nothing of Millrace.
package main
