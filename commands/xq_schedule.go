package commands

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.SCHEDULE key name [NX] [ONCE] [DEDUP [EXCEPT id]] [SAMETYPE] <IN ms | AT unix-ms | CRON rule> ... * field value [field value ...]: schedules an entry to be added later.
var xqSchedule = ParsedAt(Command{
	Name: "xq.schedule",
	Syntax: "XQ.SCHEDULE key name [NX] [ONCE] [DEDUP [EXCEPT id]] [SAMETYPE] <IN milliseconds | AT unix-time-milliseconds | CRON rule [TZ zone] [FROM unix-time-milliseconds] | " +
		"AFTER group count [name ...] [ALWAYS] [IMPORTED count [name id state result ...]]> [EVERY milliseconds [KEEPDUE]] * field value [field value ...]",
	Summary: "Schedules an entry to be added to a stream, once, repeatedly, or after other jobs. Creates the key if it doesn't exist.",
	Differences: "Returns 1, or 0 if an entry with this name was already scheduled. That entry is replaced unless `NX` is given. `EVERY` must " +
		"be at least 1000. [`ONCE` and `DEDUP`](../build/jobs.md#repeated-schedules) are like `NX`, but can also return 0 after the job was " +
		"added. Both exclude `CRON` and `EVERY`. With `SAMETYPE`, it fails if the name belongs to a job of another type. " +
		"See also [recurring jobs](../build/queues.md#delayed-and-recurring-jobs) and, for `AFTER`, " +
		"[dependencies](../build/workflows.md#dependencies).",
	Since: "0.2.0", Group: "queue", Complexity: "O(log N) with N the number of the stream's scheduled entries; with AFTER, for each dependency.",
	Level:   2,
	History: [][2]string{{"0.8.0", "Added the `ONCE` option."}, {"0.9.0", "Added the `DEDUP`, `EXCEPT` and `AFTER` options."}, {"0.10.0", "Added the `SAMETYPE` option."}},
	Forms: []Form{
		{Name: "XQ.SCHEDULE with CRON or KEEPDUE", Level: feature.Cron, Is: hasCronOptions},
		{Name: "XQ.SCHEDULE with ONCE", Level: feature.ScheduleOnce, Is: hasOnce},
		{Name: "XQ.SCHEDULE with DEDUP", Level: feature.ScheduleDedup, Is: hasDedup},
		{Name: "XQ.SCHEDULE with AFTER", Level: feature.Workflows, Is: hasAfter},
		{Name: "XQ.SCHEDULE with SAMETYPE", Level: feature.DistinctJobs, Is: hasSameType},
	},
	FormerCheck: checkFormerSchedule,
	Arguments: []Argument{
		KeyArgument, {Name: "name", Type: "string"},
		{Name: "nx", Type: "pure-token", Token: "NX", Optional: true},
		{Name: "once", Type: "pure-token", Token: "ONCE", Optional: true, Since: "0.8.0"},
		{Name: "dedup", Type: "pure-token", Token: "DEDUP", Optional: true, Since: "0.9.0"},
		{Name: "predecessor", Type: "string", Token: "EXCEPT", Optional: true, Since: "0.9.0"},
		{Name: "sametype", Type: "pure-token", Token: "SAMETYPE", Optional: true, Since: "0.10.0"},
		{Name: "time", Type: "oneof", Args: []Argument{
			{Name: "delay", Type: "integer", Token: "IN"}, {Name: "unix-time-milliseconds", Type: "unix-time", Token: "AT"},
			{Name: "cron", Type: "block", Since: "0.5.0", Args: []Argument{
				{Name: "rule", Type: "string", Token: "CRON"},
				{Name: "zone", Type: "string", Token: "TZ", Optional: true},
				{Name: "start", Type: "unix-time", Token: "FROM", Optional: true},
			}},
			{Name: "after", Type: "block", Since: "0.9.0", Args: []Argument{
				{Name: "group", Type: "string", Token: "AFTER"}, {Name: "count", Type: "integer"},
				{Name: "dependency", Type: "string", Multiple: true, Optional: true},
				{Name: "always", Type: "pure-token", Token: "ALWAYS", Optional: true},
				{Name: "imported", Type: "block", Optional: true, Args: []Argument{
					{Name: "count", Type: "integer", Token: "IMPORTED"},
					{Name: "outcome", Type: "block", Multiple: true, Optional: true, Args: []Argument{
						{Name: "name", Type: "string"}, {Name: "id", Type: "string"}, {Name: "state", Type: "string"}, {Name: "result", Type: "string"},
					}},
				}},
			}},
		}},
		{Name: "step", Type: "integer", Token: "EVERY", Optional: true},
		{Name: "keepdue", Type: "pure-token", Token: "KEEPDUE", Optional: true, Since: "0.5.0"},
		{Name: "auto-id", Type: "pure-token", Token: "*"},
		{Name: "data", Type: "block", Multiple: true, Args: []Argument{{Name: "field", Type: "string"}, {Name: "value", Type: "string"}}},
	},
	Arity: -8, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Prepare:  prepareSchedule,
	Prefetch: prefetchSchedule,
}, parseSchedule, runXQSchedule, func(c *Call, o scheduleOptions) bool {
	s, known := c.quietStream(c.Args[1])
	if forgetsPredecessor(c) {
		return known && !o.namesPredecessor(c, s)
	}
	return known && s != nil && o.isRepeated(c, s)
})

