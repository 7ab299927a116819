package assembly

import (
	"maps"

	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/storage/vfs"
)

// ownSettings persists the settings of a standalone node in settings.json. config.Live serializes calls of its methods.
type ownSettings struct {
	fs   vfs.FS
	dir  string
	kept map[string]string
}

func (o *ownSettings) String() string { return "CONFIG SET" }

func (o *ownSettings) Kept() map[string]string { return maps.Clone(o.kept) }

func (o *ownSettings) Keep(values map[string]string, gone []string) error {
	next := cluster.Changed(o.kept, values, gone)
	if maps.Equal(next, o.kept) {
		return nil
	}
	if err := cluster.SaveSettings(o.fs, o.dir, next); err != nil {
		return err
	}
	o.kept = next
	return nil
}

// openSettings loads the settings that CONFIG SET has persisted.
func (n *Node) openSettings() error {
	fs, dir := n.fs, n.disk.DataDir.Dir()
	own, err := cluster.LoadSettings(fs, dir)
	if err != nil {
		return err
	}
	if own == nil {
		own = map[string]string{}
	}
	if n.membership == nil {
		n.live.KeepWith(&ownSettings{fs, dir, own})
		return nil
	}
	n.live.KeepWith(n.membership.Settings(own))
	return nil
}

// mayArchive implements archiver.Options.Configured.
func (n *Node) mayArchive() bool {
	const name, on = "backup-log", "yes"
	if n.membership != nil && cluster.Settings(n.membership.Cluster.Meta.State())[name] == on {
		return true
	}
	own, err := cluster.LoadSettings(n.fs, n.disk.DataDir.Dir())
	return err != nil || own[name] == on || n.live.Config().BackupLog
}

// followSettings applies the cluster-wide settings to this node.
func (n *Node) followSettings() {
	if err := n.live.Follow(); err != nil {
		n.logger.Warn("cannot apply a cluster-wide setting on this node", "code", "config-apply-failed", "err", err)
	}
}

// warnOverruled logs the settings whose persisted value overrides this node's flags, environment variables or file.
func (n *Node) warnOverruled() {
	for _, s := range n.live.Overruled() {
		n.logger.Warn("a value saved by CONFIG SET or an earlier start overrides this node's configuration: "+
			"update the configuration, or run millrace config reset to use the configured value", "code", "config-overridden",
			"setting", s.Setting, "value", s.Value, "own", s.InsteadOf.Value, "from", s.InsteadOf.From)
	}
}
