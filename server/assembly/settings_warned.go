package assembly

import (
	"cmp"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/config"
)

// sourceOf returns the origin of the redis.conf directives: a file, or redis-server flags on the command line.
func sourceOf(c *config.Config) string { return cmp.Or(c.File(), "the command line") }

// warnSettings warns of Redis settings that have no effect or behave differently here, and of an fsync setting that can lose writes.
func (n *Node) warnSettings(c *config.Config) {
	if names := c.Missing(); names != "" {
		n.logger.Warn("ignoring Redis settings that have no effect in Millrace", "code", "config-redis-ignored", "path", sourceOf(c), "names", names)
	}
	for _, what := range c.Differences() {
		n.logger.Warn("setting behaves differently than in Redis", "code", "config-redis-differs", "what", what)
	}
	if c.Fsync != config.FsyncAlways {
		n.logger.Warn("writes are acknowledged before fsync: a power failure can lose the latest writes",
			"code", "config-fsync-relaxed", "fsync", c.Fsync)
	}
}

// warnProtected explains what to set if the node listens for remote clients, but protected mode would reject them all. In a container,
// all clients are remote.
func (n *Node) warnProtected(c *config.Config) {
	if c.OnlyThisMachine() {
		n.logger.Warn("no password is set, so only local clients are accepted: set MILLRACE_REQUIREPASS, "+
			"or MILLRACE_PROTECTED_MODE=no if only trusted clients can reach this address", "code", "config-protected-mode", "addr", c.FirstAddr())
	}
}

// warnOpen warns of each address at which remote clients need neither a password nor the certificate that the TLS port requires.
func (n *Node) warnOpen(c *config.Config) {
	if c.Addr == "" || n.users.Initial() == nil { // without addr, HTTP uses TLS too
		return
	}
	addrs := []string{c.Addr}
	if over := n.http.addr(); over != "" {
		addrs = append(addrs, over)
	}
	for _, addr := range addrs {
		if c.NeedsNoCertificate(addr) {
			n.logger.Warn("anyone who can reach this address has full access: it requires neither a password nor a client certificate",
				"code", "config-no-authentication", "addr", addr)
		}
	}
}

// warnRevoked warns if requirepass has no effect.
func (n *Node) warnRevoked(c *config.Config) {
	rights := n.users.Named(commands.DefaultUser).Rights()
	if c.RequirePass != "" && rights.On() && !rights.Accepts([]byte(c.RequirePass)) {
		n.logger.Warn("ignoring requirepass, because the password was changed after this value was first used: "+
			"set the current password, or a new one if that is lost", "code", "config-password-revoked")
	}
}

// warnRedirect warns if redirects defeat an unsharded database.
func warnRedirect(n *Node) {
	if dbs := n.partitions.Modes.Sharding().Unsharded(); len(dbs) > 0 && n.redirects() {
		n.logger.Warn("unsharded databases need routing proxy: this node serves only database 0, and rejects commands on several hash slots",
			"code", "config-redirect-unsharded", "databases", dbs)
	}
}
