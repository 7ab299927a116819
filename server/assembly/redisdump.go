package assembly

import (
	"path/filepath"

	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

// redisDump is the default name of Redis' RDB file.
const redisDump = "dump.rdb"

// warnRedisDump logs the import command if a new node finds an RDB file in its data directory or working directory. The user may
// expect the file to be loaded automatically.
func (n *Node) warnRedisDump(c *config.Config) {
	if joins := c.Join != "" && !n.bootstrap.Founds; joins || !n.disk.DataDir.Created() {
		return
	}
	for _, path := range []string{filepath.Join(c.Dir, redisDump), redisDump} {
		if !disk.Lacks(n.fs, filepath.Dir(path), redisDump) {
			n.logger.Warn("found a Redis dump file, which is not loaded automatically; this node starts empty: import the file",
				"code", "import-dump-not-loaded",
				"path", path, "command", "millrace import --from "+path+" --addr "+n.addrs.first())
			return
		}
	}
}
