package commands

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Without ACKED, MAXBYTES 0 and MAXAGE 0 delete every entry. Logs, snapshots and topics of earlier
// releases can hold them, so parseRetention accepts them, and only new ones are rejected.

// ZeroLimits returns the options that make a stream delete every entry. r may be nil.
func ZeroLimits(r *keyspace.Retention) (options []string) {
	if r == nil || r.Acked {
		return nil
	}
	if r.MaxBytes == 0 {
		options = append(options, "MAXBYTES")
	}
	if r.MaxAge == 0 {
		options = append(options, "MAXAGE")
	}
	return options
}

// checkZeroLimits rejects options with a zero limit that old, which may be nil, does not have.
func checkZeroLimits(old *keyspace.Retention, options [][]byte) error {
	next, _ := parseRetention(options) // Run reports invalid options
	for _, option := range ZeroLimits(next) {
		if !slices.Contains(ZeroLimits(old), option) {
			return fmt.Errorf("ERR %s 0 needs ACKED, or it deletes every entry: for no limit, unset %[1]s", option)
		}
	}
	return nil
}

// CheckZeroLimits returns the error that a node would return for new settings of a stream
// with a zero limit. Tools call it before they ask for confirmation.
func CheckZeroLimits[T ~string](settings []T) error { return checkZeroLimits(nil, ArgsOf(settings)) }

// cutForce removes FORCE from the end of an XQ.SET for a stream, if the rest is valid. The word is never logged.
func cutForce(args [][]byte) (rest [][]byte, forced bool) {
	last := len(args) - 1
	if last < 2 || !EqualFold(args[last], "force") {
		return args, false
	}
	if _, err := parseRetention(args[2:last]); err != nil {
		return args, false
	}
	return args[:last], true
}

func hasForce(args [][]byte) bool {
	_, forced := cutForce(args)
	return forced
}

// prepareXQSet implements Command.Prepare.
func prepareXQSet(args [][]byte, _ int64) ([][]byte, error) {
	args, forced := cutForce(args)
	if forced || setsGroup(args) {
		return args, nil
	}
	return args, checkZeroLimits(nil, args[2:])
}

// checkScriptedXQSet replaces prepareXQSet for a script.
func checkScriptedXQSet(c *Call, args [][]byte) error {
	if hasForce(args) {
		return ErrSyntax
	}
	if c.Level < feature.ZeroLimits || setsGroup(args) {
		return nil
	}
	return checkZeroLimits(nil, args[2:])
}

// MayAddZeroLimit reports whether the command is an XQ.ALTER that adds a zero limit to some streams. c may be nil.
func (c *Command) MayAddZeroLimit(args [][]byte) bool {
	if c == nil || !c.configures || c.Name != xqAlter.Name || setsGroup(args) {
		return false
	}
	a, err := parseAlter(args)
	return err == nil && (a.unsets("ACKED") || checkZeroLimits(nil, a.applyTo(nil)) != nil)
}

// CheckAlteredLimits rejects an XQ.ALTER that adds a zero limit while the log would still apply it.
// Without a replica of the key, the node assumes a stream that has no settings. earlier has the
// preceding commands of its transaction in that database.
func (c *Command) CheckAlteredLimits(node Node, db int, args [][]byte, earlier ...[][]byte) error {
	if !c.MayAddZeroLimit(args) {
		return nil // a view is too expensive for the usual call
	}
	views := node.View()
	if len(views) > 0 && !slices.ContainsFunc(views, func(v *View) bool { return v.level < feature.ZeroLimits }) {
		return nil
	}
	var old *keyspace.Retention
	if k := views.Key(db, args[1]); k != nil && k.Kind() == keyspace.StreamKind {
		old = streamOf(k).Retention()
	}
	for _, before := range earlier {
		if len(before) > 1 && string(before[1]) == string(args[1]) && !setsGroup(before) {
			old = retentionAfter(old, before)
		}
	}
	a, _ := parseAlter(args) // it is valid
	return checkZeroLimits(old, a.applyTo(RetentionArgs(old)))
}

// retentionAfter predicts the settings of a stream after a command on it.
func retentionAfter(old *keyspace.Retention, args [][]byte) *keyspace.Retention {
	options := args[2:]
	if EqualFold(args[0], xqAlter.Name) {
		a, err := parseAlter(args)
		if err != nil {
			return old
		}
		options = a.applyTo(RetentionArgs(old))
	} else if !EqualFold(args[0], "xq.set") {
		return old
	}
	if next, err := parseRetention(options); err == nil {
		return next
	}
	return old
}
