package commands

import (
	"strconv"

	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// unlimited means that there is no limit, as without COUNT.
const unlimited = -1

// appendID appends an ID in the form of replies, "ms-seq".
func appendID(b []byte, id streams.ID) []byte {
	var text [41]byte // two numbers of 20 digits and the dash
	return wire.AppendBulk(b, id.AppendText(text[:0]))
}

// appendEntry appends the current entry of the cursor: its ID and its fields. The fields
// are a flat array in both protocols. If no client gets the reply, the entry is only measured, and only if its size counts.
func (c *Call) appendEntry(cur *streams.Cursor) {
	c.packs.taken += cur.PackedSize()
	if c.Unheard {
		if c.measures {
			c.leftOut += entrySize(cur)
		}
		return
	}
	if n := len(c.Out); n > maxReply && cap(c.Out)-n < minPartBytes {
		// append would grow a reply of this size by quarters, and so copy it five times while the partition waits.
		c.Out = append(make([]byte, 0, 3*n), c.Out...)
	}
	c.Out = wire.AppendArray(c.Out, 2)
	c.Out = appendID(c.Out, cur.ID())
	c.scratch = cur.AppendFields(c.scratch[:0])
	c.Out = wire.AppendArray(c.Out, len(c.scratch))
	for _, v := range c.scratch {
		c.Out = wire.AppendBulk(c.Out, v)
	}
}

// entrySize returns how many bytes appendEntry would append.
func entrySize(cur *streams.Cursor) int {
	var text [41]byte
	return arraySize(2) + bulkSize(len(cur.ID().AppendText(text[:0]))) + cur.FramedSize()
}

func arraySize(elements int64) int { return len("*\r\n") + digits(elements) }

func bulkSize(length int) int { return len("$\r\n\r\n") + digits(int64(length)) + length }

// digits returns how many digits a number has.
func digits(n int64) int {
	d := 1
	for ; n >= 10; n /= 10 {
		d++
	}
	return d
}

// appendEntries appends an array of the entries that the cursor returns, at most limit of
// them. budget limits them further unless it is nil. Without a budget a reply that takes too much from packs is an error.
func appendEntries(c *Call, cur *streams.Cursor, limit int64, budget *readBudget) error {
	if c.holdsUp() && budget.none() && cur.Exceeds(maxReply, limit) {
		return ErrLong // at once, as building the reply in vain takes up to 15 ms, for new memory
	}
	h := openHeader(&c.Out, limit)
	n := int64(0)
	for n != limit && cur.Next() && (budget == nil || budget.entry(c)) {
		if c.TooLong() {
			return ErrLong
		}
		if c.packsFull() {
			return errFromPacks
		}
		c.appendEntry(cur)
		n++
	}
	h.close(&c.Out, '*', n)
	return nil
}

const blank = "        "

// header is the room for the header of an array or a map whose number of elements is known
// only at its end.
type header struct{ at, room int }

// openHeader leaves room for a header. expect is the likely number of elements: if it has
// the right number of digits, close moves nothing.
func openHeader(out *[]byte, expect int64) header {
	h := header{at: len(*out), room: headerRoom(expect)}
	*out = append(*out, blank[:h.room]...)
	return h
}

// headerRoom returns the room that openHeader leaves.
func headerRoom(expect int64) int { return min(arraySize(expect), len(blank)) }

// close writes the header for n elements. It moves the elements if the header needs more or
// less than the room.
func (h header) close(out *[]byte, kind byte, n int64) {
	var text [24]byte
	head := strconv.AppendInt(append(text[:0], kind), n, 10)
	head = append(head, '\r', '\n')
	b := *out
	body := len(b) - h.at - h.room
	if grow := len(head) - h.room; grow > 0 {
		b = append(b, text[:grow]...)
	}
	copy(b[h.at+len(head):], b[h.at+h.room:h.at+h.room+body])
	copy(b[h.at:], head)
	*out = b[:h.at+len(head)+body]
}
