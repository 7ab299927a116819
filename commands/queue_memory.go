package commands

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Workers and operators free memory, so their commands lack DenyOOM. Above maxmemory, those commands
// are rejected only if they would store long names, filters or results, or create a stream.

// maxFreeText is how many bytes of names such a command may store above maxmemory.
const maxFreeText = 1024

// NeedsMemory reports whether a call is rejected above maxmemory, whatever the state.
func (c *Command) NeedsMemory(args [][]byte) bool {
	if c.Flags&DenyOOM != 0 {
		return true
	}
	return c.stores != nil && hasLongText(args) && hasLongText(c.stores(args))
}

// WithSpaceAdvice adds the command's own remedy, if any, to an OOM or MISCONF error. c may be nil.
func (c *Command) WithSpaceAdvice(err error) error {
	if c == nil || c.spaceAdvice == "" {
		return err
	}
	return fmt.Errorf("%w (%s)", err, c.spaceAdvice)
}

// maxFreeError is how many bytes of a job's error are kept above maxmemory or on a full disk.
const maxFreeError = 256

// shortenError is Command.Shorten for XQ.NACK.
func shortenError(args [][]byte) [][]byte {
	o, err := parseXQNack(args)
	if err != nil || len(o.text) <= maxFreeError {
		return args
	}
	args = slices.Clone(args)
	args[o.textAt] = clip.Text(args[o.textAt], maxFreeError)
	return args
}

// shortenTouchError is Command.Shorten for XQ.TOUCH.
func shortenTouchError(args [][]byte) [][]byte {
	last := len(args) - 1
	if !hasTouchError(args) || len(args[last]) <= maxFreeError {
		return args
	}
	return append(args[:last:last], clip.Text(args[last], maxFreeError))
}

func hasLongText(args [][]byte) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return len(arg) > maxFreeText })
}

// consumerOfClaim is Command.stores for XCLAIM and XAUTOCLAIM.
func consumerOfClaim(args [][]byte) [][]byte { return args[3:4] }

// consumerOfRead is Command.stores for XREADGROUP.
func consumerOfRead(args [][]byte) [][]byte {
	o, _ := parseXReadGroup(args)
	return [][]byte{o.consumer}
}

// textsOfSettings is Command.stores for XQ.SET and XQ.ALTER.
func textsOfSettings(args [][]byte) [][]byte { return textsOfOptions(args[2:]) }

func textsOfOptions(args [][]byte) (texts [][]byte) {
	options, _ := splitOptions(args, anySetting)
	for _, option := range options {
		o := anySetting.Find(string(option[0]))
		for i, v := range o.Arguments() {
			if o != groupOption && !v.Kind.IsNumber() {
				texts = append(texts, option[1+i])
			}
		}
	}
	return texts
}

// Memory is the part of Node that SettingsExceedMemory needs.
type Memory interface {
	View() Views
	OutOfMemory(more int64) bool
}

// SettingsExceedMemory reports whether the command is an XQ.SET or XQ.ALTER for which a node lacks
// the memory. Without a replica of the key, the node assumes a stream that has no settings.
func (c *Command) SettingsExceedMemory(node Memory, db int, args [][]byte) bool {
	if !c.configures || bytesOf(textsOfSettings(args)) <= maxFreeText && (setsGroup(args) || !node.OutOfMemory(0)) {
		return false // a view is too expensive for the usual call
	}
	views := node.View()
	local := slices.ContainsFunc(views, func(v *View) bool {
		return v.Assignment().Range.Has(v.state.Sharding().Of(db).Slot(args[1]))
	})
	if !local && !setsGroup(args) {
		return false
	}
	growth := settingsGrowth(args, views.Key(db, args[1]))
	return growth > 0 && node.OutOfMemory(growth)
}

// settingsGrowth estimates the memory that XQ.SET or XQ.ALTER adds to a key, which may be nil. It
// ignores short settings, of which each group has only one set.
func settingsGrowth(args [][]byte, k *keyspace.Key) int64 {
	const copies = 8 // a filter is also compiled and indexed
	if !setsGroup(args) && k == nil {
		return bytesOf(args)
	}
	size := bytesOf(textsOfSettings(args))
	if size <= maxFreeText {
		return 0
	}
	s := streamOf(k)
	if s != nil && s.Group(args[3]) != nil {
		size -= bytesOf(textsOfOptions(ArgsOf(PolicyArgs(s.Group(args[3]).Policy()))))
	}
	if d := s.Definition(); d != nil {
		size *= int64(1 + d.Shards)
	}
	return copies * size
}

// needsMemory reports whether a script's call is rejected above maxmemory.
func (r *scriptRun) needsMemory(cmd *Command, args [][]byte) bool {
	if r.call.BelowLevel(feature.ScriptMemoryCheck) {
		return cmd.Flags&DenyOOM != 0
	}
	if cmd.configures && !cmd.NeedsMemory(args) {
		k, _ := r.database(r.db).Get(args[1], r.call.Now)
		return settingsGrowth(args, k) > 0
	}
	return cmd.NeedsMemory(args)
}
