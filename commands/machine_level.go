package commands

import (
	"errors"
	"slices"
)

// versions has the version of Millrace that first knew each level. A release that adds
// anything to the log gets a level, one for all its additions: commands, forms of commands,
// internal commands, formats and rules. A program knows all these levels, even if no
// command needs them.
var versions = []string{1: "0.1.0", 2: "0.2.0", 3: "0.3.0", 4: "0.4.0"}

// NewestLevel returns the highest level that this program knows.
func NewestLevel() uint32 { return uint32(len(versions) - 1) }

// Form is a way to call a command that was added later than the command itself. Clients are refused until the log has its level.
// For logged scripts the command must return the older version's error, in FormerCheck or in Run.
type Form struct {
	Name  string // for errors, as "XADD with IDMP"
	Level uint32
	Is    func(args [][]byte) bool
}

// Needs returns the lowest level at which the log may hold the command with these arguments.
// what names the command or the form that needs this level.
func (c *Command) Needs(args [][]byte) (level uint32, what string) {
	level, what = c.Level, c.Title()
	for i := range c.Forms {
		if f := &c.Forms[i]; f.Level > level && f.Is(args) {
			level, what = f.Level, f.Name
		}
	}
	return level, what
}

// Level returns the highest level that a program with this table knows.
func (t *Table) Level() uint32 { return t.level }

// Knowing returns the same commands as a table whose program knows no level above that one.
func (t *Table) Knowing(level uint32) *Table {
	known := *t
	known.level = level
	return &known
}

// VersionOf returns the version of Millrace that first knew a level.
func VersionOf(level uint32) string {
	if int(level) < len(versions) {
		return versions[level]
	}
	return "a newer version"
}

// knowLevelsOf raises the table's level to the highest that the commands need.
func (t *Table) knowLevelsOf(list []*Command) {
	for _, c := range list {
		t.level = max(t.level, c.Level)
		for _, f := range c.Forms {
			t.level = max(t.level, f.Level)
		}
		t.knowLevelsOf(c.Sub)
	}
}

// Resolve finds the command of a request in the log. If this program does not know it, the
// error names it.
func (t *Table) Resolve(args [][]byte) (*Command, error) {
	c, err := t.Find(args)
	if err == nil && c.Run != nil {
		return c, nil
	}
	name := Quoted(args[0])
	if c := t.Lookup(args[0]); c != nil && c.Sub != nil && len(args) > 1 {
		name += " " + Quoted(args[1])
	}
	return nil, unknownInLog("command '" + name + "'")
}

func unknownInLog(what string) error {
	return errors.New("it has the " + what + ", which this program does not know")
}

// redisCommandsOf030 are the commands of Redis that version 0.3.0 added without a level, as they write nothing to the log.
var redisCommandsOf030 = []string{
	"bitrangeintarray", "geodist", "geohash", "geopos", "georadius_ro", "georadiusbymember_ro", "geosearch", "himport", "himport|discard",
	"himport|discardall", "himport|prepare", "pfcount", "psync", "replconf", "sync",
}

// predates reports whether the log is applied as by a version that lacked a command. A script can store even the error for it.
func (c *Call) predates(cmd *Command) bool {
	if c.asIn020() && (cmd.Since == versions[3] || slices.Contains(redisCommandsOf030, cmd.FullName())) {
		return true
	}
	level := slices.Index(versions, cmd.Since)
	return level > 3 && c.before(uint32(level))
}
