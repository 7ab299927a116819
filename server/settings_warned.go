package server

import (
	"cmp"

	"github.com/millrace-io/millrace/server/config"
)

// sourceOf names where the lines of a redis.conf come from. As flags of redis-server they need no file.
func sourceOf(c *config.Config) string { return cmp.Or(c.File(), "the command line") }

// warnSettings names settings by which the node does less than somebody may expect.
func (n *Node) warnSettings(c *config.Config) {
	if names := c.Missing(); names != "" {
		n.logger.Warn("settings of Redis in the file have no effect here", "path", sourceOf(c), "names", names)
	}
	for _, what := range c.Differences() {
		n.logger.Warn("this differs from Redis", "what", what)
	}
	if c.Fsync != config.FsyncAlways {
		n.logger.Warn("replies do not wait for the disk: a power cut may take the last changes", "fsync", c.Fsync)
	}
}

// warnProtected says what to set when the node listens for other machines, and would turn all their clients away. In a
// container there are no other clients.
func (n *Node) warnProtected(c *config.Config) {
	if c.OnlyThisMachine() {
		n.logger.Warn("only clients on this machine are served, as there is no password: set MILLRACE_REQUIREPASS, "+
			"or MILLRACE_PROTECTED_MODE=no if only clients that you trust reach this address", "addr", c.FirstAddr())
	}
}

// warnOpen names each address at which clients of other machines get in with neither a password nor the certificate that the
// TLS port asks for.
func (n *Node) warnOpen(c *config.Config) {
	if c.Addr == "" || n.users.Initial() == nil { // without addr HTTP speaks TLS, too
		return
	}
	addrs := []string{c.Addr}
	if over := n.http.addr(); over != "" {
		addrs = append(addrs, over)
	}
	for _, addr := range addrs {
		if c.NeedsNoCertificate(addr) {
			n.logger.Warn("everybody who reaches this address can do everything: it asks for neither a password nor a certificate", "addr", addr)
		}
	}
}
