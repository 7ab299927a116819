package commands

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// The commands with which package dbmode changes the mode of the selected database. Clients cannot send them.
const (
	ModeCheck = "mode.check" // fails if the mode cannot change
	ModeSet   = "mode.set"   // version unsharded: stores a keyspace.Mode if it is newer, and replies with the stored one; see ParseMode
)

var (
	// ErrModeChanging rejects a command until a change of its database's mode has ended.
	ErrModeChanging = errors.New("TRYAGAIN the database is changing between sharded and unsharded: retry the command")
	errModesDiffer  = errors.New("ERR a sharded and an unsharded database cannot exchange keys while there are several partitions: use DUMP and RESTORE")
)

func modeCommands() []*Command {
	return []*Command{
		{Name: ModeCheck, Class: Read, Spread: spreadOK, Run: runModeCheck},
		{Name: ModeSet, Spread: spreadOK, passesFence: true, Run: runModeSet},
	}
}

// ModeSetArgs returns the ModeSet command for a mode.
func ModeSetArgs(m keyspace.Mode) [][]byte {
	return numericCommand(ModeSet, m.Version, uint64(Yes(m.Unsharded)))
}

// ParseMode parses the reply of ModeSet.
func ParseMode(reply []byte) (m keyspace.Mode, err error) {
	_, err = fmt.Sscanf(string(reply), "+%d %t", &m.Version, &m.Unsharded)
	return m, err
}

func runModeCheck(c *Call) error {
	c.Out = wire.AppendSimple(c.Out, "OK")
	return checkModeChange(c)
}

func checkModeChange(c *Call) error {
	switch {
	case c.fenced:
		return ErrBroadcastPending
	case c.DB.HasTopics():
		return fmt.Errorf("ERR database %d has a topic, so it cannot become unsharded: use another database", c.DBIndex)
	case c.DB.Len() > 0 && c.slots != hashslot.All:
		return fmt.Errorf("ERR database %d is not empty, and there are several partitions: use an empty database", c.DBIndex)
	}
	return nil
}

func runModeSet(c *Call) error {
	version, err := strconv.ParseUint(string(c.Args[1]), 10, 64)
	if err != nil {
		return ErrSyntax
	}
	m, stored := keyspace.Mode{Version: version, Unsharded: string(c.Args[2]) == "1"}, modeOf(c)
	if m.Changing() && m.Version >= stored.Version { // a repeated prepare checks again, because a migration may have added keys
		if err := checkModeChange(c); err != nil {
			return err
		}
	}
	if m.Version > stored.Version {
		stored = m
		keyspace.SetMode(c.DB, m)
		c.SignalAll() // blocked clients may now wait in the wrong partition
	}
	c.Out = wire.AppendSimple(c.Out, fmt.Sprintf("%d %t", stored.Version, stored.Unsharded))
	return nil
}

// UnshardedScanNote returns the Request.Note of a SCAN that the router sends only to the partition of keyspace.UnshardedSlot.
func UnshardedScanNote() []byte { return topic.Note{}.Encode() }

// isElsewhere reports whether a change of its database's mode has assigned a key to another partition.
func isElsewhere(m *Machine, db int, name []byte) bool {
	mode := m.state.Sharding().Of(db)
	return mode.Version > 0 && !m.slots.Has(mode.Slot(name))
}

func modeOf(c *Call) keyspace.Mode { return c.sharding.Of(c.DBIndex) }

// hasWholeDatabase reports whether the partition has all keys of the selected database.
func hasWholeDatabase(c *Call) bool {
	return c.slots == hashslot.All || modeOf(c).Unsharded && c.slots.Has(keyspace.UnshardedSlot)
}

// AllDatabases replaces a database number for commands such as FLUSHALL.
const AllDatabases = -1

// noteAllSlots records, for the check before a split, that a command needs all keys of a database in its partition.
func noteAllSlots(c *Call, what string, db int) {
	if to := c.scripts.slots; to != nil && to.CountsScripts() && c.slots == hashslot.All {
		to.NoteAllSlots(what, db)
	}
}

// isFenced reports whether the keys of a database are unavailable until a change of its mode ends. With a single partition, the change
// does not affect where they are.
func isFenced(c *Call, db int) bool { return c.sharding.Of(db).Changing() && c.slots != hashslot.All }

// checkMode rejects a command on a fenced database, or one that was routed by an outdated mode.
func checkMode(c *Call) error {
	m, fenced := modeOf(c), isFenced(c, c.DBIndex)
	if m.Version == 0 || !fenced && hasWholeDatabase(c) {
		return nil
	}
	if c.Command.CoversDatabase && c.InExec && !c.inScript || c.Command.ScansSlots() && (m.Unsharded || c.Note != nil) {
		return ErrModeChanging // the router has asked no other partition
	}
	var few [4]Key
	for _, k := range c.Command.appendKeys(few[:0], c.Args, false) {
		if !k.spec.routedOnly && (fenced || !c.slots.Has(m.Slot(c.Args[k.Index]))) {
			return ErrModeChanging
		}
	}
	return nil
}

// checkExchange returns an error if keys could change their partition by passing from one database to the other.
func checkExchange(c *Call, a, b int) error {
	switch {
	case isFenced(c, a) || isFenced(c, b):
		return ErrModeChanging
	case c.sharding.Of(a).Unsharded == c.sharding.Of(b).Unsharded:
		return nil
	case c.slots != hashslot.All:
		return errModesDiffer
	}
	sharded := a
	if c.sharding.Of(a).Unsharded {
		sharded = b
	}
	noteAllSlots(c, c.Command.Title()+" with an unsharded database", sharded)
	return nil
}

// checkTopicsAllowed returns an error if the selected database must not get a part of a topic.
func checkTopicsAllowed(c *Call) error {
	switch m := modeOf(c); {
	case m.Changing():
		return ErrModeChanging
	case m.Unsharded:
		return fmt.Errorf("ERR database %d is unsharded, so it cannot have topics: use a plain stream, or a sharded database", c.DBIndex)
	}
	return nil
}
