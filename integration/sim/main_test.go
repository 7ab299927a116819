package sim

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestMain(m *testing.M) {
	suite.Tune()
	suite.Serialize()
	m.Run()
}
