package cluster_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestMain(m *testing.M) {
	suite.Tune()
	suite.Serialize()
	goleak.VerifyTestMain(m)
}
