package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.SET key [options]: sets a stream's retention policy. XQ.SET key GROUP group [options]: makes the group a work queue, or a plain
// group again.
var xqSet = Command{
	Name:    "xq.set",
	Syntax:  "XQ.SET key [setting ...] [FORCE] | XQ.SET key GROUP group [setting ...]",
	Summary: "Sets a stream's retention policy, or how a consumer group delivers and retries entries.",
	Differences: "Each call replaces the [settings](#queue-settings) of the stream or group: omitted options are turned off, with [some " +
		"exceptions](../build/queues.md#changing-settings). GROUPIDLE must exceed ACKWAIT. A MAXLEN, MAXBYTES or MAXAGE of 0 needs ACKED. " +
		"`FORCE`, as the last word and outside scripts, allows the latter two without it, so that an import can copy them: the stream then " +
		"deletes every entry that no work queue needs.",
	Since: "0.2.0", Group: "queue", Complexity: "O(1)",
	Level: 2,
	Forms: append(settingForms("XQ.SET"),
		Form{Name: "XQ.SET with delivery rules or PERSHARD", Level: feature.Rules, Is: setsRules},
		Form{Name: "XQ.SET with FORCE", Level: feature.ZeroLimits, Is: hasForce},
	),
	FormerCheck: func(c *Call, args [][]byte) error {
		if c.BelowLevel(settingsLevel(args)) {
			return ErrSyntax
		}
		return checkScriptedXQSet(c, args)
	},
	Arguments: settingArguments(Argument{Name: "force", Type: "pure-token", Token: "FORCE", Optional: true}),
	Arity:     -2, Flags: Write | Fast | MovableKeys, Categories: CatWrite | CatStream | CatFast,
	Keys:        OneKey(1, "RW", "update"),
	FindKeys:    findQueueKeys,
	NeedsTopics: inTwoSlots(findQueueKeys),
	DeadLetterSource: func(args [][]byte, _ func([]byte) *keyspace.Key) int {
		if findQueueKeys(args) != nil {
			return 1
		}
		return 0
	},
	Class:  Log,
	stores: textsOfSettings, configures: true,
	Check:   CheckXQSet,
	Prepare: prepareXQSet,
	Run:     runXQSet,
	Quiet:   quietXQSet,
}

// CheckXQSet validates the arguments of an XQ.SET.
func CheckXQSet(args [][]byte) error {
	if !setsGroup(args) {
		args, _ = cutForce(args)
		_, err := parseRetention(args[2:])
		return err
	}
	_, err := parseQueueSet(args)
	return err
}

// CheckNewSettings is like CheckXQSet for a stream or group that has no settings yet.
func CheckNewSettings(args [][]byte) error {
	if setsGroup(args) {
		return CheckXQSet(args)
	}
	args, _ = cutForce(args)
	_, err := parseCompleteRetention(args[2:])
	return err
}

func setsRules(args [][]byte) bool { return settingsLevel(args) >= feature.Rules }

// setsGroup reports whether an XQ.SET configures a consumer group rather than the stream.
func setsGroup(args [][]byte) bool { return len(args) > 2 && EqualFold(args[2], "group") }

func parseQueueSet(args [][]byte) (p groups.Policy, err error) {
	if !setsGroup(args) || len(args) < 4 {
		return p, ErrSyntax
	}
	p, err = parsePolicy(args[4:])
	if err == nil {
		err = checkPolicy(&p, args[1])
	}
	return p, err
}

// findQueueKeys returns the indexes of the stream and of its dead-letter stream, which readers of the group write to later.
func findQueueKeys(args [][]byte) []int {
	if p, err := parseQueueSet(args); (err == nil || errors.Is(err, ErrCrossSlot)) && p.Deliveries > 0 {
		return findAlteredKeys(args)
	}
	return nil
}

func runXQSet(c *Call) error {
	if !setsGroup(c.Args) {
		return setRetention(c)
	}
	return setPolicy(c, c.Args)
}

// policyOf is like parseQueueSet, but accepts a topic whose dead-letter topic is in another slot.
func policyOf(c *Call, args [][]byte) (groups.Policy, error) {
	p, err := parseQueueSet(args)
	if errors.Is(err, ErrCrossSlot) && c.DB.TopicKey(c.Args[1]) != nil {
		return p, nil
	}
	return p, err
}

