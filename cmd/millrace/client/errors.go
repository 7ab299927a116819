package client

import (
	"github.com/millrace-io/millrace/internal/errcode"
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

// IsTransient reports whether err is an error reply that a failover causes.
func IsTransient(err error) bool {
	rule := errcode.RuleOf(err)
	return !rule.RedisOnly && (rule.Retry == errcode.Soon || rule.Retry == errcode.Redirect)
}

// IsUncertain reports whether a command that has failed may have been applied.
func IsUncertain(err error) bool { return redisconn.IsFailure(err) || errcode.RuleOf(err).MayHaveRun }
