package config

// defaultSnapshotLogBytes is the default of snapshot-log-bytes.
const defaultSnapshotLogBytes = 256 << 20

// AutoSnapshotLog reports whether snapshot-log-bytes is only an upper limit: it has its default
// value, and no flag, variable or file sets it.
func (c *Config) AutoSnapshotLog() bool {
	return c.SnapshotLogBytes == defaultSnapshotLogBytes && len((*c.origins)["snapshot-log-bytes"]) == 0
}
