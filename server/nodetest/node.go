package nodetest

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Node is a running node. It stops when its test ends.
type Node struct {
	*inprocess.Process
	Log *servertest.Log
}

// Start starts a node, and waits until it is ready.
func Start(t testing.TB, disk vfs.FS, change ...func(*config.Config)) *Node {
	t.Helper()
	return StartOn(t, assembly.Outside{FS: disk}, change...)
}

// StartOn is like Start in another environment, such as server.Outside for a node with a console.
func StartOn(t testing.TB, o assembly.Outside, change ...func(*config.Config)) *Node {
	t.Helper()
	c, log := servertest.Config(change...), new(servertest.Log)
	log.PrintOnFailure(t)
	main := inprocess.Open(func(ctx context.Context) (inprocess.Node, error) {
		return assembly.Open(ctx, o, c, slog.New(slog.NewTextHandler(log, nil)))
	})
	return &Node{inprocess.Start(t, main).AwaitReady(t), log}
}

// StartVersion starts a standalone node in a bubble, and connects to it. A nil table means the current version.
func StartVersion(t *testing.T, disk vfs.FS, table *commands.Table, partitions int) (*Node, *servertest.Client) {
	network := meshtest.New()
	o := assembly.Outside{FS: disk, Table: table, Listen: network.Listen}
	n := StartOn(t, o, servertest.InPartitions(partitions), servertest.InBubble)
	conn, err := network.Dial("client:1")(t.Context(), n.Addr)
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	return n, servertest.NewClient(conn)
}

// Dial connects to a node until the test ends.
func Dial(t testing.TB, n *Node) *servertest.Client {
	t.Helper()
	return servertest.Dial(t, n.Addr)
}

var httpAddr = regexp.MustCompile(`over HTTP" addr=(\S+)`)

// HTTPAddr waits until the node serves HTTP, and returns the address.
func (n *Node) HTTPAddr(t testing.TB) string {
	t.Helper()
	var found []string
	waittest.Until(t, "the node serves HTTP", func() bool {
		found = httpAddr.FindStringSubmatch(n.Log.String())
		return found != nil
	})
	return found[1]
}

// Reader returns a user of the node's console. login is user:password, or empty.
func (n *Node) Reader(t *testing.T, login string) *servertest.Reader {
	t.Helper()
	return servertest.NewReader(t, n.HTTPAddr(t), login)
}

// AwaitBlocked waits until that many clients are blocked.
func (n *Node) AwaitBlocked(t testing.TB, want int) {
	t.Helper()
	c := Dial(t, n)
	defer c.Close()
	waittest.Until(t, fmt.Sprint(want, " clients block"), func() bool {
		return strings.Contains(c.Must(t, "INFO clients").(string), fmt.Sprintf("\nblocked_clients:%d\r", want))
	})
}
