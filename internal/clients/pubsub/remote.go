package pubsub

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/glob"
)

// maxRemoteBytes limits the memory for the topic names of one remote node. Names beyond the limit are not counted.
const maxRemoteBytes = 16 << 20

// nameCost is the approximate memory overhead per name.
const nameCost = 64

// RemoteCounts caches the subscriber counts that other nodes have sent, so that PUBLISH need not query those nodes. The zero value is
// empty. It is safe for concurrent use.
type RemoteCounts struct {
	any   atomic.Bool // false if nodes is empty, as on a standalone node, so that readers can skip the lock
	mu    sync.RWMutex
	nodes map[uint64]*nodeCounts
}

// nodeCounts holds the subscriber counts that one node has sent.
type nodeCounts struct {
	counts [kinds]map[string]int // all values are positive
	bytes  int
}

// Set records how many subscribers a channel, pattern or shard channel has on a node.
func (c *RemoteCounts) Set(node uint64, k Kind, name []byte, n int) {
	if k >= kinds {
		return // a kind from a later version
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.nodes[node]
	if t == nil {
		t = &nodeCounts{}
		if c.nodes == nil {
			c.nodes = make(map[uint64]*nodeCounts)
		}
		c.nodes[node] = t
	}
	_, known := t.counts[k][string(name)]
	switch {
	case n <= 0 && known:
		delete(t.counts[k], string(name))
		t.bytes -= len(name) + nameCost
	case n <= 0 || !known && t.bytes+len(name)+nameCost > maxRemoteBytes:
	default:
		if !known {
			t.bytes += len(name) + nameCost
		}
		if t.counts[k] == nil {
			t.counts[k] = make(map[string]int)
		}
		t.counts[k][string(name)] = n
	}
	if t.bytes == 0 {
		delete(c.nodes, node)
	}
	c.any.Store(len(c.nodes) > 0)
}

// Forget removes the counts of a node.
func (c *RemoteCounts) Forget(node uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.nodes, node)
	c.any.Store(len(c.nodes) > 0)
}

// Receivers returns how many subscribers on other nodes receive a message published to a channel or shard channel. As in Publish, a
// client subscribed to both the channel and a pattern counts twice.
func (c *RemoteCounts) Receivers(k Kind, channel []byte) (n int) {
	if !c.any.Load() {
		return 0
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, t := range c.nodes {
		n += t.counts[k][string(channel)]
		if k != Channel {
			continue
		}
		for pattern, subscribers := range t.counts[Pattern] {
			if glob.Match(pattern, channel) {
				n += subscribers
			}
		}
	}
	return n
}

// Subscribers returns how many clients of other nodes have subscribed to exactly this name.
func (c *RemoteCounts) Subscribers(k Kind, name []byte) (n int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, t := range c.nodes {
		n += t.counts[k][string(name)]
	}
	return n
}

// merge adds the other nodes' matching names to names. The result is deduplicated and in byte order.
func (c *RemoteCounts) merge(names []string, k Kind, pattern []byte) []string {
	c.mu.RLock()
	for _, t := range c.nodes {
		for name := range t.counts[k] {
			if glob.Match(pattern, name) {
				names = append(names, name)
			}
		}
	}
	c.mu.RUnlock()
	slices.Sort(names)
	return slices.Compact(names)
}
