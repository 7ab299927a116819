package commands

import (
	"strings"

	"github.com/millrace-io/millrace/internal/front/acl"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// Class says where a command runs, and how it is ordered with the other commands of a
// pipeline.
type Class uint8

const (
	// Log commands change a partition: they get a place in its log.
	Log Class = iota
	// Read commands look at one partition.
	Read
	// Own commands concern only the session and run at once (PING, SELECT).
	Own
	// Deferred commands run once all earlier commands of the connection have their replies.
	// The session goes on meanwhile (PUBLISH).
	Deferred
	// Barrier commands run once all earlier commands of the connection have their replies.
	// Later commands wait until they end (CONFIG SET, CLIENT LIST).
	Barrier
	// Transact is EXEC. It runs the commands that the session has queued.
	Transact
)

// Flags are the command flags that COMMAND INFO shows.
type Flags uint32

// The flags, in the order in which Redis lists them.
const (
	Write Flags = 1 << iota
	ReadOnly
	DenyOOM
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	SkipMonitor
	SkipSlowlog
	Fast
	NoAuth
	NoMulti
	NoAsyncLoading
	MovableKeys
	AllowBusy
	NoMandatoryKeys
)

// Categories are the ACL categories of a command.
type Categories uint32

// The categories, in the order in which Redis lists them.
const (
	CatKeyspace Categories = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
)

// Traits say how sessions treat a command differently from others.
type Traits uint8

const (
	// NeedsDebug refuses the command unless the node allows DEBUG.
	NeedsDebug Traits = 1 << iota
	// NotQueued runs the command at once within a transaction, instead of queueing it.
	NotQueued
	// InSubscribed says that a client with subscriptions may call the command also in
	// RESP2, where clients cannot tell a message from a reply.
	InSubscribed
	// Settles is for an Own command that changes which messages the connection gets, or
	// their form. If the connection has subscriptions, the command runs as a Barrier.
	Settles
	// NotPaused says that CLIENT PAUSE does not hold the command back.
	NotPaused
	// SetsCaching is for CLIENT CACHING: it decides whether the reads of the following
	// commands are tracked. A transaction must know that in advance.
	SetsCaching
	// Watches says that the reply is for the session: it holds the versions of the keys
	// that the client watches from now on.
	Watches
	// UsesFieldsets is for HIMPORT: the command changes the Fieldsets of the connection, or its request needs one of them as a note.
	UsesFieldsets
)

// KeySpec says where the keys stand among the arguments and what the command does to them,
// in the terms of COMMAND INFO.
type KeySpec struct {
	Flags []string // "RO", "access", ...
	// Begin is the index of the first key. With Keyword it is the index where the search for the keyword starts; the keys follow
	// the keyword.
	Begin   int
	Keyword string
	// Last is the index of the last key relative to the first. A negative Last counts from
	// the end of the arguments. Step is the distance between keys. Limit is that of COMMAND
	// INFO (2: only the first half of the remaining arguments are keys).
	Last, Step, Limit int
	// Counted says that the argument at Begin is the number of keys. The keys follow it, Step
	// apart.
	Counted bool
	Notes   string // a text for COMMAND INFO
	// Find finds the keys when the fields above can't describe their place. COMMAND INFO shows such a specification as unknown,
	// unless it has a Keyword.
	Find func(args [][]byte) []int
	// Varies returns the flags for a call with these arguments; nil: they are always Flags.
	Varies func(args [][]byte) []string
	// Returns reports whether the reply shows contents of the key although Flags, which are as in Redis, don't say so. The user
	// then needs the right to read the key.
	Returns func(args [][]byte) bool

	// The table sets these. access follows from Flags. routedOnly: the arguments are not keys, but are routed like keys.
	access     acl.Access
	routedOnly bool
}

// Channels says which arguments are channels, for the rights of users.
type Channels uint8

// NoChannels: none. FirstChannel: the first argument. AllChannels: all arguments. AllPatterns: all, and they are
// patterns.
const (
	NoChannels Channels = iota
	FirstChannel
	AllChannels
	AllPatterns
)

// NotKey is the flag of an argument that is not a key, but is routed like one.
const NotKey = "not_key"

// OneKey returns the specification of a single key at index i.
func OneKey(i int, flags ...string) []KeySpec {
	return []KeySpec{{Flags: flags, Begin: i, Step: 1}}
}

// Command is one entry of the table. It has all that Millrace knows about a command.
type Command struct {
	// Name is in lower case, and without the container's name for a subcommand.
	Name   string
	Syntax string // as on the Redis page
	// Documentation for COMMAND DOCS and the pages that "go generate ./commands" writes.
	Summary, Since, Group, Complexity string
	Differences                       string // from Redis, for docs/moving/differences.md; for a command that Redis lacks, what it returns and needs
	Arguments                         []Argument
	History                           [][2]string
	// DeprecatedSince is the version from which Redis advises against the command, and
	// ReplacedBy is what to use instead.
	DeprecatedSince, ReplacedBy string

	// Level is the lowest level at which the log may hold the command; 0: any level. Until
	// all nodes know that level, the command is refused. Forms does the same for options
	// that were added later.
	Level uint32
	Forms []Form

	Arity      int // as in COMMAND INFO: negative means at least
	Flags      Flags
	Categories Categories
	Tips       []string
	Keys       []KeySpec
	// FindKeys finds keys that a KeySpec cannot describe, and returns their indexes in
	// args; nil: Keys describe them all.
	FindKeys func(args [][]byte) []int
	// Names returns further keys that the server will write to because of the command: the dead-letter streams of groups that it
	// copies or restores. The user must have the right to write them. find looks up a key as it is on this node now; it returns nil
	// when the key is missing. Names is nil for a command without such keys.
	Names func(args [][]byte, find func(name []byte) *keyspace.Key) [][]byte
	// Patterns returns the indexes of arguments that are patterns of further keys which the command reads. The user must have the
	// right to read all keys. nil: there are none.
	Patterns func(args [][]byte) []int
	// Channels says which arguments are channels.
	Channels Channels
	// Spread says how the command runs when its keys are in several partitions; nil: they
	// must all be in one.
	Spread *Spread

	Class Class
	// Sub are the subcommands of a container. A container has no Run. It has Serve only if
	// clients may call it without a subcommand.
	Sub []*Command

	// Check finds errors in the arguments before the command takes a log entry or a place
	// in a queue; nil: there are none to find. It may return only errors that Redis reports
	// before it looks at a key.
	Check func(args [][]byte) error
	// FormerCheck returns the error with which an older version rejected the arguments, if the logged script c must get it. It runs
	// before Check; nil: no version rejected what is valid now.
	FormerCheck func(c *Call, args [][]byte) error
	// Run runs a Log or Read command on the state of its partition.
	Run func(c *Call) error
	// MayBlock reports whether the command may wait; nil: it never does.
	MayBlock func(args [][]byte) bool
	// Traits say what sessions do otherwise for this command.
	Traits Traits
	// Frequent says that programs call this administrative command again and again, so the node's log does not name its callers.
	Frequent bool
	// Foresee returns the database and the protocol that the connection will have after the
	// command, which a transaction must know in advance; nil: it changes neither.
	Foresee func(args [][]byte, db int, proto wire.Proto, node Node) (int, wire.Proto)
	// Wakes says how many elements the command may add to which keys, so that clients that wait for them are served in the same log
	// entry; nil: they are served one log entry later, after c.Signal has named the key.
	Wakes func(args [][]byte) Wake
	// Quiet reports whether a Log command would change nothing, so that it can run as a
	// read. It is called while every log entry is applied; nil: the command is always logged.
	Quiet func(c *Call) bool
	// Touches looks at the entries that a Log command will need of packs, so that they are loaded before it is logged; nil: it
	// needs none, or they can't be foreseen. The arguments have passed Check.
	Touches func(t *Touch, args [][]byte)
	// Scripts says that the command runs a script. The request has to say what the node and the client's user allow the script; see
	// ScriptNote.
	Scripts bool
	// Secrets returns the indexes of arguments that may be secrets: neither logs nor MONITOR show them. The arguments may be
	// invalid, as when a password is typed where it does not belong. nil: there are none.
	Secrets func(args [][]byte, node Node) []int
	// Serve runs an Own, Deferred or Barrier command.
	Serve func(c *ServeCall) error

	// The table sets these. Each command and subcommand has its own number.
	container *Command
	number    int
	title     string
	toScripts *scriptAnswer // nil: scripts run the command itself, or can't call it
}

// Has reports whether the command has the trait.
func (c *Command) Has(t Traits) bool { return c.Traits&t != 0 }

// FullName returns the name as in errors and ACL rules: "xgroup|create".
func (c *Command) FullName() string {
	if c.container != nil {
		return c.container.Name + "|" + c.Name
	}
	return c.Name
}

// Title returns the full name in the form for people: "XGROUP CREATE".
func (c *Command) Title() string { return c.title }

func titleOf(fullName string) string {
	return strings.ToUpper(strings.ReplaceAll(fullName, "|", " "))
}

// IsLogged reports whether the node's log names the clients that call the command. It does so for administrative and dangerous
// commands that have no keys.
func (c *Command) IsLogged() bool {
	return c.Categories&(CatAdmin|CatDangerous) != 0 && !c.Frequent && !c.hasKeys()
}

// In reports whether the command is a subcommand of that container. It is false for nil.
func (c *Command) In(container string) bool {
	return c != nil && c.container != nil && c.container.Name == container
}

// Argument documents one argument for COMMAND DOCS.
type Argument struct {
	Name     string
	Type     string // key, string, integer, unix-time, pure-token, oneof, block, pattern
	Token    string
	KeySpec  int // 1-based index of the key specification, 0 none
	Optional bool
	Multiple bool
	// MultipleToken: the token is repeated before each value.
	MultipleToken bool
	Since         string
	Args          []Argument
}

// wait is what a command returns to its partition when it has to wait.
type wait = blocking.Wait
