package commands

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XADD key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMPAUTO pid | IDMP pid iid] [MAXLEN|MINID
// [=|~] threshold [LIMIT n]] <*|id> field value [field value ...]: appends an entry, then
// trims the stream. The new entry counts for the trim and may itself be removed. With IDMP
// or IDMPAUTO it does not add an entry that the producer has already added. The option NOEVICT,
// which Redis lacks, makes the check of XQ.REDRIVE for clients that redrive copies.
// https://redis.io/docs/latest/commands/xadd/
var xadd = Parsed(Command{
	Name:    "xadd",
	Syntax:  "XADD key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
	Summary: "Appends an entry to a stream. Creates the key if it doesn't exist.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(1) when adding a new entry, O(N) when trimming where N being the number of entries evicted.",
	History: [][2]string{
		{"6.2.0", "Added the `NOMKSTREAM` option, `MINID` trimming strategy and the `LIMIT` option."},
		{"7.0.0", "Added support for the `<ms>-*` explicit ID form."},
		{"8.2.0", "Added the `KEEPREF`, `DELREF` and `ACKED` options."},
		{"8.6.0", "Added the `IDMP` and `IDMPAUTO` options."},
	},
	// In Redis, expired idempotent IDs are removed later by a periodic job, and their age is based on the entry ID, which may be ahead
	// of the clock. In Millrace, a failed XADD does not increase the pids-tracked count of XINFO STREAM. With P pending entries across
	// all groups, only one in every P/256 XADDs trims with `~` and ACKED, because a trim scans all pending entries.
	Differences: "An idempotent ID expires exactly `IDMP-DURATION` after its entry was added; reusing it then adds a new entry. `IDMPAUTO` " +
		"computes different IDs than Redis. With `~` and `ACKED`, XADD may skip trimming while 512 or more entries are pending; XTRIM never " +
		"does. With the extra option `NOEVICT`, XADD fails with `FULL` if the `MAXLEN` or `MAXBYTES` of XQ.SET would delete an unfinished job.",
	Forms: []Form{{Name: "XADD with NOEVICT", Level: feature.RedriveLimits, Is: hasNoEvict}},
	FormerCheck: func(c *Call, args [][]byte) error {
		if c.BelowLevel(feature.RedriveLimits) && hasNoEvict(args) {
			return errInvalidID
		}
		return nil
	},
	Arguments: []Argument{
		KeyArgument,
		{Name: "nomkstream", Type: "pure-token", Token: "NOMKSTREAM", Optional: true, Since: "6.2.0"},
		refPolicyArgument,
		idmpArgument,
		{Name: "trim", Type: "block", Optional: true, Args: trimArguments},
		{Name: "id-selector", Type: "oneof", Args: []Argument{
			{Name: "auto-id", Type: "pure-token", Token: "*"},
			{Name: "id", Type: "string"},
		}},
		{Name: "data", Type: "block", Multiple: true, Args: []Argument{
			{Name: "field", Type: "string"},
			{Name: "value", Type: "string"},
		}},
	},
	Arity: -5, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatStream | CatFast,
	Tips: []string{"nondeterministic_output"},
	Keys: []KeySpec{{
		Flags: []string{"RW", "update"}, Begin: 1, Step: 1,
		Notes: "UPDATE instead of INSERT because of the optional trimming feature",
	}},
	Class: Log, Wakes: wakesReaders,
	Entries: EntryUse{Depends: OnLastID, Keeps: func(args [][]byte, s *keyspace.StreamValue) int {
		o, _ := parseAdd(args)
		return max(keptByTrim(s, o.Trim, sizeOf(args))-1, 0)
	}},
	Prefetch: prefetchXAdd,
}, parseAdd, runXAdd, nil)

// idmpArgument documents IDMPAUTO pid and IDMP pid iid.
var idmpArgument = Argument{
	Name: "idmp", Type: "oneof", Optional: true, Since: "8.6.0", Args: []Argument{
		{Name: "idmpauto-with-pid", Type: "block", Token: "IDMPAUTO", Args: []Argument{{Name: "pid", Type: "string"}}},
		{Name: "idmp-with-pid-iid", Type: "block", Token: "IDMP", Args: []Argument{
			{Name: "pid", Type: "string"}, {Name: "iid", Type: "string"},
		}},
	},
}

// addOptions are XADD's arguments.
type addOptions struct {
	trimOptions
	idmp       idmpOptions
	noMkStream bool
	noEvict    bool
	id         addID
	fields     int // index of the first field
}

// wakesReaders implements Command.Wakes for XADD.
func wakesReaders(args [][]byte) Wake {
	o, err := parseAdd(args)
	sure := err == nil && o.id == addID{} && !o.noMkStream && !o.noEvict && !o.idmp.given() &&
		(o.Kind == streams.TrimNone || o.Kind == streams.TrimMaxLen && o.MaxLen > 0)
	return Wake{Keys: args[1:2], Kind: keyspace.StreamKind, Elements: 1, Fields: args[min(o.fields, len(args)):], Certain: sure}
}

var errNoEvictTrims = errors.New("ERR NOEVICT cannot be combined with MAXLEN or MINID: set the limit with XQ.SET")

func isNoEvict(arg []byte) bool { return EqualFold(arg, "noevict") }

func hasNoEvict(args [][]byte) bool {
	if !slices.ContainsFunc(args, isNoEvict) { // saves parsing each XADD twice
		return false
	}
	o, _ := parseAdd(args) // older versions fail at the option, before any later error
	return o.noEvict
}

// maxEntryBytes limits the total size of an entry's fields and values.
const maxEntryBytes = 1 << 30

func parseAdd(args [][]byte) (o addOptions, err error) {
	i := 2
	for ; i < len(args); i++ {
		if a := args[i]; len(a) == 1 && a[0] == '*' {
			break
		}
		next, err := o.parse(args, i)
		if err == nil && next == i {
			next, err = o.idmp.parse(args, i)
		}
		if err != nil {
			return o, err
		}
		if next > i {
			i = next - 1
			continue
		}
		if EqualFold(args[i], "nomkstream") {
			o.noMkStream = true
			continue
		}
		if isNoEvict(args[i]) {
			o.noEvict = true
			continue
		}
		// This is neither an option nor '*', so it must be the ID.
		if o.id, err = parseAddID(args[i]); err != nil {
			return o, err
		}
		break
	}
	if err := o.check(false); err != nil {
		return o, err
	}
	if err := o.idmp.check(o.id); err != nil {
		return o, err
	}
	if o.noEvict && o.Kind != streams.TrimNone {
		return o, errNoEvictTrims
	}
	o.fields = i + 1
	if n := len(args) - o.fields; n < 2 || n%2 != 0 {
		return o, errXAddArity
	}
	if o.id.kind == addExplicit && o.id.id.IsZero() {
		return o, errIDZero
	}
	return o, nil
}

func runXAdd(c *Call, o addOptions) error {
	k, s, err := c.StreamForWrite(c.Args[1])
	if err != nil {
		return err
	}
	if s == nil && o.noMkStream {
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	}
	fields := c.Args[o.fields:]
	var pair idmp.Pair
	if o.idmp.given() {
		pair = o.idmp.pair(fields)
		if id, known := findDuplicate(c, s, pair); known {
			c.Out = appendID(c.Out, id)
			return nil
		}
	}
	var job newJob
	if o.id.kind == addAuto {
		var open streams.ID
		if open, job = checkUnique(c, c.Args[1], s, fields); !open.IsZero() {
			finishAdd(c, s, &o, pair, open)
			return nil
		}
	}
	if err := admit(c, s); err != nil {
		return err
	}
	id, err := o.id.next(s, c.Now)
	if err != nil {
		return err
	}
	if tooLarge(fields) {
		return errTooLarge
	}
	if o.noEvict && s != nil && !(&redriveSpace{s: s}).reserve(fields) && !c.gaps().overfills(c, c.Args[1]) {
		return errRedriveFull
	}
	s = addEntry(c, c.Args[1], k, s, id, fields, &o.trimOptions, job)
	finishAdd(c, s, &o, pair, id)
	return nil
}

// finishAdd records the producer's pair with the ID of the entry that stands for it, and replies.
func finishAdd(c *Call, s *keyspace.StreamValue, o *addOptions, pair idmp.Pair, id streams.ID) {
	if o.idmp.given() {
		recordProducer(c, s, pair, id)
	}
	if !c.DiscardReply { // skipping the reply saves an eighth of the time on other replicas and during replay
		c.Out = appendID(c.Out, id)
	}
}

func tooLarge(fields [][]byte) bool { return bytesOf(fields) > maxEntryBytes }

func bytesOf(fields [][]byte) (sum int64) {
	for _, f := range fields {
		sum += int64(len(f))
	}
	return sum
}
