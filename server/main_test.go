package server_test

import (
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	os.Exit(m.Run())
}

// node is a complete node that listens for HTTP.
type node struct {
	*nodetest.Node
	http string
}

func start(t *testing.T, change ...func(*config.Config)) *node {
	t.Helper()
	return startOn(t, server.Outside(vfs.NewMem()), change...)
}

func startOn(t *testing.T, o assembly.Outside, change ...func(*config.Config)) *node {
	t.Helper()
	n := nodetest.StartOn(t, o, change...)
	return &node{n, n.HTTPAddr(t)}
}

func (n *node) dial(t *testing.T) *servertest.Client {
	t.Helper()
	return nodetest.Dial(t, n.Node)
}
