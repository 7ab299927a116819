package config

import (
	"errors"
	"strings"
)

// SentinelAddress returns the Sentinel address that is advertised to clients. bound is the address of the Sentinel listener.
func (c *Config) SentinelAddress(bound string) string {
	return c.advertisedBeside(c.SentinelAddr, bound)
}

// isSentinelName rejects the characters that separate the fields of Sentinel's events and of INFO.
func isSentinelName(value string) error {
	if value == "" || strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r == ',' }) {
		return errors.New("must be a name without spaces or commas, such as mymaster")
	}
	return nil
}

func (c *Config) checkSentinel() error {
	if c.SentinelAddr != "" && c.Redirects() {
		return &Error{Origin: "sentinel-addr", Reason: "requires routing proxy on this node: Sentinel clients do not follow MOVED redirects"}
	}
	const maxText = 4096 // it must fit in a request to the Sentinel port
	if max(len(c.SentinelName), len(c.SentinelPassword)) > maxText {
		return &Error{Origin: "sentinel-name, sentinel-password", Reason: "are limited to 4096 bytes each"}
	}
	return nil
}
