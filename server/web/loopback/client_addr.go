package loopback

import "net"

// clientAddr is the client address that the node sees. It carries the name that CLIENT LIST shows, because CLIENT SETNAME would
// require a permission.
type clientAddr struct {
	net.Addr
	client Client
	name   string
}

// ClientName returns the name for CLIENT LIST, or "" if there is none.
func (c clientAddr) ClientName() string { return c.name }

// CertifiedName returns the name in the client's certificate, or "" if the client presented none.
func (c clientAddr) CertifiedName() string { return c.client.CertifiedName() }

// Forwarded reports whether the address is that of a proxy.
func (c clientAddr) Forwarded() bool { return c.client.Forwarded }

// TokenUser returns the user for a client with a read token, or "" for any other client.
func (c clientAddr) TokenUser() string {
	if login := c.client.Login; login != nil && login.ByToken {
		return login.user()
	}
	return ""
}
