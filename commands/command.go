package commands

import (
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// Class determines where a command runs, and how it is ordered relative to the other commands of a pipeline.
type Class uint8

const (
	// Log commands modify a partition, and are appended to its log.
	Log Class = iota
	// Read commands read from one partition.
	Read
	// Own commands affect only the session, and run immediately (PING, SELECT).
	Own
	// Deferred commands run after all earlier commands on the connection have completed. They do not block later commands (PUBLISH).
	Deferred
	// Barrier commands run after all earlier commands on the connection have completed. They block later commands until they finish
	// (CONFIG SET, CLIENT LIST).
	Barrier
	// Transact is the class of EXEC, which runs the commands that the session has queued.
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

// Traits mark the commands that need special handling by the session.
type Traits uint16

const (
	// NeedsDebug rejects the command unless DEBUG is enabled on the node.
	NeedsDebug Traits = 1 << iota
	// NotQueued runs the command at once within a transaction, instead of queueing it.
	NotQueued
	// InSubscribed allows the command for a subscribed client even in RESP2, where clients cannot distinguish a message from a reply.
	InSubscribed
	// ChangesDelivery marks a command of class Own that changes which pub/sub messages the connection receives, or their format. If
	// the connection has subscriptions, the command waits for all earlier commands, like one of class Barrier.
	ChangesDelivery
	// NotPaused exempts the command from CLIENT PAUSE.
	NotPaused
	// SetsCaching marks CLIENT CACHING, which determines whether the reads of subsequent commands are tracked. A transaction needs to
	// know this in advance.
	SetsCaching
	// Watches marks WATCH. Its reply goes to the session instead of the client, and holds the versions of the keys to watch.
	Watches
	// UsesFieldsets marks the HIMPORT subcommands, which either modify the field lists that the connection has prepared (Fieldsets) or
	// need one of them in Request.Note.
	UsesFieldsets
	// Stateless marks a command of class Own or Barrier that has no effect on other commands unless keys
	// are watched, and whose immediate reply does not depend on keys. It may run after later commands.
	Stateless
	// Probes marks a blocking read that implements Request.Stops.
	Probes
	// BeginsMulti marks MULTI.
	BeginsMulti
	// Delivers marks the read of a consumer group. It neither serves nor fails other blocked clients.
	Delivers
	// Rearranges marks a write that can give blocked clients data that Wakes does not predict, or replace or
	// reconfigure a stream's groups. The table derives it for most commands.
	Rearranges
)

// KeySpec describes the positions of keys among the arguments, and how the command accesses them. It mirrors the key specifications of
// COMMAND INFO.
type KeySpec struct {
	Flags []string // "RO", "access", ...
	// Begin is the index of the first key. With Keyword it is the index where the search for the keyword starts; the keys follow
	// the keyword.
	Begin   int
	Keyword string
	// Last is the index of the last key relative to the first. A negative Last counts from the end of the arguments. Step is the
	// distance between keys. Limit is as in COMMAND INFO: 2 means that only the first half of the remaining arguments are keys.
	Last, Step, Limit int
	// Counted is set if the argument at Begin is the number of keys. The keys follow it, Step apart.
	Counted bool
	Notes   string // shown by COMMAND INFO
	// Find returns the key indexes if the fields above cannot describe them. COMMAND INFO shows such a specification as unknown,
	// unless it has a Keyword.
	Find func(args [][]byte) []int
	// Varies, if non-nil, returns the flags for a call with the given arguments, overriding Flags.
	Varies func(args [][]byte) []string
	// Returns reports whether the reply reveals the key's contents although Flags, which match Redis, declare no read access. The user
	// then needs read permission for the key.
	Returns func(args [][]byte) bool

	// These fields are set by the table. access is derived from Flags. routedOnly marks arguments that are not keys but are routed
	// like keys.
	access     acl.Access
	routedOnly bool
}

// Channels specifies which arguments are channels, for ACL checks.
type Channels uint8

// The channel arguments of a command: none, the first argument, all arguments, or all arguments as patterns.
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

// Command is an entry of the command table. It holds everything that Millrace knows about a command.
type Command struct {
	// Name is lower case. For a subcommand, it does not include the name of the parent command.
	Name   string
	Syntax string // as in the Redis documentation
	// Documentation for COMMAND DOCS and the pages that "go generate ./commands" writes.
	Summary, Since, Group, Complexity string
	Differences                       string // differences from Redis, for docs/moving/differences.md; usage notes for a Millrace-only command
	Arguments                         []Argument
	History                           [][2]string
	// DeprecatedSince is the Redis version that deprecated the command, and ReplacedBy is its replacement.
	DeprecatedSince, ReplacedBy string

	// Level is the minimum feature level that the log must have to accept the command, or 0 for any level. The command is rejected
	// until all nodes support that level. Forms does the same for options that were added later.
	Level uint32
	Forms []Form

	Arity      int // as in COMMAND INFO: -n means at least n
	Flags      Flags
	Categories Categories
	Tips       []string
	Keys       []KeySpec
	// FindKeys returns the indexes of keys that a KeySpec cannot describe. It is nil if Keys describes all keys.
	FindKeys func(args [][]byte) []int
	// Names, if non-nil, returns keys that are not among the arguments, but that the server will write as a result of the command: the
	// dead-letter streams of the consumer groups that it copies or restores. The user needs write permission for these keys. find
	// looks up a key in this node's current state, and returns nil if the key is missing.
	Names func(args [][]byte, find func(name []byte) *keyspace.Key) [][]byte
	// DeadLetterSource, if non-nil, returns the index of the key to which the command gives a consumer group with a dead-letter stream,
	// or 0 if there is none. Dead letters are copies of that key's entries, so the user needs read permission for it.
	DeadLetterSource func(args [][]byte, find func(name []byte) *keyspace.Key) int
	// Patterns, if non-nil, returns the indexes of arguments that are patterns for additional keys to read. The user then needs read
	// permission for all keys.
	Patterns func(args [][]byte) []int
	// implies names another command that the user must be allowed to call with the same arguments.
	implies string
	// Channels specifies which arguments are channels.
	Channels Channels
	// Spread specifies how the command runs if its keys span partitions. If it is nil, all keys must be in one partition.
	Spread *Spread

	Class Class
	// Sub lists the subcommands. A command that has any is called a container. A container has no Run, and has Serve only if clients
	// may call it without a subcommand.
	Sub []*Command

	// Check, if non-nil, validates the arguments before the command is appended to the log or queued. It may return only errors that
	// Redis reports before it accesses a key.
	Check func(args [][]byte) error
	// Prepare, if non-nil, returns the arguments to log in place of a client's, which it must not modify. It adds what replicas could
	// not compute deterministically. It runs once, on the node that received the command, and never for a script. now is that node's
	// clock in Unix ms. Check must accept the result.
	Prepare     func(args [][]byte, now int64) ([][]byte, error)
	passesFence bool // see checkFence
	// Repeated, if non-nil, returns the Repetition that would explain a reply, or nil.
	Repeated func(args [][]byte, reply []byte) *Repetition
	// FormerCheck keeps replicated scripts deterministic across versions. If the script c must behave as in an older version that
	// rejected these arguments, FormerCheck returns that version's error. It runs before Check. It is nil if no version rejected
	// arguments that the current version accepts, or the reverse.
	FormerCheck func(c *Call, args [][]byte) error
	// Run runs a Log or Read command on the state of its partition.
	Run func(c *Call) error
	// MayBlock reports whether the command may block. It is nil for commands that never block.
	MayBlock func(args [][]byte) bool
	// Traits select special handling by the session.
	Traits Traits
	// Frequent marks an administrative command that programs call routinely, so the server log does not record its callers.
	Frequent bool
	// Predict returns the database and the protocol that the connection will use after the command, which a transaction needs to know
	// in advance. It is nil if the command changes neither.
	Predict func(args [][]byte, db int, proto wire.Proto, node Node) (int, wire.Proto)
	// Wakes returns how many elements the command may add to which keys, so that clients blocked on those keys are served in the same
	// log entry. If it is nil, they are served one log entry later, after c.Signal is called for the key.
	Wakes   func(args [][]byte) Wake
	Entries EntryUse
	// Quiet reports whether a write command would be a no-op, so that it can run as a read instead of being appended to the log. It is
	// called when all log entries have been applied. If it is nil, the command always goes through the log. Work that
	// maintenance does anyway, such as skipping filtered entries, does not count as a change.
	Quiet func(c *Call) bool
	// Prefetch loads from disk the stream entries that a write command will need, before the command is appended to the log. The
	// arguments have passed Check. It is nil if the command needs no entries from disk, or if they cannot be predicted. It may
	// use only the groups that the arguments name.
	Prefetch func(t *Prefetcher, args [][]byte)
	// ranges, if non-nil, returns the ranges of streams that a read returns, which may have any size.
	ranges func(args [][]byte) []keyRange
	// NeedsTopics, if non-nil, reports whether the router must look up topics before it can run the command. If Check returns
	// ErrCrossSlot, the router decides, because topics need not share a slot.
	NeedsTopics func(args [][]byte) bool
	unguarded   bool // the command itself checks for definitions and shards; see checkTopicKeys
	// stores, if non-nil, returns the arguments that a command without DenyOOM may keep in memory.
	stores     func(args [][]byte) [][]byte
	configures bool // the command is XQ.SET or XQ.ALTER; see SettingsExceedMemory
	// Shorten, if non-nil, returns the arguments to log above maxmemory or on a full disk. It must not
	// modify args, which may be invalid.
	Shorten     func(args [][]byte) [][]byte
	spaceAdvice string // see WithSpaceAdvice
	returnsData bool   // set by the table
	// CoversDatabase is set if the command has no keys, and works on all keys of the selected database.
	CoversDatabase bool
	// Scripts is set if the command runs a script. The request must then carry the restrictions that the node and the user place on
	// the script; see ScriptNote.
	Scripts bool
	// Secrets, if non-nil, returns the indexes of arguments that may be secret, which are redacted in logs and MONITOR. The arguments
	// may be invalid, for example a password typed in the wrong position.
	Secrets func(args [][]byte, node Node) []int
	// Serve runs a command that concerns the connection or the node: one of class Own, Deferred or Barrier.
	Serve func(c *ServeCall) error

	// These fields are set by the table. Each command and subcommand has a unique number.
	container *Command
	implied   *Command
	number    int
	title     string
	toScripts *scriptAnswer // replaces the command in scripts; nil if scripts run the real command or cannot call it
}

// Has reports whether the command has the trait.
func (c *Command) Has(t Traits) bool { return c.Traits&t != 0 }

// NeedsPartition reports whether the command runs on a partition's state, rather than in its session.
func (c *Command) NeedsPartition() bool { return c.Class == Log || c.Class == Read }

// SpansPartitions reports whether the command needs a partition but has no keys, like DBSIZE or SCAN.
func (c *Command) SpansPartitions() bool { return len(c.Keys) == 0 && c.NeedsPartition() }

// MayHoldConnection reports whether later commands of a connection may have to wait for the reply to
// the command, or to the transaction that it begins.
func (c *Command) MayHoldConnection() bool {
	return c.MayBlock != nil || c.Has(BeginsMulti) || c.SpansPartitions() || c.Class == Barrier
}

// FullName returns the name as in errors and ACL rules: "xgroup|create".
func (c *Command) FullName() string {
	if c.container != nil {
		return c.container.Name + "|" + c.Name
	}
	return c.Name
}

// Title returns the full name in human-readable form: "XGROUP CREATE".
func (c *Command) Title() string { return c.title }

func titleOf(fullName string) string {
	return strings.ToUpper(strings.ReplaceAll(fullName, "|", " "))
}

// IsLogged reports whether the server log records the clients that call the command. This applies to administrative and dangerous
// commands without keys.
func (c *Command) IsLogged() bool {
	return c.Categories&(CatAdmin|CatDangerous) != 0 && !c.Frequent && !c.hasKeys()
}

// In reports whether the command is a subcommand of container. It returns false if c is nil.
func (c *Command) In(container string) bool {
	return c != nil && c.container != nil && c.container.Name == container
}

// Argument documents one argument for COMMAND DOCS.
type Argument struct {
	Name     string
	Type     string // key, string, integer, unix-time, pure-token, oneof, block, pattern
	Token    string
	KeySpec  int // 1-based index of the key specification, or 0 for none
	Optional bool
	Multiple bool
	// MultipleToken is set if the token is repeated before each value.
	MultipleToken bool
	Since         string
	Args          []Argument
}

// wait is what a command returns to its partition when it blocks.
type wait = blocking.Wait

// Parsed sets a command's Check, Run and Quiet functions to wrappers that get the command's options from parse. Check parses the
// options before the command is appended to the log. Run and Quiet parse them again, because the log holds only the raw arguments.
// Quiet reports a command with invalid arguments as a no-op, since it only returns an error. If quiet is nil, c keeps its own Quiet.
//
// The options are passed by value, because a pointer would cause a heap allocation for every command.
func Parsed[O any](c Command, parse func(args [][]byte) (O, error), run func(c *Call, o O) error, quiet func(c *Call, o O) bool) Command {
	c.Check = func(args [][]byte) error { _, err := parse(args); return err }
	c.Run = func(c *Call) error {
		o, err := parse(c.Args)
		if err != nil {
			return err
		}
		return run(c, o)
	}
	if quiet != nil {
		c.Quiet = func(c *Call) bool {
			o, err := parse(c.Args)
			return err != nil || quiet(c, o)
		}
	}
	return c
}

// ParsedAt is like Parsed for options that depend on the current time in Unix ms, such as a TTL. Check passes 0 as the time. Parsed is
// not built on ParsedAt, because the extra wrapper would copy the options again, which adds 80 instructions to the 2,500 of an XADD.
func ParsedAt[O any](c Command, parse func(args [][]byte, now int64) (O, error), run func(c *Call, o O) error, quiet func(c *Call, o O) bool) Command {
	c.Check = func(args [][]byte) error { _, err := parse(args, 0); return err }
	c.Run = func(c *Call) error {
		o, err := parse(c.Args, c.Now)
		if err != nil {
			return err
		}
		return run(c, o)
	}
	if quiet != nil {
		c.Quiet = func(c *Call) bool {
			o, err := parse(c.Args, c.Now)
			return err != nil || quiet(c, o)
		}
	}
	return c
}

// bitName is Redis' name of a flag or a category.
type bitName[T ~uint32] struct {
	bit  T
	text string
}

// flagNames has the flags in the order of COMMAND INFO.
var flagNames = []bitName[Flags]{
	{Write, "write"}, {ReadOnly, "readonly"}, {DenyOOM, "denyoom"}, {Admin, "admin"},
	{PubSub, "pubsub"}, {NoScript, "noscript"}, {Blocking, "blocking"}, {Loading, "loading"},
	{Stale, "stale"}, {SkipMonitor, "skip_monitor"}, {SkipSlowlog, "skip_slowlog"}, {Fast, "fast"}, {NoAuth, "no_auth"},
	{NoAsyncLoading, "no_async_loading"}, {NoMulti, "no_multi"}, {AllowBusy, "allow_busy"}, {NoMandatoryKeys, "no_mandatory_keys"}, {MovableKeys, "movablekeys"},
}

// categoryNames has the ACL categories without their '@', in Redis' order.
var categoryNames = []bitName[Categories]{
	{CatKeyspace, "keyspace"}, {CatRead, "read"}, {CatWrite, "write"}, {CatSet, "set"},
	{CatSortedSet, "sortedset"}, {CatList, "list"}, {CatHash, "hash"}, {CatString, "string"},
	{CatBitmap, "bitmap"}, {CatHyperLogLog, "hyperloglog"}, {CatGeo, "geo"}, {CatStream, "stream"},
	{CatPubSub, "pubsub"}, {CatAdmin, "admin"}, {CatFast, "fast"}, {CatSlow, "slow"},
	{CatBlocking, "blocking"}, {CatDangerous, "dangerous"}, {CatConnection, "connection"},
	{CatTransaction, "transaction"}, {CatScripting, "scripting"},
}

// namesOf returns the names of the bits that are set.
func namesOf[T ~uint32](set T, all []bitName[T]) (texts []string) {
	for _, n := range all {
		if set&n.bit != 0 {
			texts = append(texts, n.text)
		}
	}
	return texts
}

// Names returns the names of the categories, in Redis' order.
func (c Categories) Names() []string { return namesOf(c, categoryNames) }

// CategoryNamed returns the category with the given case-insensitive name, or 0 if there is none.
func CategoryNamed(text []byte) Categories {
	for _, n := range categoryNames {
		if EqualFold(text, n.text) {
			return n.bit
		}
	}
	return 0
}

// shownFlags returns the flags that COMMAND INFO shows. A command has movablekeys if its key positions depend on the arguments.
func (c *Command) shownFlags() Flags {
	flags := c.Flags &^ MovableKeys
	if c.FindKeys != nil {
		return flags | MovableKeys
	}
	for _, spec := range c.Keys {
		if spec.Keyword != "" || spec.Counted || spec.Find != nil {
			return flags | MovableKeys
		}
	}
	return flags
}

// InCategory returns the full names of the commands in a category.
func (t *Table) InCategory(category Categories) (names []string) {
	for _, c := range t.list {
		if c.Categories&category != 0 {
			names = append(names, c.FullName())
		}
		for _, sub := range c.Sub {
			if sub.Categories&category != 0 {
				names = append(names, sub.FullName())
			}
		}
	}
	return names
}

// HelpCommand returns the HELP subcommand of the command container. lines lists the other subcommands, each followed by its
// description indented by four spaces.
func HelpCommand(container, group, since string, categories Categories, lines ...string) *Command {
	return &Command{
		Name: "help", Syntax: strings.ToUpper(container) + " HELP",
		Summary: "Returns helpful text about the different subcommands.",
		Since:   since, Group: group, Complexity: "O(1)",
		Arity: 2, Flags: Loading | Stale, Categories: categories | CatSlow,
		Class: Own,
		Serve: func(c *ServeCall) error {
			c.Out = AppendHelp(c.Out, strings.ToUpper(container), lines)
			return nil
		},
	}
}

// AppendHelp appends the HELP reply of the command container: lines as simple strings, between the header and footer that Redis uses.
func AppendHelp(b []byte, container string, lines []string) []byte {
	b = wire.AppendArray(b, len(lines)+3)
	b = wire.AppendSimple(b, container+" <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, line := range lines {
		b = wire.AppendSimple(b, line)
	}
	b = wire.AppendSimple(b, "HELP")
	return wire.AppendSimple(b, "    Print this help.")
}
