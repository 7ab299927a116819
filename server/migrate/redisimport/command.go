package redisimport

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/rdb"
)

// dbKey identifies a key by database and name.
type dbKey struct {
	database int
	name     string
}

// command is a command from an AOF or a replication stream.
type command struct {
	database int
	name     string // in upper case
	args     [][]byte
}

func newCommand(database int, args [][]byte) command {
	c := command{database, strings.ToUpper(string(args[0])), args}
	if c.name == "RESTORE-ASKING" {
		return c.as("RESTORE", args[1:]...)
	}
	return c
}

// as returns a command with the given name and arguments in the same database.
func (c command) as(name string, args ...[]byte) command {
	return command{c.database, name, append([][]byte{[]byte(name)}, args...)}
}

func (c command) call() call {
	out := call(toAny(c.args))
	out[0] = c.name
	return out
}

// size returns the approximate size of the command in bytes.
func (c command) size() (n int) {
	for _, arg := range c.args {
		n += len(arg) + argumentOverhead
	}
	return n
}

// word returns an argument in upper case, or "" if it is missing or too long to be an option.
func (c command) word(i int) string {
	const longestOption = 16
	if i >= len(c.args) || len(c.args[i]) > longestOption {
		return ""
	}
	return strings.ToUpper(string(c.args[i]))
}

// number parses an argument as an integer, and reports whether it is one.
func (c command) number(i int) (int64, bool) {
	if i >= len(c.args) {
		return 0, false
	}
	n, err := strconv.ParseInt(string(c.args[i]), 10, 64)
	return n, err == nil
}

// keyRef is a key that a command uses.
type keyRef struct {
	dbKey
	index   int // position in the arguments
	written bool
}

// keys returns the command's keys, or nil if Millrace does not support the command.
func (c command) keys() (keys []keyRef) {
	known, err := control.NewTable().Find(c.args)
	if err != nil {
		return nil
	}
	for _, k := range new(commands.Keys).Of(known, c.args) {
		keys = append(keys, keyRef{dbKey{c.database, string(c.args[k.Index])}, k.Index, k.Writes(c.args)})
	}
	switch others := c.otherDatabases(); {
	case c.name == "MOVE" && len(others) > 0:
		keys = append(keys, keyRef{dbKey{others[0], keys[0].name}, 1, true})
	case c.name == "COPY" && len(others) > 0:
		keys[1].database = others[len(others)-1]
	}
	return keys
}

// firstKey returns the command's first key, or nil if it has none or is unsupported.
func (c command) firstKey() []byte {
	if keys := c.keys(); len(keys) > 0 {
		return c.args[keys[0].index]
	}
	return nil
}

// otherDatabases returns the databases named in the command's arguments.
func (c command) otherDatabases() (databases []int) {
	add := func(i int) {
		if n, is := c.number(i); is {
			databases = append(databases, int(n))
		}
	}
	switch c.name {
	case "MOVE":
		add(2)
	case "SWAPDB":
		add(1)
		add(2)
	case "COPY":
		for i := 3; i < len(c.args); i++ {
			if c.word(i) == "DB" {
				add(i + 1)
			}
		}
	}
	return databases
}

// restoredKey returns the key that a RESTORE command creates.
func (c command) restoredKey() (rdb.FileKey, error) {
	k, err := rdb.KeyOfPayload(c.args[3])
	if err != nil {
		return k, err
	}
	k.Database, k.Name = c.database, c.args[1]
	ttl, is := c.number(2)
	if !is || ttl < 0 {
		return k, fmt.Errorf("invalid TTL %.30q", c.args[2])
	}
	unit := "PX"
	for i := 4; i < len(c.args); i++ {
		if c.word(i) == "ABSTTL" {
			unit = "PXAT"
		}
	}
	if ttl > 0 {
		k.Deadline = absolute(unit, ttl)
	}
	return k, nil
}

// sequencer resolves SELECT and MULTI in a stream of commands, and drops commands that change no data.
type sequencer struct {
	database int
	inMulti  bool
	queued   []command // commands since MULTI
}

// next processes one command of the stream, and calls run if the command changes data. The commands of a transaction are held until
// EXEC, because Redis may have crashed before writing the EXEC. They then run individually: their keys may be in several partitions,
// and no client uses the node yet.
func (s *sequencer) next(args [][]byte, run func(command) error) error {
	c := newCommand(s.database, args)
	switch c.name {
	case "SELECT":
		database, is := c.number(1)
		if !is {
			return fmt.Errorf("invalid database in SELECT: %.30q", args[len(args)-1])
		}
		s.database = int(database)
	case "PING", "REPLCONF", "PUBLISH", "SPUBLISH", "PFCOUNT": // PFCOUNT only caches its estimate
	case "MULTI":
		s.inMulti, s.queued = true, nil
	case "EXEC":
		return s.exec(run)
	default:
		if !s.inMulti {
			return run(c)
		}
		s.queued = append(s.queued, c)
	}
	return nil
}

func (s *sequencer) exec(run func(command) error) error {
	queued := s.queued
	s.inMulti, s.queued = false, nil
	for _, c := range queued {
		if err := run(c); err != nil {
			return err
		}
	}
	return nil
}
