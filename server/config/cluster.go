package config

import (
	"errors"
	"net"
	"strings"
)

// Clustered reports whether the node belongs to a cluster, even if it is the only node in it.
func (c *Config) Clustered() bool { return c.ClusterAddr != "" }

// ClusterTLS reports whether the nodes use TLS for their connections.
func (c *Config) ClusterTLS() bool { return c.ClusterTLSCert != "" }

// Redirects reports whether clients are redirected to the leaders.
func (c *Config) Redirects() bool { return c.Clustered() && c.Routing == RoutingRedirect }

// joinWait is the value of join that makes a new node wait until it is added to a cluster.
const joinWait = "wait"

// WaitsToJoin reports whether a node with an empty data directory waits until it is added to a cluster.
func (c *Config) WaitsToJoin() bool { return c.Join == joinWait }

// JoinAddrs returns the addresses of the members that a new node contacts to join.
func (c *Config) JoinAddrs() []string {
	if c.WaitsToJoin() {
		return nil
	}
	return splitList(c.Join)
}

// MayFound reports whether this node is listed first in join, and so bootstraps the cluster if none exists. bound is the address of
// the cluster listener.
func (c *Config) MayFound(bound string) bool {
	addrs := c.JoinAddrs()
	return len(addrs) > 0 && addrs[0] == c.ClusterAddress(bound)
}

// ClusterAddress returns the address that is advertised to other nodes. bound is the address of the listener; its port is used if the
// setting has port 0.
func (c *Config) ClusterAddress(bound string) string {
	return advertised(c.ClusterAdvertise, c.ClusterAddr, bound, "")
}

// ClientAddress is like ClusterAddress, but returns the address that is advertised to clients.
func (c *Config) ClientAddress(bound string) string {
	host, _, _ := net.SplitHostPort(c.ClusterAddress(c.ClusterAddr))
	return advertised(c.ClientAdvertise, c.FirstAddr(), bound, host)
}

// ClientTLSAddress returns the TLS address that is advertised to clients, or "" if there is none. If addr is also set, only the host
// of client-advertise applies, because its port refers to addr.
func (c *Config) ClientTLSAddress(bound string) string {
	switch "" {
	case c.TLSAddr:
		return ""
	case c.Addr:
		return c.ClientAddress(bound)
	}
	return c.advertisedBeside(c.TLSAddr, bound)
}

// advertisedBeside returns the advertised address of an additional listener for clients. Only the host of client-advertise applies.
func (c *Config) advertisedBeside(listener, bound string) string {
	host, _, _ := net.SplitHostPort(c.ClusterAddress(c.ClusterAddr))
	addr := advertised("", listener, bound, host)
	host, _, _ = net.SplitHostPort(c.ClientAdvertise)
	if host == "" {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, port)
}

// advertised returns the address to advertise: set, or listener if set is empty. A wildcard host is replaced by fallback, and port 0
// by the port of bound.
func advertised(set, listener, bound, fallback string) string {
	if set == "" {
		set = listener
	}
	host, port, _ := net.SplitHostPort(set) // already validated
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = fallback
	}
	if port == "0" {
		_, port, _ = net.SplitHostPort(bound)
	}
	return net.JoinHostPort(host, port)
}

// CheckFsync rejects, in a cluster, any fsync policy that syncs a write after the reply. A node that acknowledged an entry to the
// leader and lost it in a crash would still count toward the quorum, and would vote, as if it had the entry.
func (c *Config) CheckFsync() error {
	if c.Clustered() && c.Fsync != FsyncAlways {
		return errors.New("must be \"always\" in a cluster (cluster-addr is set): otherwise a node could lose acknowledged writes in a crash and vote " +
			"for a leader that lacks them, and all nodes would lose them")
	}
	return nil
}

// checkCluster rejects inconsistent cluster settings.
func (c *Config) checkCluster() error {
	if !c.Clustered() {
		switch {
		case c.Join != "":
			return &Error{Origin: "join", Reason: "requires cluster-addr, the address at which other nodes reach this node"}
		case c.ClusterTLSCert != "" || c.ClusterTLSKey != "" || c.ClusterTLSCA != "":
			return &Error{Origin: "cluster-tls-cert-file", Reason: "requires cluster-addr: a standalone node does not connect to other nodes"}
		case c.Routing == RoutingRedirect:
			return &Error{Origin: "routing", Reason: "redirect requires cluster-addr: a standalone node cannot redirect clients to another node"}
		}
		return nil
	}
	if host, _, _ := net.SplitHostPort(c.ClusterAddress(c.ClusterAddr)); host == "" {
		return &Error{Origin: "cluster-advertise", Reason: "must specify the host that other nodes connect to, because cluster-addr listens on all interfaces"}
	}
	if err := c.checkClusterTLS(); err != nil {
		return err
	}
	if c.ClusterSecret == "" && !c.ClusterTLS() && !isLoopback(c.ClusterAddr) {
		return &Error{Origin: "cluster-secret", Reason: "is required unless cluster-tls-cert-file is set, because cluster-addr " + c.ClusterAddr + " is reachable " +
			"from other machines"}
	}
	if err := c.CheckFsync(); err != nil {
		return &Error{Origin: "fsync", Reason: err.Error()}
	}
	return nil
}

// checkClusterTLS accepts all three TLS files, or none.
func (c *Config) checkClusterTLS() error {
	files := []struct{ name, path string }{
		{"cluster-tls-cert-file", c.ClusterTLSCert}, {"cluster-tls-key-file", c.ClusterTLSKey}, {"cluster-tls-ca-cert-file", c.ClusterTLSCA},
	}
	given, missing := "", ""
	for _, f := range files {
		if f.path == "" {
			missing = f.name
		} else {
			given = f.name
		}
	}
	if given != "" && missing != "" {
		return &Error{Origin: missing, Reason: "is required with " + given + ": TLS between nodes requires a certificate, its private key and a CA certificate"}
	}
	return nil
}

// isLoopback reports whether addr is reachable only from this machine.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback())
}
