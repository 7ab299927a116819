package commands

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// XQ.ALTER key [GROUP group] [setting ...] [UNSET name ...]: like XQ.SET, but keeps the settings that are not named.
var xqAlter = Parsed(Command{
	Name: "xq.alter", Syntax: "XQ.ALTER key [GROUP group] [setting ...] [UNSET name [name ...]]",
	Summary: "Changes the named settings of a stream or a consumer group, and keeps the others.",
	Differences: "It accepts the settings of XQ.SET. `UNSET` comes last. FILTER replaces all earlier filters. Invalid settings change " +
		"nothing; with ACKWAIT, they are reported before NOGROUP. For a group, it needs read permission on the stream.",
	Since: "0.4.0", Group: "queue", Complexity: "O(1)",
	Level: feature.Rules,
	Forms: settingForms("XQ.ALTER"),
	FormerCheck: func(c *Call, args [][]byte) error {
		_, err := parseAlterWith(args, func(o *queueopts.Option) bool { return !c.BelowLevel(o.Level) })
		return err
	},
	Arguments: settingArguments(Argument{Name: "name", Type: "string", Token: "UNSET", Optional: true, Multiple: true}),
	Arity:     -3, Flags: Write | Fast | MovableKeys, Categories: CatWrite | CatStream | CatFast,
	Keys:        OneKey(1, "RW", "update"),
	FindKeys:    findAlteredKeys,
	NeedsTopics: inTwoSlots(findAlteredKeys),
	DeadLetterSource: func(args [][]byte, _ func([]byte) *keyspace.Key) int {
		return int(Yes(setsGroup(args))) // the group may have a dead-letter stream already
	},
	Class:  Log,
	stores: textsOfSettings, configures: true,
}, parseAlter, runXQAlter, nil)

// alteration holds the arguments of XQ.ALTER.
type alteration struct {
	first int             // index of the first setting
	known queueopts.Table // the settings of a stream, or of a group
	set   [][][]byte      // each setting with its values
	named queueopts.Table
}

func parseAlter(args [][]byte) (alteration, error) {
	return parseAlterWith(args, func(*queueopts.Option) bool { return true })
}

func parseAlterWith(args [][]byte, supported func(*queueopts.Option) bool) (a alteration, err error) {
	a.first, a.known = 2, queueopts.Stream.Where(supported)
	other := "a group"
	if setsGroup(args) {
		a.first, a.known, other = 4, queueopts.Group.Where(supported), "a stream"
	}
	if len(args) <= a.first {
		return a, ErrSyntax
	}
	var unset [][]byte
	a.set, unset = splitOptions(args[a.first:], a.known)
	for _, option := range a.set {
		a.named = append(a.named, a.known.Find(string(option[0])))
	}
	if len(unset) == 0 {
		return a, nil
	}
	if len(unset) == 1 || !EqualFold(unset[0], "unset") {
		return a, fmt.Errorf("%w: '%s' is unknown, lacks a value, or is a setting of %s", ErrSyntax, cString(unset[0], maxQuoted), other)
	}
	for _, name := range unset[1:] {
		switch option := a.known.Find(string(name)); {
		case option == nil:
			return a, Instead(errors.New("ERR UNSET needs the names of settings"), name)
		case slices.Contains(a.named, option):
			return a, fmt.Errorf("ERR %s is named twice", option.Token)
		default:
			a.named = append(a.named, option)
		}
	}
	return a, nil
}

// findAlteredKeys is findQueueKeys for XQ.ALTER.
func findAlteredKeys(args [][]byte) []int {
	a, _ := parseAlter(args)
	at := a.first
	for _, option := range a.set {
		at += len(option)
		if EqualFold(option[0], "deadletter") {
			return []int{1, at - 1}
		}
	}
	return nil
}

func runXQAlter(c *Call, a alteration) error {
	_, s, err := c.StreamForWrite(c.Args[1])
	switch {
	case err != nil:
		return err
	case s == nil:
		return cmp.Or(a.checkWithoutTarget(c), ErrNoSuchKey)
	case !setsGroup(c.Args):
		return a.alterRetention(c, s)
	case s.Group(c.Args[3]) == nil:
		return cmp.Or(a.checkWithoutTarget(c), noSuchGroup(c.Args[1], c.Args[3]))
	}
	current := *s.Group(c.Args[3]).Policy()
	if c.Level >= feature.OrderedByKey && a.unsets("ACKWAIT") && isOrderedByKey(s.Retention(), &current) {
		current.Ordered = false // the user may never have set it
	}
	return setPolicy(c, slices.Concat(c.Args[:a.first], a.applyTo(PolicyArgs(&current))))
}

func (a *alteration) alterRetention(c *Call, s *keyspace.StreamValue) error {
	r, err := a.applyToRetention(s.Retention(), c.Level >= feature.ZeroLimits)
	if err == nil {
		storeRetention(c, s, r)
	}
	return err
}

func (a *alteration) applyToRetention(old *keyspace.Retention, rejectsZero bool) (*keyspace.Retention, error) {
	options := a.applyTo(RetentionArgs(old))
	if err := checkZeroLimits(old, options); err != nil && rejectsZero {
		return nil, err
	}
	r, err := parseCompleteRetention(options)
	return r, a.blameKept(err, old)
}

// CheckAlteration returns the error of an XQ.ALTER that is invalid for the current settings of its
// target. Tools call it before they ask for confirmation. The node may still reject the command, and
// it alone decides if a current setting is unknown to this version.
func CheckAlteration(current []string, args [][]byte) error {
	a, err := parseAlter(args)
	if _, unknown := splitOptions(ArgsOf(current), a.known); err != nil || len(unknown) > 0 {
		return err
	}
	if !setsGroup(args) {
		old, _ := parseRetention(ArgsOf(current)) // a node has formatted them
		_, err = a.applyToRetention(old, true)
		return err
	}
	if a.unsets("ACKWAIT") { // an order that COMPACTBY has set ends with it
		a.named = append(a.named, queueopts.Group.Find("ORDERBY"))
	}
	_, err = parsePolicy(a.applyTo(current))
	return err
}

// checkWithoutTarget validates the settings for a missing stream or group, so that a client can check
// them before it creates one. Settings with ACKWAIT must be valid for a new group. Others are likely
// meant for a queue whose name is misspelled, so only their values count, and not their combination.
func (a *alteration) checkWithoutTarget(c *Call) (err error) {
	if c.BelowLevel(feature.AlterChecksFirst) {
		return nil
	}
	options := slices.Concat(a.set...)
	if setsGroup(c.Args) {
		_, err = policyOf(c, slices.Concat(c.Args[:a.first], options))
	} else {
		_, err = parseRetention(options)
	}
	complete := slices.ContainsFunc(a.set, func(option [][]byte) bool { return EqualFold(option[0], "ackwait") })
	if complete || errors.Is(err, ErrNotInteger) || errors.Is(err, ErrSyntax) {
		return err
	}
	return nil
}

// unsets reports whether an option follows UNSET.
func (a *alteration) unsets(token string) bool {
	return a.named[len(a.set):].Find(token) != nil
}

// applyTo returns the options of XQ.SET for the altered settings. UNSET also ends the sticky options
// that need the one it names.
func (a *alteration) applyTo(current []string) [][]byte {
	kept, _ := splitOptions(ArgsOf(current), a.known)
	kept = slices.DeleteFunc(kept, func(option [][]byte) bool {
		o := a.known.Find(string(option[0]))
		return slices.Contains(a.named, o) || o.Sticky && slices.ContainsFunc(o.Needs, a.unsets)
	})
	return slices.Concat(append(kept, a.set...)...)
}
