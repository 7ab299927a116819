package commands

import (
	"bytes"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ScansSlots reports whether the command iterates over keys in slot order, with a cursor.
func (c *Command) ScansSlots() bool { return c.Name == scan.Name && c.container == nil }

// ScanPage accumulates the reply of a SCAN that may span partitions.
type ScanPage struct {
	Cursors keyspace.Cursors
	Cursor  uint64 // 0 when the scan is complete
	Count   int
	names   []byte
}

// From returns the slot at which a SCAN resumes, and its COUNT. The caller has validated the arguments.
func (p *ScanPage) From(args [][]byte) (slot uint16, count int) {
	o, _ := parseScan(args)
	return p.Cursors.Slot(o.cursor), o.count
}

// ArgsAt returns the arguments of a SCAN that resumes at the start of a slot.
func (p *ScanPage) ArgsAt(args [][]byte, slot uint16) [][]byte {
	on := append([][]byte(nil), args...)
	on[1] = strconv.AppendUint(nil, p.Cursors.At(slot), 10)
	return on
}

// Add adds the content of a reply. It returns false when the reply is an error.
func (p *ScanPage) Add(reply []byte) bool {
	rest, ok := bytes.CutPrefix(reply, []byte("*2\r\n"))
	if !ok {
		return false
	}
	n, rest := wire.Head(rest)
	p.Cursor, _ = strconv.ParseUint(string(rest[:n]), 10, 64) // the server generated the reply, so it is a number
	n, names := wire.Head(rest[n+2:])
	p.Count += n
	p.names = append(p.names, names...)
	return true
}

// ResumeAt sets the cursor so that the next call resumes at the start of a slot.
func (p *ScanPage) ResumeAt(slot uint16) { p.Cursor = p.Cursors.At(slot) }

// Reply encodes the page for the client.
func (p *ScanPage) Reply() []byte { return appendScanPage(nil, p.Cursor, p.Count, p.names) }

func appendScanPage(out []byte, cursor uint64, n int, names []byte) []byte {
	out = wire.AppendArray(out, 2)
	out = wire.AppendBulkString(out, strconv.FormatUint(cursor, 10))
	out = wire.AppendArray(out, n)
	return append(out, names...)
}
