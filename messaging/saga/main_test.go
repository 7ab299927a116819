package saga_test

import (
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	os.Exit(m.Run())
}

func address() string { return millracetest.ForExample() }
