package commands

import (
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// minPartBytes is the size at which a part of a long reply is sent.
const minPartBytes = 64 << 10

// parts lets a read on a snapshot view stream its reply as it builds it, so a reply of any size needs little memory. Streaming also
// avoids one large copy, which would stall the garbage collector and all other goroutines.
type parts struct {
	send func(part []byte) bool // nil if the reply cannot be streamed
	sent bool                   // a part was sent
}

// SendsParts reports whether the reply can be streamed.
func (c *Call) SendsParts() bool { return c.parts.send != nil }

// SendPart flushes the buffered reply if it is large enough, and reports whether to continue. All headers in the buffer must be
// complete. The caller must append more data afterwards, because SendPart never sends the final part.
func (c *Call) SendPart() (more bool) {
	if c.parts.send == nil || len(c.Out) < minPartBytes {
		return true
	}
	if !c.parts.send(c.Out) {
		return false
	}
	c.parts.sent = true
	c.Out = c.Out[:0]
	return true
}

// ReleaseDB drops the call's reference to the database, so that data that the command does not need can be garbage collected.
// Otherwise a client that reads its reply slowly would pin data that is changed or deleted in the meantime.
func (c *Call) ReleaseDB() { c.DB = nil }

// sendEntries is like appendEntries, but ignores MAXCOUNT and MAXSIZE, and may stream the reply in parts. It counts the entries first,
// to write the header. It returns false if sending failed.
func (c *Call) sendEntries(cur *streams.Cursor, limit int64) (more bool) {
	c.ReleaseDB()
	n := cur.Count(limit)
	c.Out = wire.AppendArray(c.Out, int(n))
	for ; n > 0 && cur.Next(); n-- {
		if !c.SendPart() {
			return false
		}
		c.appendEntry(cur)
	}
	return true
}

// SendText replies with a string, or with null if there is none. It returns ErrLong if the string is too long to copy while holding
// the partition lock.
func (c *Call) SendText(found bool, text []byte) error {
	switch {
	case c.TooLongFor(len(text)):
		return ErrLong
	case found:
		c.SendBulk(text)
	default:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	return nil
}

// SendBulk appends a bulk string and may send it in parts.
func (c *Call) SendBulk(text []byte) {
	if c.parts.send != nil {
		c.ReleaseDB()
	}
	c.Out = wire.AppendBulkHeader(c.Out, len(text))
	for c.parts.send != nil && len(text) > minPartBytes {
		if !c.SendPart() {
			return
		}
		c.Out = append(c.Out, text[:minPartBytes]...)
		text = text[minPartBytes:]
	}
	c.Out = append(c.Out, text...)
	c.Out = append(c.Out, "\r\n"...)
}

// AppendText appends a string, or null when the key was not found.
func AppendText(c *Call, found bool, text []byte) {
	if found {
		c.Out = wire.AppendBulk(c.Out, text)
	} else {
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
}
