package console_test

import (
	"testing"

	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// startNode starts a standalone node with a console. It has several partitions, because a single
// one hides bugs in scans, totals and commands with several keys.
func startNode(t *testing.T) *nodetest.Node {
	t.Helper()
	return nodetest.StartOn(t, server.Outside(vfs.NewMem()), servertest.OnHTTP("auto"), servertest.InPartitions(4))
}
