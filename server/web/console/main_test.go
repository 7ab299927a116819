package console_test

import (
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	os.Exit(m.Run())
}
