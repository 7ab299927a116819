package migrate

import (
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestSplitAndImportWithAnUnshardedDatabase(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	h := node.NewHandbook(t)
	const split = "millrace cluster split 0 8000 --addr 127.0.0.1:7601"
	for _, command := range []string{
		"millrace serve --dir d1 --addr 127.0.0.1:7601 --cluster-addr 127.0.0.1:7701",
		"redis-cli -p 7601 -n 1 MSET a 1 b 2",
		"! " + split + ` --dry-run 2>warnings && grep 'MSET on "b" and "a" in database 1' warnings`,
		"redis-cli -p 7601 MILLRACE DATABASE 1 UNSHARDED",
		split + " --dry-run | grep 'no recent command'",
		"redis-cli -p 7601 MSET a 1 b 2",
		"millrace backup --to saved.backup --addr 127.0.0.1:7601",
		split + " 2>warnings | grep 'split started' && grep 'in database 0' warnings", // a script is not asked
	} {
		h.Run(command)
	}
	target := node.NewServer(t, t.TempDir(), "--partitions", "3")
	node.Prints(t, "Database 1 is unsharded", "import", "--from", filepath.Join(h.Dir, "saved.backup"), "--addr", target.Addr)
	c := redis.NewClient(&redis.Options{Addr: target.Addr, DB: 1, ReadTimeout: waittest.Patience})
	defer c.Close()
	if err := c.Rename(t.Context(), "a", "b").Err(); err != nil {
		t.Error(err)
	}
}
