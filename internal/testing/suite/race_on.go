//go:build race

package suite

// Race reports whether the test was built with the race detector.
const Race = true
