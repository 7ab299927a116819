package node

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// NeedHeavy skips a test that takes minutes or gigabytes, unless the flag -heavy is given.
func NeedHeavy(t *testing.T) {
	t.Helper()
	if !*Heavy {
		t.Skip("takes minutes or gigabytes: run with -args -heavy")
	}
}

// Trial marks a test of an additional client library or tool, which runs only in make trials.
func Trial(t *testing.T) {
	t.Helper()
	suite.Heavy(t, suite.Trials, "a further client; other tests cover the same code of the server")
}

// Variant is one of several ways to run a long test. Only the chosen variants run outside of make trials.
func Variant(chosen bool, test func(t *testing.T)) func(t *testing.T) {
	return func(t *testing.T) {
		if !chosen {
			suite.Heavy(t, suite.Trials, "another variant covers the same code")
		}
		test(t)
	}
}

// MarkListener restricts the subtest for the non-default listener to make trials.
func MarkListener(t *testing.T, listener string) {
	t.Helper()
	if listener != DefaultListener {
		suite.Heavy(t, suite.Trials, "a further listener; package resp tests both")
	}
}

var (
	Listeners       = suite.Listeners[string]()
	DefaultListener = Listeners[0]
)