const (
	// minEvery is the shortest EVERY, in ms.
	minEvery = 1000
	// maxCronFrom is the latest FROM, in Unix ms: the start of the year 9000.
	maxCronFrom = 221_845_392_000_000
)

var errCronInScript = errors.New("ERR CRON is not allowed in scripts, because nodes may have different time zone data: send XQ.SCHEDULE directly or in MULTI")

type scheduleOptions struct {
	scheduled.Entry
	after            *afterOptions // nil without AFTER
	onlyNew, keepDue bool
	once             bool // implies onlyNew
	sameType         bool
	except           streams.ID // the job whose handler schedules its successor; zero without EXCEPT
	from             int64      // 0 without FROM
	resolved         []byte     // the value of resolvedOption, or nil
}

// hasCronOptions reports whether XQ.SCHEDULE has an option that needs feature.Cron.
func hasCronOptions(args [][]byte) bool {
	for i := 3; i < len(args) && string(args[i]) != "*"; i++ {
		switch arg := args[i]; {
		case EqualFold(arg, "in"), EqualFold(arg, "at"), EqualFold(arg, "every"):
			i++
		case EqualFold(arg, "cron"), EqualFold(arg, "tz"), EqualFold(arg, "from"), EqualFold(arg, "keepdue"):
			return true
		}
	}
	return false
}

// hasOnce reports whether XQ.SCHEDULE has the option that needs feature.ScheduleOnce.
func hasOnce(args [][]byte) bool {
	end := FindWord(args, 3, "*")
	return end >= 0 && FindWord(args[:end], 3, "once") >= 0 && readScheduleOptions(&optionReader{args: args[3:end]}, 0, feature.Newest).once
}

// hasDedup reports whether XQ.SCHEDULE has an option that needs feature.ScheduleDedup.
func hasDedup(args [][]byte) bool {
	end := FindWord(args, 3, "*")
	if end < 0 {
		return false
	}
	r := optionReader{args: args[3:end]}
	readScheduleOptions(&r, 0, feature.Newest)
	return r.has("dedup") || r.has("except")
}

// checkFormerSchedule implements Command.FormerCheck.
func checkFormerSchedule(c *Call, args [][]byte) (err error) {
	switch {
	case c.BelowLevel(feature.Cron) && hasCronOptions(args):
		return ErrSyntax
	case c.BelowLevel(feature.ScheduleOnce) && hasOnce(args):
		_, err = parseScheduleAs(args, 0, feature.ScheduleOnce-1)
	case c.BelowLevel(feature.ScheduleDedup) && hasDedup(args), c.BelowLevel(feature.Workflows) && hasAfter(args):
		_, err = parseScheduleAs(args, 0, feature.ScheduleDedup-1)
	case c.BelowLevel(feature.DistinctJobs) && hasSameType(args):
		_, err = parseScheduleAs(args, 0, feature.DistinctJobs-1)
	}
	return err
}

// parseSchedule parses the arguments. Without AFTER, it copies them into the entry. It does not evaluate a cron rule.
func parseSchedule(args [][]byte, now int64) (scheduleOptions, error) {
	if hasAfter(args) {
		return parseAfter(args)
	}
	return parseScheduleAs(args, now, feature.Newest)
}

