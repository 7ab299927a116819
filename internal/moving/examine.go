package moving

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/rdb"
)

// all is the pattern that matches every name.
const all = "*"

func matches(pattern string, k *rdb.FileKey) bool {
	return pattern == all || glob.Match(pattern, k.Name)
}

// Examine reads a source to its end, and says what it has. With another pattern than * only keys with such names count.
func Examine(parts []Part, pattern string) (*Content, error) {
	c := &Content{Behind: Behind{}}
	table, now := control.NewTable(), time.Now().UnixMilli()
	dropped, err := each(parts, visitor{
		key: func(k *rdb.FileKey) error {
			if matches(pattern, k) {
				c.addKey(k, now)
			}
			return nil
		},
		keyed: func(file *rdb.FileReader) error {
			if written := file.Written(); written != 0 {
				c.Written = time.Unix(written, 0)
			}
			if pattern == all {
				c.Libraries = len(file.Libraries())
			}
			return nil
		},
		command: func(args [][]byte) error {
			c.addCommand(args, table)
			return nil
		},
	})
	c.Dropped = dropped
	return c, err
}

func (c *Content) addKey(k *rdb.FileKey, now int64) {
	switch kind := k.Foreign(); {
	case kind != "":
		c.Behind.add(kind, k.Name)
	case k.Deadline != 0 && k.Deadline <= now:
		c.Expired++
	default:
		c.Keys++
	}
}

func (c *Content) addCommand(args [][]byte, table *commands.Table) {
	c.Commands++
	name := played{args: args}.name()
	if !isStructure(name) && isForbidden(table, args) {
		c.Behind.add("commands "+name+", which an import never runs", nil) // the arguments may be secrets
		return
	}
	if _, err := table.Find(args); err == nil {
		return
	}
	key := []byte(nil)
	if len(args) > 1 {
		key = args[1]
	}
	c.Behind.add("commands "+name, key)
}
