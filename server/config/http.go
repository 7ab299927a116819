package config

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// httpAuto is the value of http-addr that derives the address from addr.
const httpAuto = "auto"

// httpPortOffset is added to the client port to get the HTTP port.
const httpPortOffset = 2000

// HTTPAddress returns the HTTP listen address, or "" if there is none. bound is the address of the client listener. chosen is true if
// http-addr sets the address explicitly, in which case the node must not start without it.
func (c *Config) HTTPAddress(bound string) (addr string, chosen bool) {
	if c.HTTPAddr != httpAuto {
		return c.HTTPAddr, c.HTTPAddr != ""
	}
	host, port, err := net.SplitHostPort(bound)
	if c.localHTTP && !isLoopback(bound) {
		host = "127.0.0.1"
	}
	if _, asked, _ := net.SplitHostPort(c.FirstAddr()); asked == "0" {
		return net.JoinHostPort(host, "0"), false
	}
	n, bad := strconv.Atoi(port)
	if err != nil || bad != nil || n+httpPortOffset > 65535 {
		return "", false
	}
	return net.JoinHostPort(host, strconv.Itoa(n+httpPortOffset)), false
}

// IsHTTPHost reports whether a browser may address the node by this host name without a login.
func (c *Config) IsHTTPHost(name string) bool {
	return net.ParseIP(name) != nil || strings.EqualFold(name, "localhost") ||
		slices.ContainsFunc(splitList(c.HTTPHosts), func(host string) bool { return strings.EqualFold(host, name) })
}

// IsHTTPOrigin reports whether web pages from origin may use the API.
func (c *Config) IsHTTPOrigin(origin string) bool {
	return slices.Contains(splitList(c.HTTPAllowOrigins), origin)
}
