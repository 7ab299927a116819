//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"strings"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Except for Millrace's own commands, these messages match Redis exactly, because clients compare them.
var (
	// ErrExpired is returned by a read that finds an expired key. It never reaches a client: the partition logs the expiry and then
	// retries the read.
	ErrExpired = errors.New("key past its deadline")
	// ErrLong is returned by a read whose reply is too long to build while it holds the partition lock. The partition retries the read
	// without the lock, on a snapshot view.
	ErrLong = errors.New("reply too long to be built at once")
	// ErrNoAuth is the session's reply to a client that has not logged in.
	ErrNoAuth = errors.New("NOAUTH Authentication required.")
	// ErrOOM rejects a command that may allocate memory while maxmemory is exceeded.
	ErrOOM = errors.New("OOM command not allowed when used memory > 'maxmemory'.")
	// ErrCrossSlot rejects a command or a transaction whose keys span partitions, or span slots if clients are redirected to the
	// leaders.
	ErrCrossSlot = errors.New("CROSSSLOT Keys in request don't hash to the same slot")
	// ErrInternal is the reply to a command that has panicked.
	ErrInternal = errors.New("ERR internal error")
	// ErrDebugNotAllowed rejects DEBUG unless enable-debug-command allows it.
	ErrDebugNotAllowed = errors.New(`ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.`)

	errWrongType       = errors.New("WRONGTYPE Operation against a key holding the wrong kind of value")
	ErrSyntax          = errors.New("ERR syntax error")
	ErrNotInteger      = errors.New("ERR value is not an integer or out of range")
	errInvalidID       = errors.New("ERR Invalid stream ID specified as stream command argument")
	ErrTooManyKeys     = errors.New("ERR Number of keys can't be greater than number of args")
	errNegativeKeys    = errors.New("ERR Number of keys can't be negative")
	errReplyDepth      = errors.New("ERR reached lua stack limit")
	ErrDBIndex         = errors.New("ERR DB index is out of range")
	ErrInt32           = errors.New("ERR value is out of range, value must between -2147483648 and 2147483647")
	ErrMustBePositive  = errors.New("ERR value is out of range, must be positive")
	ErrClusterDisabled = errors.New("ERR This instance has cluster support disabled")
	ErrNoSuchKey       = errors.New("ERR no such key")
	errStartID         = errors.New("ERR invalid start ID for the interval")
	errEndID           = errors.New("ERR invalid end ID for the interval")
)

