package commands

import "github.com/millrace-io/millrace/resp/wire"

// In scripts, COMMAND lists only the data commands that the log's feature level allows, and only properties that a script could also
// observe by calling them. Anything else may differ between replicas that run different versions.

// observableFlags are the command flags that scripts can observe.
const observableFlags = Write | ReadOnly | DenyOOM

// lists reports whether COMMAND lists the command or any of its subcommands.
func (r *scriptRun) lists(c *Command) bool {
	for _, sub := range c.Sub {
		if r.lists(sub) {
			return true
		}
	}
	return c.Run != nil && c.Flags&NoScript == 0 && c.Level <= r.call.Level
}

// listed returns the commands that COMMAND lists.
func (r *scriptRun) listed() (list []*Command) {
	for _, c := range r.call.scripts.table.list {
		if r.lists(c) {
			list = append(list, c)
		}
	}
	return list
}

func (r *scriptRun) commandInfo(args [][]byte, out []byte) ([]byte, error) {
	if len(args) <= 2 {
		all := r.listed()
		out = wire.AppendArray(out, len(all))
		for _, c := range all {
			out = c.appendBasicInfo(out, r.proto)
		}
		return out, nil
	}
	out = wire.AppendArray(out, len(args)-2)
	for _, name := range args[2:] {
		if c := r.call.scripts.table.LookupFull(name); c != nil && r.lists(c) {
			out = c.appendBasicInfo(out, r.proto)
		} else {
			out = wire.AppendNull(out, r.proto)
		}
	}
	return out, nil
}

// appendBasicInfo appends the first six fields of COMMAND INFO, which all versions of Redis have.
func (c *Command) appendBasicInfo(out []byte, p wire.Proto) []byte {
	first, last, step := c.keyRange()
	out = wire.AppendBulkString(wire.AppendArray(out, 6), c.FullName())
	out = wire.AppendInt(out, int64(c.Arity))
	out = appendSimpleSet(out, p, "", namesOf(c.Flags&observableFlags, flagNames))
	return wire.AppendInt(wire.AppendInt(wire.AppendInt(out, int64(first)), int64(last)), int64(step))
}

func (r *scriptRun) commandCount(_ [][]byte, out []byte) ([]byte, error) {
	return wire.AppendInt(out, int64(len(r.listed()))), nil
}

func (r *scriptRun) commandList(args [][]byte, out []byte) ([]byte, error) {
	passes, err := parseCommandList(args)
	if err != nil {
		return out, err
	}
	var names []string
	for _, c := range r.listed() {
		for _, c := range append([]*Command{c}, c.Sub...) {
			if r.lists(c) && passes(c) {
				names = append(names, c.FullName())
			}
		}
	}
	out = wire.AppendArray(out, len(names))
	for _, name := range names {
		out = wire.AppendBulkString(out, name)
	}
	return out, nil
}

func (r *scriptRun) commandKeys(args [][]byte, out []byte) ([]byte, error) {
	called := args[2:]
	if c := r.call.scripts.table.Named(called); c == nil || !r.lists(c) {
		return out, errGetKeysCommand
	}
	keys, err := r.call.scripts.table.getKeys(called, &Keys{byKeyword: r.call.BelowLevel(4)})
	if err != nil {
		return out, err
	}
	out = wire.AppendArray(out, len(keys))
	for _, k := range keys {
		if !EqualFold(args[1], "getkeys") {
			out = appendSimpleSet(wire.AppendBulk(wire.AppendArray(out, 2), called[k.Index]), r.proto, "", k.flags(called))
			continue
		}
		out = wire.AppendBulk(out, called[k.Index])
	}
	return out, nil
}
