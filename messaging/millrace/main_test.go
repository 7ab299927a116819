package millrace_test

import (
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	os.Exit(m.Run())
}
