package cli

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestCLISeesEveryKeyOfAClusterThatRedirectsOrFails(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts a cluster")
	t.Parallel()
	c := node.NewCluster(t, "--routing", "redirect", "--partitions", "3")
	sh := node.NewShell(t, c.Nodes[0].Addr)
	sh.Succeeds("for s in stream-{a,b,c}{1,2}; do echo x | millrace produce $s; done; millrace export --to all.jsonl")
	sh.Succeeds("millrace stream list", "stream-a1", "stream-a2", "stream-b1", "stream-b2", "stream-c1", "stream-c2")
	sh.Do("ACL SETUSER ann on nopass ~* +@all -millrace|proxy")
	sh.Start("millrace stream list --user ann").Exits(1, "+millrace|proxy")
	sh.Start("millrace import --from all.jsonl --replace --user ann").Exits(1, "+millrace|proxy")
}
