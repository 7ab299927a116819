package client

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/resp/wire"
)

// ErrorOf returns the error in an encoded reply, or nil.
func ErrorOf(reply []byte) error {
	if reply[0] != '-' {
		return nil
	}
	return redisconn.Error(reply[1 : wire.Len(reply)-2])
}

// HasCode reports whether err is an error reply that begins with one of the prefixes.
func HasCode(err error, prefixes ...string) bool {
	if err == nil {
		return false
	}
	reply := redisconn.ReplyOf(err)
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(reply, prefix) })
}

// IsTransient reports whether err is an error reply that a failover causes.
func IsTransient(err error) bool {
	return HasCode(err, "CLUSTERDOWN", "LOADING", "TRYAGAIN", "UNCERTAIN", "MOVED")
}

// IsUncertain reports whether a command that has failed may have been applied.
func IsUncertain(err error) bool { return redisconn.IsFailure(err) || HasCode(err, "UNCERTAIN") }

// IsUnknown reports whether the server lacks a command.
func IsUnknown(err error) bool {
	return HasCode(err, "ERR unknown command", "ERR unknown subcommand '")
}

// IsUnavailable reports whether the server lacks a command, or the user may not run it.
func IsUnavailable(err error) bool { return IsUnknown(err) || HasCode(err, "NOPERM") }
