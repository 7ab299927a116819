package compat

import (
	"bytes"
	"strconv"
	"strings"
)

// The first minor versions of go-redis 9 that accept each group of fields.
const (
	acceptsClientFields = 12
	acceptsIDMPFields   = 18
	acceptsNackedCount  = 19
)

// Client is what a connection has revealed about its library. The zero value has revealed nothing.
type Client struct {
	// OwnTool is set for the console, the API, the subcommands and the worker packages.
	OwnTool bool

	goRedis   bool
	versioned bool
	v9        bool
	minor     int // if v9 is set; a prerelease counts as the previous minor version
}

// Observe must be called with the title and arguments of each command, even one that is rejected: a
// user without permission for CLIENT SETINFO still has the library that sends it.
func (c *Client) Observe(command string, args [][]byte) {
	switch command {
	case "CLIENT SETINFO":
		c.setInfo(args[2], args[3])
	case "MILLRACE PROXY": // the tools send it instead of CLIENT SETINFO
		c.OwnTool = true
	}
}

func (c *Client) setInfo(attribute, value []byte) {
	switch {
	case bytes.EqualFold(attribute, []byte("lib-name")):
		name, _, _ := bytes.Cut(value, []byte("(")) // such as go-redis(suffix,go1.22.1)
		c.goRedis = string(name) == "go-redis"
	case bytes.EqualFold(attribute, []byte("lib-ver")):
		c.versioned = len(value) > 0
		c.minor, c.v9 = minorOfV9(string(value))
	}
}

func minorOfV9(version string) (minor int, ok bool) {
	rest, ok := strings.CutPrefix(version, "9.")
	number, patch, _ := strings.Cut(rest, ".")
	minor, err := strconv.Atoi(number)
	if strings.HasPrefix(patch, "0-") {
		minor--
	}
	return minor, ok && err == nil
}

// Filter returns the filter for the reply to a command. legacy is the setting legacy-client-replies.
func (c *Client) Filter(command string, legacy bool) Filter {
	legacy = legacy && !c.versioned && !c.OwnTool
	predates := func(minor int) bool { return legacy || c.goRedis && c.v9 && c.minor < minor }
	switch {
	case command == "XINFO STREAM" && predates(acceptsIDMPFields):
		return streamFields
	case command == "XINFO STREAM" && predates(acceptsNackedCount):
		return groupFields
	case command == "CLIENT INFO" && predates(acceptsClientFields):
		return clientFields
	case command == "CLIENT LIST" && legacy: // go-redis does not parse it
		return clientFields
	case command == "ACL LOG" && predates(acceptsClientFields):
		return aclLogFields
	}
	return noFields
}
