package servertest

import (
	"time"

	"github.com/millrace-io/millrace/server/config"
)

// DataDir is the data directory on a simulated disk.
const DataDir = "/data"

// Config returns the settings of a node on a free port, without HTTP, after the given changes.
func Config(change ...func(*config.Config)) *config.Config {
	c := config.Default()
	c.Dir, c.Addr, c.HTTPAddr, c.LogSegmentBytes = DataDir, "127.0.0.1:0", "", 256<<10
	for _, f := range change {
		f(c)
	}
	return c
}

// InPartitions sets the number of partitions.
func InPartitions(n int) func(*config.Config) {
	return func(c *config.Config) { c.Partitions = n }
}

// OnHTTP serves HTTP on an address.
func OnHTTP(addr string) func(*config.Config) {
	return func(c *config.Config) { c.HTTPAddr = addr }
}

// StreamMemory sets stream-memory, and allows DEBUG.
func StreamMemory(size string) func(*config.Config) {
	return func(c *config.Config) { c.StreamMemory, c.EnableDebugCommand = size, config.DebugYes }
}

// ByHand has only DEBUG PACK make packs.
var ByHand = StreamMemory("1gb")

// Clustered makes a node the first of a cluster. Many clusters run side by side in tests, so their
// elections must not be in a hurry.
func Clustered(c *config.Config) {
	c.ClusterAddr, c.ClusterSecret, c.Partitions, c.ElectionTimeout = "127.0.0.1:0", "open sesame", 2, 3*time.Second
}

// InBubble makes a standalone node listen on a simulated network.
func InBubble(c *config.Config) {
	c.Addr, c.Listener, c.ProtectedMode, c.LogSegmentBytes = "n0:7001", config.ListenerRedcon, false, 2<<20
}
