package groups_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestMain(m *testing.M) {
	suite.Tune()
	m.Run()
}