// ErrInSubscribed returns the session's reply to a command that a RESP2 client with
// subscriptions may not call.
func ErrInSubscribed(c *Command) error {
	return errors.New("ERR Can't execute '" + c.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// Errors of the commands for keys of any type.
var (
	errSameObject    = errors.New("ERR source and destination objects are the same")
	errFirstDB       = errors.New("ERR invalid first DB index")
	errSecondDB      = errors.New("ERR invalid second DB index")
	errNoFrequencies = errors.New("ERR An LFU maxmemory policy is not selected, access frequency not tracked." +
		" Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")
	errBusyKey      = errors.New("BUSYKEY Target key name already exists.")
	errRestoreTTL   = errors.New("ERR Invalid TTL value, must be >= 0")
	errRestoreIdle  = errors.New("ERR Invalid IDLETIME value, must be >= 0")
	errRestoreFreq  = errors.New("ERR Invalid FREQ value, must be >= 0 and <= 255")
	errDumpChecksum = errors.New("ERR DUMP payload version or checksum are wrong")
	errDumpFormat   = errors.New("ERR Bad data format")
)

// Errors of the stream commands.
var (
	errLastIDUsed = errors.New("ERR The stream has exhausted the last possible ID, unable to add more items")
	errIDTooSmall = errors.New("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	errIDZero     = errors.New("ERR The ID specified in XADD must be greater than 0-0")
	errTooLarge   = errors.New("ERR Elements are too large to be stored")
	errXAddArity  = errors.New("ERR wrong number of arguments for 'xadd' command")

	errNegativeMaxLen       = errors.New("ERR The MAXLEN argument must be >= 0.")
	errNegativeLimit        = errors.New("ERR The LIMIT argument must be >= 0.")
	errTwoStrategies        = errors.New("ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
	errNoStrategy           = errors.New("ERR syntax error, XTRIM must be called with a trimming strategy")
	errLimitWithoutStrategy = errors.New("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	errLimitWithoutApprox   = errors.New("ERR syntax error, LIMIT cannot be used without the special ~ option")

	errIDMPTwice     = errors.New("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	errIDMPWithID    = errors.New("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
	errIDMPNoPID     = errors.New("ERR syntax error, IDMP requires a non-empty producer ID")
	errIDMPNoIID     = errors.New("ERR syntax error, IDMP requires a non-empty idempotent ID")
	errIDMPAutoNoPID = errors.New("ERR syntax error, IDMPAUTO requires a non-empty producer ID")

	errConfigNothing       = errors.New("ERR At least one parameter must be specified")
	errConfigDuration      = errors.New("ERR IDMP-DURATION must be between 1 and 2592000 seconds")
	errConfigMaxSize       = errors.New("ERR IDMP-MAXSIZE must be between 1 and 1000000 entries")
	errConfigDurationTwice = errors.New("ERR IDMP-DURATION specified multiple times")
	errConfigMaxSizeTwice  = errors.New("ERR IDMP-MAXSIZE specified multiple times")

	errRecordNoPID   = errors.New("ERR producer ID must be non-empty")
	errRecordNoIID   = errors.New("ERR idempotent ID must be non-empty")
	errRecordNoEntry = errors.New("ERR No such message in stream")
	errRecordOtherID = errors.New("ERR IID already exists for this producer with a different stream ID")

	errNegativeEntriesAdded    = errors.New("ERR entries_added must be positive")
	errSetIDBelowGiven         = errors.New("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
	errSetIDBelowDeleted       = errors.New("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
	errSetIDBelowTop           = errors.New("ERR The ID specified in XSETID is smaller than the target stream top item")
	errEntriesAddedBelowLength = errors.New("ERR The entries_added specified in XSETID is smaller than the target stream length")

	errTimeoutNotInteger = errors.New("ERR timeout is not an integer or out of range")
	errTimeoutNotFloat   = errors.New("ERR timeout is not a float or out of range")
	errTimeoutNegative   = errors.New("ERR timeout is negative")
	errTimeoutRange      = errors.New("ERR timeout is out of range")
	errUnbalancedRead    = errors.New("ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.")
	errUnbalancedGroup   = errors.New("ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.")
	errGroupInRead       = errors.New("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
	errNoAckInRead       = errors.New("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
	errNoGroupOption     = errors.New("ERR Missing GROUP option for XREADGROUP")
	errNewIDInRead       = errors.New("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	errDollarInGroup     = errors.New("ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.")
	errPlusInGroup       = errors.New("ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.")

	errClaimMinIdle     = errors.New("ERR Invalid min-idle-time argument for XCLAIM")
	errClaimIdle        = errors.New("ERR Invalid IDLE option argument for XCLAIM")
	errClaimTime        = errors.New("ERR Invalid TIME option argument for XCLAIM")
	errClaimRetryCount  = errors.New("ERR Invalid RETRYCOUNT option argument for XCLAIM")
	errAutoClaimMinIdle = errors.New("ERR Invalid min-idle-time argument for XAUTOCLAIM")
	ErrPositiveCount    = errors.New("ERR COUNT must be > 0")

	errClaimInRead     = errors.New("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
	errReadMinIdle     = errors.New("ERR min-idle-time is not an integer or out of range")
	errReadMinIdleSign = errors.New("ERR min-idle-time must be a positive integer")

	errMaxCount           = errors.New("ERR MAXCOUNT must be a positive integer")
	errMaxSize            = errors.New("ERR MAXSIZE must be a positive integer")
	errMaxCountBelowCount = errors.New("ERR MAXCOUNT must be greater than or equal to COUNT")

	errNumIDs    = errors.New("ERR Number of IDs must be a positive integer")
	errTooFewIDs = errors.New("ERR The `numids` parameter must match the number of arguments")
	errNoIDs     = errors.New("ERR IDS option is required")

	errNackMode       = errors.New("ERR mode must be SILENT, FAIL, or FATAL")
	errNackNumIDs     = errors.New("ERR numids must be a positive integer")
	errNackTooFewIDs  = errors.New("ERR number of IDs doesn't match numids")
	errNackRetryCount = errors.New("ERR Invalid RETRYCOUNT value, must be >= 0")
	errNackNoIDs      = errors.New("ERR syntax error, expected IDS keyword")

	errNeedsAckWait   = errors.New("ERR BACKOFF, DEADLETTER, ORDERBY and MAXINFLIGHT need ACKWAIT")
	errOwnDeadLetters = errors.New("ERR A stream can't be its own dead-letter stream")

	errGroupNeedsKey   = errors.New("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
	ErrBusyGroup       = errors.New("BUSYGROUP Consumer Group name already exists")
	errEntriesReadSign = errors.New("ERR value for ENTRIESREAD must be positive or -1")
)

// noSuchKeyOrGroup returns the error for a missing stream or group, for commands that work on a group's pending entries.
func noSuchKeyOrGroup(key, group []byte) error {
	return errors.New("NOGROUP No such key '" + Quoted(topic.NameOf(key)) + "' or consumer group '" + Quoted(group) + "'")
}

// noSuchGroup is the error of XGROUP and XINFO if the key exists but the group does not.
func noSuchGroup(key, group []byte) error {
	return errors.New("NOGROUP No such consumer group '" + Quoted(group) + "' for key name '" + Quoted(topic.NameOf(key)) + "'")
}

// noGroupToRead is the error of XREADGROUP.
func noGroupToRead(key, group []byte) error {
	return errors.New("NOGROUP No such key '" + Quoted(topic.NameOf(key)) + "' or consumer group '" + Quoted(group) + "' in XREADGROUP with GROUP option")
}

func unrecognizedClaimOption(option []byte) error {
	return errors.New("ERR Unrecognized XCLAIM option '" + Quoted(option) + "'")
}

func unrecognizedNackOption(option []byte) error {
	return errors.New("ERR Unrecognized XNACK option '" + Quoted(option) + "'")
}

// WrongSubcommandShape returns the error for an unknown subcommand of the command container, or for arguments that do not fit the
// subcommand.
func WrongSubcommandShape(container string, sub []byte) error {
	return errors.New("ERR unknown subcommand or wrong number of arguments for '" + cString(sub, maxQuoted) + "'. Try " + container + " HELP.")
}

// Quoted returns b as C's %s prints it: up to the first NUL.
func Quoted(b []byte) string { return cString(b, len(b)) }

// WithCode prefixes an error with the code ERR, unless its message already starts with a code. For example, an error from the
// cluster's metadata Raft group may start with MISCONF.
func WithCode(err error) error {
	code, _, more := strings.Cut(err.Error(), " ")
	if more && code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return err
	}
	if errors.Is(err, streams.ErrTransient) {
		return errors.New("TRYAGAIN " + err.Error())
	}
	if errors.As(err, new(*streams.PackError)) && !errors.Is(err, errLost) { // a logged script may store the text of errLost
		return errors.New("ERR " + err.Error() + "; run millrace health")
	}
	return errors.New("ERR " + err.Error())
}

// maxQuoted is the length at which Redis truncates names and argument lists in errors.
const maxQuoted = 128

// unknownCommand returns the same error as Redis, with a space after every argument. The argument list is truncated at 128 bytes.
func unknownCommand(args [][]byte) error {
	var b strings.Builder
	b.WriteString("ERR unknown command '")
	b.WriteString(cString(args[0], maxQuoted))
	b.WriteString("', with args beginning with: ")
	list := 0
	for _, a := range args[1:] {
		if list >= maxQuoted {
			break
		}
		text := "'" + cString(a, maxQuoted-list) + "' "
		b.WriteString(text)
		list += len(text)
	}
	return errors.New(b.String())
}

func unknownSubcommand(container *Command, sub []byte) error {
	return errors.New("ERR unknown subcommand '" + cString(sub, maxQuoted) + "'. Try " + strings.ToUpper(container.Name) + " HELP.")
}

// WrongArity returns the error for a call with too few or too many arguments.
func WrongArity(c *Command) error {
	return errors.New("ERR wrong number of arguments for '" + c.FullName() + "' command")
}

// cString returns b as C's %.*s prints it: at most n bytes, up to the first NUL.
func cString(b []byte, n int) string {
	if len(b) > n {
		b = b[:n]
	}
	for i, ch := range b {
		if ch == 0 {
			b = b[:i]
			break
		}
	}
	return string(b)
}
