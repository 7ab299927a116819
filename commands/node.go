package commands

import (
	"time"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/stats"
)

// Node is the server's interface to commands. Any session may call its methods while it runs a command.
type Node interface {
	// Config returns the settings for CONFIG.
	Config() Config
	// Users returns the ACL users. LogUsers changes them through the log, and blocks until the change is visible in Users.
	Users() *Users
	LogUsers(changes ...UserChange) error
	// Databases returns the number of databases that SELECT accepts.
	Databases() int
	// RedisVersion returns the version of Redis that HELLO and INFO show.
	RedisVersion() string
	// EachClient calls fn for every connection, in the order of their IDs.
	EachClient(fn func(ClientInfo))
	// HasClient reports whether a connection with that ID exists.
	HasClient(id uint64) bool
	// Pause suspends all client commands, or only writes, until the given time. If a pause is already active, the later end and the
	// stricter mode win. done is called once, from any goroutine, when all earlier commands have been assigned a log position. Unpause
	// ends the pause.
	Pause(until time.Time, writesOnly bool, done func())
	Unpause()
	// Unblock unblocks a client, which gets its null reply or -UNBLOCKED. done is called once, from any goroutine, with whether the
	// client was blocked.
	Unblock(id uint64, withError bool, done func(unblocked bool))
	// EndScripts kills the read-only scripts on all partitions; see Machine.EndScripts.
	EndScripts() (ended, logged bool)
	// PubSub returns the registry of subscriptions.
	PubSub() *pubsub.Registry
	// Cluster returns the node's cluster, or nil for a standalone node.
	Cluster() Cluster
	// Stats returns the node's statistics of the given kinds.
	Stats(of stats.Kinds) *stats.Node

	Operator
	Debugger
}

// Config is the set of settings for CONFIG.
type Config interface {
	// Match returns the settings whose Redis name matches the glob pattern, as pairs of
	// name and value, in the order of their declaration.
	Match(pattern string) [][2]string
	// Knows reports whether a setting with the given name exists, and whether its value is secret.
	Knows(name string) (known, secret bool)
	// Set changes the settings atomically. Its error is sent to the client.
	Set(pairs [][2]string) error
	ResetStat()
	// Rewrite writes the changed settings to the configuration file. Its error is sent to the client.
	Rewrite() error
}
