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

// appendEntry appends the cursor's current entry: its ID and its fields, which are a flat array in both protocols. If the reply is
// discarded, appendEntry at most measures the entry, and only if the size matters.
func (c *Call) appendEntry(cur *streams.Cursor) {
	c.packs.replyBytes += cur.PackedSize()
	if c.DiscardReply {
		if c.measureReply {
			c.omittedBytes += entrySize(cur)
		}
		return
	}
	if n := len(c.Out); n > maxReply && cap(c.Out)-n < minPartBytes {
		// Triple the buffer. append would grow it by only 25% at a time, and copy it five times while the partition is blocked.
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

// appendEntries appends an array of up to limit entries from the cursor, further limited by budget if it is non-nil. It fails
// if cold entries make the reply too large.
func appendEntries(c *Call, cur *streams.Cursor, limit int64, budget *readBudget) error {
	if c.HoldsPartition() && budget.none() && cur.Exceeds(maxReply, limit) {
		return ErrLong // fail early, because allocating a reply only to discard it costs up to 15 ms
	}
	h := openHeader(&c.Out, limit)
	n := int64(0)
	for n != limit && cur.Next() && (budget == nil || budget.entry(c)) {
		if c.TooLong() {
			return ErrLong
		}
		if err := checkColdReply(c); err != nil {
			return err
		}
		c.appendEntry(cur)
		n++
	}
	h.close(&c.Out, '*', n)
	return nil
}

const blank = "        "

// header is the space reserved for the header of an array or a map whose length is not known in advance.
type header struct{ at, size int }

// openHeader reserves space for a header. expect is the likely number of elements. If it has the right number of digits, close does
// not need to move the elements.
func openHeader(out *[]byte, expect int64) header {
	h := header{at: len(*out), size: headerSize(expect)}
	*out = append(*out, blank[:h.size]...)
	return h
}

// headerSize returns the number of bytes that openHeader reserves.
func headerSize(expect int64) int { return min(arraySize(expect), len(blank)) }

// close writes the header for n elements. It moves the elements if the header size differs from the reserved size.
func (h header) close(out *[]byte, kind byte, n int64) {
	var text [24]byte
	head := strconv.AppendInt(append(text[:0], kind), n, 10)
	head = append(head, '\r', '\n')
	b := *out
	body := len(b) - h.at - h.size
	if grow := len(head) - h.size; grow > 0 {
		b = append(b, text[:grow]...)
	}
	copy(b[h.at+len(head):], b[h.at+h.size:h.at+h.size+body])
	copy(b[h.at:], head)
	*out = b[:h.at+len(head)+body]
}