// parseScheduleAs parses the arguments as the release of a feature level does.
func parseScheduleAs(args [][]byte, now int64, level uint32) (scheduleOptions, error) {
	end := FindWord(args, 3, "*")
	if end < 0 {
		return scheduleOptions{}, ErrSyntax
	}
	r := optionReader{args: args[3:end]}
	o := readScheduleOptions(&r, now, level)
	if hasCronOptions(args) {
		if err := checkCronOptions(&r); err != nil {
			return o, err
		}
	}
	fields := args[end+1:]
	if len(fields) < 2 || len(fields)%2 != 0 || o.Cron == nil && r.has("in") == r.has("at") {
		return o, ErrSyntax
	}
	if err := r.err(); err != nil {
		return o, err
	}
	if o.once && (o.Cron != nil || o.Every != 0) {
		return o, errors.New("ERR ONCE cannot be combined with CRON or EVERY")
	}
	switch {
	case r.has("except") && !o.Dedup:
		return o, ErrSyntax
	case o.Dedup && (o.Cron != nil || o.Every != 0):
		return o, errors.New("ERR DEDUP cannot be combined with CRON or EVERY")
	case o.Dedup && len(args[2]) == 0:
		return o, errors.New("ERR DEDUP requires a name that is not empty")
	}
	if tooLarge(fields) {
		return o, errTooLarge
	}
	o.Name, o.Fields = string(args[2]), cloneFields(fields)
	return o, nil
}

func cloneFields(fields [][]byte) [][]byte {
	own := make([][]byte, len(fields))
	for i, f := range fields {
		own[i] = append([]byte{}, f...)
	}
	return own
}

func readScheduleOptions(r *optionReader, now int64, level uint32) (o scheduleOptions) {
	zone := "UTC"
	for r.next() {
		switch {
		case r.is("nx"):
			o.onlyNew = true
		case level >= feature.ScheduleOnce && r.is("once"):
			o.once = true
			o.onlyNew = true
		case level >= feature.ScheduleDedup && r.is("dedup"):
			o.Dedup = true
			o.onlyNew = true
		case level >= feature.ScheduleDedup && r.is("except"):
			var err error
			o.except, err = parseID(r.text())
			r.invalid = r.invalid || err != nil
		case level >= feature.DistinctJobs && r.is("sametype"):
			o.sameType = true
		case r.is("in"):
			o.At = r.number(0, math.MaxInt64/2) + now
		case r.is("at"):
			o.At = r.number(0, math.MaxInt64/2)
		case r.is("every"):
			o.Every = r.number(minEvery, math.MaxInt64/4)
		case r.is("keepdue"):
			o.keepDue = true
		case r.is("cron"):
			o.Cron = &scheduled.Cron{Rule: strings.Join(strings.Fields(string(r.text())), " ")}
		case r.is("tz"):
			zone = string(r.text())
		case r.is("from"):
			o.from = r.number(1, maxCronFrom)
		case o.Cron != nil && o.resolved == nil && string(r.name) == resolvedOption:
			o.resolved = r.text()
		default:
			r.invalid = true
		}
	}
	if o.Cron != nil {
		o.Cron.Zone = zone
	}
	return o
}

// checkCronOptions returns an error that names the conflict among the options that r has read, if any.
func checkCronOptions(r *optionReader) error {
	for i, name := range r.given {
		if FindWord(r.given, 0, string(name)) < i {
			return fmt.Errorf("ERR %s is given twice", strings.ToUpper(string(name)))
		}
	}
	for _, other := range []string{"in", "at", "every", "keepdue"} {
		if r.has("cron") && r.has(other) {
			return fmt.Errorf("ERR CRON cannot be combined with %s", strings.ToUpper(other))
		}
	}
	switch {
	case r.invalid && r.has("cron"):
		return fmt.Errorf(`%w near '%s': the form is CRON "0 9 * * mon-fri" [TZ zone] * field value, with the rule as one argument`,
			ErrSyntax, cString(r.name, maxQuoted))
	case r.invalid, r.has("cron"):
		return nil
	case r.has("tz"):
		return errors.New("ERR TZ requires CRON")
	case r.has("from"):
		return errors.New("ERR FROM requires CRON")
	case !r.has("every"):
		return errors.New("ERR KEEPDUE requires EVERY")
	case r.has("in") == r.has("at"):
		return errors.New("ERR EVERY requires either IN or AT, for the first due time")
	}
	return nil
}

