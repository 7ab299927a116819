package commands

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Form is a variant of a command, such as a new option, that was added after the command itself. It is rejected until the log reaches
// the form's feature level. Until then, a replicated script that uses the form must get the older version's error, from FormerCheck or
// from Run.
type Form struct {
	Name  string // used in errors, such as "XADD with IDMP"
	Level uint32
	Is    func(args [][]byte) bool
}

// Needs returns the minimum feature level that the log must have to accept the command with these arguments. what names the command or
// the variant that requires this level.
func (c *Command) Needs(args [][]byte) (level uint32, what string) {
	level, what = c.Level, c.Title()
	for i := range c.Forms {
		if f := &c.Forms[i]; f.Level > level && f.Is(args) {
			level, what = f.Level, f.Name
		}
	}
	return level, what
}

// Level returns the highest feature level that a binary with this table supports.
func (t *Table) Level() uint32 { return t.level }

// WithLevel returns a copy of the table that reports the given feature level as the highest that it supports.
func (t *Table) WithLevel(level uint32) *Table {
	known := *t
	known.level = level
	return &known
}

// raiseLevelFor raises the table's feature level to the highest one that the commands require.
func (t *Table) raiseLevelFor(list []*Command) {
	for _, c := range list {
		t.level = max(t.level, c.Level)
		for _, f := range c.Forms {
			t.level = max(t.level, f.Level)
		}
		t.raiseLevelFor(c.Sub)
	}
}

// Resolve finds the command of a request from the log. If this binary does not support the command, the error names it.
func (t *Table) Resolve(args [][]byte) (*Command, error) {
	c, err := t.Find(args)
	if err == nil && c.Run != nil {
		return c, nil
	}
	if c := t.Routed(string(args[0])); c != nil && t.level >= feature.Topics {
		return c, nil
	}
	name := Quoted(args[0])
	if c := t.Lookup(args[0]); c != nil && c.Sub != nil && len(args) > 1 {
		name += " " + Quoted(args[1])
	}
	return nil, unknownInLog("command '" + name + "'")
}

// unsupported ends the errors of Resolve. Nodes of other versions compare it.
const unsupported = " is not supported by this version"

func unknownInLog(what string) error { return errors.New(what + unsupported) }

// ExplainUnsupported rewrites the reply of an older node that could not resolve a forwarded command.
// It returns other replies unchanged.
func ExplainUnsupported(cmd *Command, reply []byte) []byte {
	if cmd == nil || cmd.Level == 0 || !bytes.HasSuffix(reply, []byte(unsupported+"\r\n")) {
		return reply
	}
	return AppendError(nil, fmt.Errorf("ERR %s requires Millrace %s on the nodes that store the key: finish the upgrade",
		cmd.Title(), feature.VersionOf(cmd.Level)))
}

// redisCommandsOf030 are the Redis commands that Millrace 0.3.0 added and that need no new feature level, because they write nothing
// to the log.
var redisCommandsOf030 = []string{
	"bitrangeintarray", "geodist", "geohash", "geopos", "georadius_ro", "georadiusbymember_ro", "geosearch", "himport", "himport|discard",
	"himport|discardall", "himport|prepare", "pfcount", "psync", "replconf", "sync",
}

// predates reports whether the call must emulate a version that lacked cmd. This matters even for reads, because a script can store
// the "unknown command" error.
func (c *Call) predates(cmd *Command) bool {
	if c.Emulates020() && (cmd.Since == feature.Versions[feature.Commands030] || slices.Contains(redisCommandsOf030, cmd.FullName())) {
		return true
	}
	if !c.BelowLevel(feature.Newest) {
		return false
	}
	level := slices.Index(feature.Versions[:], cmd.Since)
	return level > feature.Commands030 && c.BelowLevel(uint32(level))
}
