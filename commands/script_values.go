package commands

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/resp/wire"
)

// valueOf converts the first RESP value in reply to a Lua value, and returns the remaining bytes.
func valueOf(c *lua.Call, reply []byte) (v lua.Value, rest []byte, err error) {
	end := bytes.IndexByte(reply, '\r')
	if end < 1 {
		return v, nil, fmt.Errorf("a reply can't be read: %q", reply[:min(len(reply), 40)])
	}
	kind, line, rest := reply[0], reply[1:end], reply[end+2:]
	if err := c.Spend(1); err != nil {
		return v, nil, err
	}
	switch kind {
	case '+':
		return c.NewMap("ok", c.NewText(line)), rest, nil
	case '-':
		return c.NewMap("err", c.NewText(line)), rest, nil
	case ':':
		n, _ := strconv.ParseInt(string(line), 10, 64) // the server generated the reply, so it is valid
		return lua.Num(float64(n)), rest, nil
	case ',':
		f, _ := strconv.ParseFloat(string(line), 64)
		return c.NewMap("double", lua.Num(f)), rest, nil
	case '#':
		return lua.Bool(string(line) == "t"), rest, nil
	case '_':
		return v, rest, nil
	case '(':
		return c.NewMap("big_number", c.NewText(line)), rest, nil
	}
	n, err := strconv.Atoi(string(line))
	if err != nil {
		return v, nil, fmt.Errorf("a reply can't be read: %w", err)
	}
	if n < 0 {
		return lua.False, rest, nil
	}
	switch kind {
	case '$':
		return c.NewText(rest[:n]), rest[n+2:], c.Allocate(n)
	case '=':
		text := string(rest[:n])
		return c.NewMap("verbatim_string", c.NewMap("string", lua.Text(text[4:]), "format", lua.Text(text[:3]))), rest[n+2:], c.Allocate(n)
	}
	return listOf(c, kind, n, rest)
}

// listOf converts the elements of an array, a map or a set.
func listOf(c *lua.Call, kind byte, n int, rest []byte) (v lua.Value, _ []byte, err error) {
	if kind == '%' {
		n *= 2
	}
	elements := make([]lua.Value, n)
	for i := range elements {
		if elements[i], rest, err = valueOf(c, rest); err != nil {
			return v, nil, err
		}
	}
	if err := c.Allocate(16 * n); err != nil {
		return v, nil, err
	}
	switch kind {
	case '%':
		return c.NewMap("map", c.NewPairs(elements...)), rest, nil
	case '~':
		members := make([]lua.Value, 0, 2*n)
		for _, e := range elements {
			members = append(members, e, lua.True)
		}
		return c.NewMap("set", c.NewPairs(members...)), rest, nil
	}
	return c.NewList(elements...), rest, nil
}

// maxReplyDepth is the maximum nesting depth of the tables that a script returns.
const maxReplyDepth = 1000

// How much each value in a script's reply counts against its step limit, and the additional cost of a table.
const (
	stepsPerReplyValue = 8
	stepsPerReplyTable = 64
)

// fits counts a reply value with n bytes of text against the script's step and memory limits, and reports whether the script is still
// within them. A script may return the same table or string many times, so the reply can be far larger than the script's memory.
func (r *scriptRun) fits(out []byte, n int) bool {
	if r.replyErr == nil {
		r.replyErr = r.run.Spend(stepsPerReplyValue + n/16)
	}
	if r.replyErr == nil && len(out)-r.call.replyStart+n > maxMemory {
		r.replyErr = lua.ErrMemory
	}
	return r.replyErr == nil
}

// appendValue appends a script's return value as RESP. Numbers are truncated to integers, and an array ends at the first nil.
func (r *scriptRun) appendValue(out []byte, v lua.Value, depth int) []byte {
	p := r.call.Proto
	s, _ := v.AsText()
	if !r.fits(out, len(s)) {
		return out
	}
	switch v.Kind() {
	case lua.String:
		return wire.AppendBulkString(out, s)
	case lua.Number:
		f, _ := v.AsNumber()
		return wire.AppendInt(out, int64(lua.ToInt(f)))
	case lua.Boolean:
		if r.proto == wire.RESP3 {
			return wire.AppendBool(out, p, v.Truth())
		}
		if v.Truth() {
			return wire.AppendInt(out, 1)
		}
	case lua.Table:
		if depth > maxReplyDepth {
			return AppendError(out, errReplyDepth)
		}
		r.replyErr = r.run.Spend(stepsPerReplyTable)
		if r.replyErr != nil {
			return out
		}
		return r.appendTable(out, v, depth+1)
	}
	return wire.AppendNull(out, p)
}

// appendTable appends a table. A well-typed special field, such as err, ok or map, selects the reply type. Any other table is an
// array.
func (r *scriptRun) appendTable(out []byte, v lua.Value, depth int) []byte {
	p := r.call.Proto
	if text, ok := r.textToReply(out, v, "err"); ok {
		return wire.AppendError(out, oneLine(text))
	}
	if text, ok := r.textToReply(out, v, "ok"); ok {
		return wire.AppendSimple(out, oneLine(text))
	}
	if n, _ := lua.Field(v, "double"); n.Kind() == lua.Number {
		f, _ := n.AsNumber()
		return wire.AppendDouble(out, p, f)
	}
	if text, ok := r.textToReply(out, v, "big_number"); ok {
		return wire.AppendBigNumber(out, p, oneLine(text))
	}
	if t, _ := lua.Field(v, "verbatim_string"); t.Kind() == lua.Table {
		format, hasFormat := textField(t, "format")
		if text, ok := r.textToReply(out, t, "string"); ok && hasFormat {
			return wire.AppendFormatted(out, p, format, text)
		}
	}
	if m, _ := lua.Field(v, "map"); m.Kind() == lua.Table {
		pairs := lua.Pairs(m)
		out = wire.AppendMap(out, p, len(pairs)/2)
		for _, e := range pairs {
			out = r.appendValue(out, e, depth)
		}
		return out
	}
	if m, _ := lua.Field(v, "set"); m.Kind() == lua.Table {
		pairs := lua.Pairs(m)
		out = wire.AppendSet(out, p, len(pairs)/2)
		for i := 0; i < len(pairs); i += 2 {
			out = r.appendValue(out, pairs[i], depth)
		}
		return out
	}
	list := lua.List(v)
	out = wire.AppendArray(out, len(list))
	for _, e := range list {
		out = r.appendValue(out, e, depth)
	}
	return out
}

// messageOf returns the message of a Lua error value, which is either a table as raised by commands or any other value.
func messageOf(v lua.Value) string {
	if text, ok := textField(v, "err"); ok {
		return text
	}
	if v.Kind() == lua.Table {
		return "ERR unknown error"
	}
	return "ERR " + v.String()
}

// textField returns the named field if it is a string.
func textField(v lua.Value, name string) (string, bool) {
	field, _ := lua.Field(v, name)
	return field.AsText()
}

// textToReply is like textField, but also counts the string against the script's limits.
func (r *scriptRun) textToReply(out []byte, v lua.Value, name string) (text string, ok bool) {
	text, ok = textField(v, name)
	if ok && !r.fits(out, len(text)) {
		text = ""
	}
	return text, ok
}

// oneLine sanitizes a string for a single-line reply. Like Redis, it truncates the string at the first NUL.
func oneLine(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return strings.ReplaceAll(strings.ReplaceAll(s, "\r", " "), "\n", " ")
}
