package config_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestMain(m *testing.M) {
	suite.DropSettings()
	m.Run()
}
