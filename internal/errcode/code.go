package errcode

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/glob"
)

// Code is the first word of an error reply, or a glob pattern for the whole reply.
type Code string

// Codes of Millrace and Redis. docs/run/trouble.md explains their causes.
const (
	Ask         Code = "ASK"
	Busy        Code = "BUSY"
	BusyGroup   Code = "BUSYGROUP"
	BusyKey     Code = "BUSYKEY"
	Cancelled   Code = "CANCELLED"
	ClusterDown Code = "CLUSTERDOWN"
	CrossSlot   Code = "CROSSSLOT"
	Denied      Code = "DENIED"
	Err         Code = "ERR"
	ExecAbort   Code = "EXECABORT"
	Full        Code = "FULL"
	InvalidObj  Code = "INVALIDOBJ"
	Loading     Code = "LOADING"
	MasterDown  Code = "MASTERDOWN"
	Misconf     Code = "MISCONF"
	Moved       Code = "MOVED"
	NoAuth      Code = "NOAUTH"
	NoGroup     Code = "NOGROUP"
	NoPerm      Code = "NOPERM"
	NoReplicas  Code = "NOREPLICAS"
	NoScript    Code = "NOSCRIPT"
	NoWorkflow  Code = "NOWORKFLOW"
	OOM         Code = "OOM"
	Rate        Code = "RATE"
	ReadOnly    Code = "READONLY"
	TryAgain    Code = "TRYAGAIN"
	Unblocked   Code = "UNBLOCKED"
	Uncertain   Code = "UNCERTAIN"
	WrongPass   Code = "WRONGPASS"
	WrongType   Code = "WRONGTYPE"
)

// Conditions that have no code of their own.
const (
	BulkTooLong       Code = "ERR Protocol error: invalid bulk length*"
	ColdEntriesLost   Code = "ERR *cannot read cold entries*"
	CommandTooLarge   Code = "*larger than cluster-max-entry*"
	CrossSlotInExec   Code = "EXECABORT *CROSSSLOT*"
	DeniedCommand     Code = "NOPERM *to run*"
	DeniedEval        Code = "NOPERM *'eval'*"
	DeniedExec        Code = "EXECABORT *NOPERM*"
	DeniedInScript    Code = "ERR ACL failure in script: *"
	DeniedKey         Code = "NOPERM No permissions to access a key"
	EntryTooLarge     Code = "*too large to be stored*"
	InvalidID         Code = "ERR Invalid stream ID*"
	MaxClients        Code = "ERR max number of clients*"
	NeedsAckWait      Code = "ERR * need ACKWAIT"
	NoConfigFile      Code = "*without a config file*"
	NoLeader          Code = "CLUSTERDOWN The cluster is down"
	NoSuchKey         Code = "ERR no such key*"
	NotAQueue         Code = "ERR the group is not a work queue*"
	NotOnTopic        Code = "*is not supported on a topic*"
	ShardKey          Code = "*reserved for a shard*"
	Syntax            Code = "ERR syntax error*"
	TooManyArguments  Code = "ERR Protocol error: invalid multibulk length*"
	TopicExists       Code = "ERR topic*"
	TopicInScript     Code = "ERR scripts cannot use topics*"
	UnknownCommand    Code = "ERR unknown command*"
	UnknownInRedis6   Code = "ERR Unknown*"
	UnknownSubcommand Code = "ERR unknown subcommand '*"
	WrongArity        Code = "ERR wrong number of arguments*"
	WrongTypeUnnamed  Code = "WRONGTYPE Operation*kind of value" // it does not name the key
)

// reply is redis.Error.
type reply interface {
	error
	RedisError()
}

// Is reports whether err wraps an error reply with one of the codes.
func Is(err error, codes ...Code) bool {
	r, ok := errors.AsType[reply](err)
	if !ok {
		return false
	}
	word, _, _ := strings.Cut(r.Error(), " ")
	return slices.ContainsFunc(codes, func(c Code) bool { return c == Code(word) || glob.Match(c, r.Error()) })
}

// OfReply returns the code of an error in RESP, which is its first word, or "" for another reply.
func OfReply(reply []byte) Code {
	text, isError := bytes.CutPrefix(reply, []byte("-"))
	if !isError {
		return ""
	}
	word, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
	return Code(word)
}

// IsUnknown reports whether the server lacks a command.
func IsUnknown(err error) bool { return Is(err, UnknownCommand, UnknownSubcommand) }

// IsBelowLevel reports whether the cluster's feature level is too low for a command.
func IsBelowLevel(err error) bool {
	return Is(err, "ERR * requires Millrace*", "ERR * is not available yet*", "ERR * becomes available*")
}
