package migrate

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

func TestMain(m *testing.M) { node.Main(m) }
