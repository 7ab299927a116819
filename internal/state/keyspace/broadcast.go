package keyspace

import (
	"bytes"
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// Broadcast is a partition's part in the two-phase commit of commands that change all partitions, such
// as FLUSHALL. It is immutable, and nil before the first such command.
type Broadcast struct {
	Number    uint64 // the highest number that the partition has prepared or aborted
	Committed uint64 // the highest number that it has committed
	// Args is the command with Number while it is prepared, and nil otherwise. DB is its client's database.
	Args [][]byte
	DB   int
	// Fence is set if the prepared command would undo later writes, so that the partition must reject them.
	Fence bool
}

// Prepared reports whether a command is neither committed nor aborted.
func (b *Broadcast) Prepared() bool { return b != nil && b.Args != nil }

// Value returns b, or the zero value for nil.
func (b *Broadcast) Value() Broadcast {
	if b == nil {
		return Broadcast{}
	}
	return *b
}

// Broadcast returns the partition's part in commands for all partitions.
func (st *State) Broadcast() *Broadcast { return st.broadcast }

// SetBroadcast replaces that part. It copies the arguments.
func (st *State) SetBroadcast(b Broadcast) {
	args := b.Args
	b.Args = nil
	for _, arg := range args {
		b.Args = append(b.Args, bytes.Clone(arg))
	}
	st.broadcast, st.changed = &b, true
}

func (b *Broadcast) appendTo(to []byte) []byte {
	to = binary.AppendUvarint(to, b.Number)
	to = binary.AppendUvarint(to, b.Committed)
	if !b.Prepared() {
		return to
	}
	to = binary.AppendUvarint(to, uint64(b.DB))
	to = append(to, 0)
	if b.Fence {
		to[len(to)-1] = 1
	}
	for _, arg := range b.Args {
		to = binary.AppendUvarint(to, uint64(len(arg)))
		to = append(to, arg...)
	}
	return to
}

func (rs *restorer) broadcast(body []byte) error {
	preceding := uint64(1)
	if rs.st.ownership != (Ownership{}) {
		preceding++
	}
	if rs.st.sharding != nil {
		preceding++
	}
	if rs.sections != preceding {
		return errOrder
	}
	d := decode.Reader{Rest: body}
	b := Broadcast{Number: d.Uvarint(), Committed: d.Uvarint()}
	if len(d.Rest) > 0 {
		db := d.Uvarint()
		if db >= uint64(len(rs.st.dbs)) {
			return errMalformed
		}
		b.DB, b.Fence = int(db), d.Byte() == 1
	}
	for len(d.Rest) > 0 && !d.Failed {
		b.Args = append(b.Args, d.Bytes())
	}
	if d.Failed || !bytes.Equal(b.appendTo(nil), body) {
		return errMalformed
	}
	rs.st.SetBroadcast(b)
	return nil
}