// setPolicy configures a group by the arguments of an XQ.SET.
func setPolicy(c *Call, args [][]byte) error {
	p, err := policyOf(c, args)
	if err != nil {
		return err
	}
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	if s == nil {
		return ErrNoSuchKey
	}
	g := c.groupToChange(s, c.Args[3])
	if g == nil {
		return noSuchGroup(c.Args[1], c.Args[3])
	}
	p, err = completePolicy(c, s, g, p)
	if err != nil {
		return err
	}
	if c.Applying && *g.Policy() != p {
		applyPolicy(c, c.Args[1], s, g, p)
		c.SignalKey(k, c.Args[1]) // the new policy may change which entries blocked readers wait for
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// completePolicy adds to the settings of a command those that the group keeps, and that its stream implies.
func completePolicy(c *Call, s *keyspace.StreamValue, g *groups.Group, p groups.Policy) (groups.Policy, error) {
	keepSticky(c.Args, &p, g.Policy())
	keepSafeguards(c, queueopts.Group, &p, g.Policy(), p.Queue())
	p = orderedByKey(c, s.Retention(), p)
	return p, checkOrder(c, s, g, &p)
}

func applyPolicy(c *Call, key []byte, s *keyspace.StreamValue, g *groups.Group, p groups.Policy) {
	if HoldersOf(s, c.Level) == WorkQueues && g.Policy().Queue() && !p.Queue() {
		retainLater(c, s)
	}
	closeJobsForPolicy(c, s, g, &p)
	if c.Level >= feature.UpgradedRules && (p.Ordered || awaitsUpgrade(c, g)) {
		enableRules(c, g) // the old policy decides whether pending entries are converted
	}
	if c.Level >= feature.PlainRequeue && g.Policy().Queue() && !p.Queue() && g.Nacked() > g.Parked() {
		enableRules(c, g).RequeueUndelivered() // a plain group would never deliver them
	}
	g.SetPolicy(p)
	if awaitsUpgrade(c, g) || g.Rules() != nil || g.AwaitsDeadLetters() {
		enableRules(c, g).DropIfUnused(c.Now)
		groupRulesChanged(c, key, s, g)
	} else {
		s.RulesChangedIn(g)
	}
	if p.LongestAway() > 0 {
		g.See(c.Now) // start the idle timer
		s.RequestMaintenance(c.Now)
	}
}

func setRetention(c *Call) error {
	if _, err := parseRetention(c.Args[2:]); err != nil {
		return err
	}
	_, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	var old *keyspace.Retention
	if s != nil {
		old = s.Retention()
	}
	r, err := retentionFor(c, old)
	if err != nil {
		return err
	}
	storeRetention(c, s, r)
	return nil
}

// storeRetention ends an XQ.SET or XQ.ALTER for a stream. It creates the stream if s is nil.
func storeRetention(c *Call, s *keyspace.StreamValue, r *keyspace.Retention) {
	if c.Applying {
		if s == nil {
			s = c.DB.PutStream(c.Args[1])
		}
		changeRetention(c, c.Args[1], s, r)
		s.RequestRetention(c.Now)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
}

func quietRetention(c *Call) bool {
	s, known := c.quietStream(c.Args[1])
	if !known || s == nil {
		_, err := parseRetention(c.Args[2:])
		return err != nil
	}
	r, err := retentionFor(c, s.Retention())
	return err != nil || sameRetention(s.Retention(), r)
}

func sameRetention(a, b *keyspace.Retention) bool { return a == b || a != nil && b != nil && *a == *b }

// quietXQSet reports whether the policy is unchanged. That is common, because every worker sends XQ.SET at startup.
func quietXQSet(c *Call) bool {
	if !setsGroup(c.Args) {
		return quietRetention(c)
	}
	p, err := parseQueueSet(c.Args)
	if err != nil {
		return true
	}
	s, g, known := c.quietGroup(c.Args[1], c.Args[3])
	if g == nil {
		return known
	}
	p, err = completePolicy(c, s, g, p)
	return err != nil || *g.Policy() == p
}
