package assembly

import (
	"path/filepath"

	"github.com/millrace-io/millrace/server/config"
)

// watchSettings makes CONFIG SET take effect. Each component registers callbacks for its own settings.
func (n *Node) watchSettings() {
	n.publishRouting(n.live.Config())
	n.publishDir(n.live.Config().Dir)
	n.watchFrontConfig()
	n.disk.Follow(n.live)
	n.certs.WatchConfig(n.live)
	n.backups.Follow(n.live)
	n.live.OnChange("maxmemory", func(c *config.Config) error {
		n.memory.SetMax(c.MaxMemory)
		return nil
	})
	n.live.OnChange("requirepass", n.changeOwnPassword)
	n.diagnostics.WatchConfig(n.live)
	n.partitions.Settings.Follow(n.live)
}

// publishDir makes CONFIG GET show the data directory as an absolute path, because a client does not know the node's working
// directory.
func (n *Node) publishDir(dir string) {
	if path, err := filepath.Abs(dir); err == nil {
		n.live.SetFact("dir", path)
	}
}

// publishRouting makes CONFIG GET show the values that the routing setting implies.
func (n *Node) publishRouting(c *config.Config) {
	if c.Redirects() {
		n.live.SetFact("cluster-enabled", "yes")
		n.live.SetFact("databases", "1")
	}
}