// prepareSchedule implements Command.Prepare. It validates a cron rule, and adds resolvedOption.
func prepareSchedule(args [][]byte, now int64) ([][]byte, error) {
	if hasAfter(args) || !hasCronOptions(args) {
		return args, nil
	}
	o, err := parseSchedule(args, now)
	switch {
	case err != nil || o.Cron == nil:
		return args, err
	case o.resolved != nil:
		return nil, ErrSyntax
	}
	resolved, err := resolveFirst(o.Cron, o.from, now)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	end := FindWord(args, 3, "*")
	return slices.Concat(args[:end], [][]byte{[]byte(resolvedOption), resolved}, args[end:]), nil
}

// prefetchSchedule loads the jobs that ONCE, SAMETYPE and AFTER look up.
func prefetchSchedule(t *Prefetcher, args [][]byte) {
	waits := hasAfter(args)
	if !waits && !hasOnce(args) && !hasSameType(args) {
		return
	}
	s := t.stream(args[1])
	if s == nil {
		return
	}
	if id, ok := s.Names().Get(string(args[2])); ok {
		t.one(s, id, streams.PackEntries)
	}
	if !waits {
		return
	}
	if o, err := parseAfter(args); err == nil {
		prefetchAfter(t, s, o.after)
	}
}

func runXQSchedule(c *Call, o scheduleOptions) error {
	if err := checkFormerSchedule(c, c.Args); err != nil { // an older version logged it in a transaction
		return err
	}
	if o.Cron != nil && c.inScript {
		return errCronInScript
	}
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	if forgetsPredecessor(c) {
		o.forgetPredecessor(c, k, s)
		return nil
	}
	if o.after != nil {
		return scheduleAfter(c, k, s, &o)
	}
	if err := cmp.Or(o.checkReplaceable(s), o.checkSameType(c, s)); err != nil {
		return err
	}
	var old *scheduled.Entry
	if s != nil {
		if o.isRepeated(c, s) {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		old = s.Scheduled().Get(o.Name)
	}
	if old == nil {
		if err := admit(c, s); err != nil {
			return err // replacing a scheduled entry needs no additional capacity, but a new one does
		}
	}
	if c.Applying {
		if s == nil {
			s = c.DB.PutStream(c.Args[1])
		}
		if old == nil || o.Every == 0 && o.Cron == nil {
			forgetName(s, o.Name)
		}
		o.store(c, k, s, old)
		c.DB.Touch(k)
	}
	n := int64(1)
	if old != nil {
		n = 0
	}
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}

// store schedules the entry in place of old, which may be nil. With DEDUP, it adds an entry that is due
// at once: clients send that instead of XADD, and rely on its order.
func (o *scheduleOptions) store(c *Call, k *keyspace.Key, s *keyspace.StreamValue, old *scheduled.Entry) {
	if o.Dedup {
		freeName(c, s, o.Name)
		if id, err := (addID{}).next(s, c.Now); o.At <= c.Now && err == nil {
			addOccurrence(c, c.Args[1], k, s, &o.Entry, id)
			return
		}
	}
	s.Schedule(o.replacing(old, c.Now))
}

// isRepeated reports whether NX, ONCE or DEDUP keeps the entry from being scheduled.
func (o *scheduleOptions) isRepeated(c *Call, s *keyspace.StreamValue) bool {
	if o.onlyNew && (isScheduled(s, o.Name) || s.Workflows().Named(o.Name) != nil) {
		return true
	}
	if o.Dedup {
		return o.isDuplicate(c, s)
	}
	return o.once && namedJobs(c, s, o.Name) != nil
}

// keepsDueOf reports whether the entry inherits the due time of old, which may be nil.
func (o *scheduleOptions) keepsDueOf(old *scheduled.Entry) bool {
	return old != nil && (o.keepDue && old.Every == o.Every || o.Cron.SameRule(old.Cron))
}

// replacing returns the entry to schedule in place of old, which may be nil.
func (o *scheduleOptions) replacing(old *scheduled.Entry, now int64) *scheduled.Entry {
	e := o.Entry
	switch {
	case o.keepsDueOf(old):
		e.At, e.Cron = old.At, old.Cron
	case e.Cron != nil:
		if at, ok := firstDue(o.resolved, o.from, now); ok {
			e.At = at
		} else {
			return e.Unresolved(now, now)
		}
	}
	return &e
}
