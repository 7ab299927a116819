package commands

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/streams"
)

// maxReadTypes is the most types that one XREADGROUP can name.
const maxReadTypes = 1024

var (
	errTypesCount     = fmt.Errorf("ERR TYPES needs a count from 1 to %d, followed by that many types", maxReadTypes)
	errTypesNeedQueue = errors.New("ERR TYPES needs a work queue: set ACKWAIT for the group with XQ.ALTER")
)

// typesAfter returns the types that follow the word TYPES at index i, or nil if their count is invalid.
func typesAfter(args [][]byte, i int) [][]byte {
	if i+1 >= len(args) {
		return nil
	}
	n, ok := ParseInt(args[i+1])
	if rest := args[i+2:]; ok && n >= 1 && n <= int64(min(maxReadTypes, len(rest))) {
		return rest[:n]
	}
	return nil
}

// appendTypes appends the option TYPES, if the read has it.
func (o *readOptions) appendTypes(args [][]byte) [][]byte {
	if o.types == nil {
		return args
	}
	return append(append(args, []byte("TYPES"), strconv.AppendInt(nil, int64(len(o.types)), 10)), o.types...)
}

func hasTypes(args [][]byte) bool { return findReadOption(args, "types") > 0 }

// checkFormerRead implements Command.FormerCheck.
func checkFormerRead(c *Call, args [][]byte) error {
	if c.BelowLevel(feature.JobTypes) && hasTypes(args) {
		return ErrSyntax
	}
	return nil
}

// checkTypes returns an error if a read cannot have its TYPES.
func (o *readOptions) checkTypes(c *Call, p *groups.Policy) error {
	switch {
	case o.types == nil:
	case c.Level < feature.JobTypes: // an older version logged it in a transaction
		return ErrSyntax
	case !p.Queue():
		return errTypesNeedQueue
	}
	return nil
}

// awaitsSorting reports whether a read is the first to select the jobs of its group by type.
func (o *readOptions) awaitsSorting(g *groups.Group) bool {
	return o.types != nil && groups.NeedsSortingByType(g)
}

// recordsStarts reports whether a group records the type of each job, and the start of its attempt.
func recordsStarts(c *Call, g *groups.Group) bool {
	return g.Policy().History > 0 && c.Level >= feature.JobTypes
}

// recordStart is called after a read without a Step has delivered the entry at a cursor.
func recordStart(c *Call, g *groups.Group, cur *streams.Cursor) {
	if recordsStarts(c, g) {
		c.scratch = cur.AppendFields(c.scratch[:0])
		groups.RecordStart(g, cur.ID(), c.scratch, c.Now)
	}
}
