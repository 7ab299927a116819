package sim

import (
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestMain(m *testing.M) {
	suite.Tune()
	suite.Serialize()
	os.Exit(suite.RunInProcesses(m))
}
