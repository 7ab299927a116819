package commands

import (
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// mapReply appends the fields of a map in which a field that does not apply is null.
type mapReply struct {
	b     []byte
	proto wire.Proto
}

// field appends a name, and reports whether the caller must append the value.
func (m *mapReply) field(name string, applies bool) bool {
	m.b = wire.AppendBulkString(m.b, name)
	if !applies {
		m.b = wire.AppendNull(m.b, m.proto)
	}
	return applies
}

func (m *mapReply) text(name, value string, applies bool) {
	if m.field(name, applies) {
		m.b = wire.AppendBulkString(m.b, value)
	}
}

func (m *mapReply) optionalText(name string, value *string) {
	if m.field(name, value != nil) {
		m.b = wire.AppendBulkString(m.b, *value)
	}
}

func (m *mapReply) number(name string, value int64, applies bool) {
	if m.field(name, applies) {
		m.b = wire.AppendInt(m.b, value)
	}
}

func (m *mapReply) count(name string, n int) { m.number(name, int64(n), true) }

func (m *mapReply) time(name string, unixMs int64) { m.number(name, unixMs, unixMs != 0) }

func (m *mapReply) id(name string, value streams.ID) {
	if m.field(name, !value.IsZero()) {
		m.b = appendID(m.b, value)
	}
}
