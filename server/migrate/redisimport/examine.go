package redisimport

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/rdb"
)

// all is the pattern that matches every name.
const all = "*"

func matches(pattern string, k *rdb.FileKey) bool {
	return pattern == all || glob.Match(pattern, k.Name)
}

// Examine reads a whole source and returns its content. It returns an error if the source is corrupt or exceeds the limits. Only keys
// that match pattern are counted.
func Examine(ctx context.Context, parts []Part, pattern string, limits Limits) (*Content, error) {
	e, err := examine(ctx, parts, pattern, limits)
	if err == nil && e.Commands > 0 {
		err = e.reserved
	}
	return e.Content, err
}

// examination collects the content of a source.
type examination struct {
	*Content
	limits   Limits
	now      int64
	memory   int64 // lower bound on the memory that the keys need
	reserved error // error for the first expiry time in the range that the import reserves
}

func examine(ctx context.Context, parts []Part, pattern string, limits Limits) (*examination, error) {
	e := &examination{Content: &Content{Skipped: Skipped{}, libraries: libraries{}}, limits: limits, now: time.Now().UnixMilli()}
	var commands sequencer
	var err error
	e.Dropped, err = each(parts, visitor{
		key: func(k *rdb.FileKey) error {
			if ctx.Err() != nil || !matches(pattern, k) {
				return context.Cause(ctx)
			}
			return e.addKey(k)
		},
		afterKeys: func(file *rdb.FileReader) error {
			if written := file.Written(); written != 0 {
				e.Written = time.Unix(written, 0)
			}
			if pattern != all {
				return nil
			}
			e.Warnings = append(e.Warnings, skippedOf(file)...)
			return e.libraries.add(file.Libraries()...)
		},
		command: func(args [][]byte) error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			e.Commands++
			return commands.next(args, e.addCommand)
		},
	})
	if e.Dropped > 0 {
		e.Warnings = append(e.Warnings, fmt.Sprintf("Not imported: the last command, which is truncated after %d bytes. Redis also discards it.", e.Dropped))
	}
	if err == nil {
		err = limits.checkMemory(e.memory)
	}
	return e, err
}

func (e *examination) addKey(k *rdb.FileKey) error {
	a, err := e.limits.admit(k)
	switch {
	case err != nil:
		return err
	case a.unsupported != "":
		e.Skipped.add(a.unsupported, k.Name)
		return nil
	case k.Deadline != 0 && k.Deadline <= e.now:
		e.Expired++
	default:
		e.Keys++
		e.memory += a.memory
	}
	e.reserved = cmp.Or(e.reserved, checkDeadlines(k))
	return nil
}

func (e *examination) addCommand(c command) error {
	if err := e.limits.checkDatabasesOf(c); err != nil {
		return err
	}
	table := control.NewTable()
	if kind := e.limits.unsupported(c); kind != "" {
		var key []byte
		if len(c.args) > 1 && !isForbidden(table, c.args) { // the arguments of other commands may be secrets
			key = c.args[1]
		}
		e.Skipped.add(kind, key)
		return nil
	}
	if c.name == "RESTORE" {
		k, err := c.restoredKey()
		if err != nil {
			return err
		}
		return checkDeadlines(&k)
	}
	c, _, err := postponeIn(c)
	if err != nil {
		return fmt.Errorf("key %.200q: %w", c.keys()[0].name, err)
	}
	for _, one := range rewrite(c) {
		known, err := table.Find(one.args)
		if err == nil && known.Check != nil {
			err = known.Check(one.args)
		}
		if err != nil {
			e.Skipped.add(c.name+" commands with arguments that Millrace rejects", c.firstKey())
		}
	}
	return nil
}

// skippedOf returns a warning for each kind of data in a file that belongs to no key, such as the indexes of a search module.
func skippedOf(file *rdb.FileReader) (warnings []string) {
	for _, kind := range file.Skipped() {
		warnings = append(warnings, "Not imported: "+kind)
	}
	return warnings
}
