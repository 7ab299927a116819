package entry

import (
	"encoding/binary"
	"fmt"
)

// Request is a request as it is stored in the log.
type Request struct {
	RESP3     bool   // the client uses RESP3 rather than RESP2
	Woken     bool   // the request was blocked on a key, and is being retried
	Internal  bool   // a command that the node issued itself
	Stops     bool   // in a transaction: if the command would block, the later ones do not run
	Slots     uint64 // version of the partition's slot assignment that was used to route the request
	DB        int
	Args      [][]byte
	Note      []byte     // extra input for the state machine; may be nil
	Forwarded *Forwarded // nil if the client is connected to the node that proposed the batch
	// Transaction is nil for a single command. A transaction has no DB or Args, and a Note only from feature level 6 on.
	Transaction *Transaction
}

// Forwarded identifies a request that a node without a replica forwarded to the node that proposed the batch.
type Forwarded struct {
	Node, Session uint64 // the forwarding node and its session; the request runs only during that session
	Number        uint64 // sequence number among that node's requests
	Heard         uint64 // the forwarding node has received all its replies for log entries up to this index
}

// ForwardedSize is an upper bound on the bytes that a Forwarded adds to a request.
const ForwardedSize = 4 * binary.MaxVarintLen64

func (f *Forwarded) numbers() [4]*uint64 {
	return [...]*uint64{&f.Node, &f.Session, &f.Number, &f.Heard}
}

// Transaction is the header of a transaction. Its commands follow directly, each encoded as a request.
type Transaction struct {
	Watch    []Watched
	Commands uint64
	// Continues is set if the transaction runs only if the previous one in its batch has run to its end.
	Continues bool
}

// Watched is a watched key and the version that the client saw: the log position of the key's last change, or zero if the key did not
// exist.
type Watched struct {
	DB      int
	Key     []byte
	Index   uint64
	Ordinal uint32
}

// The flags of a request.
const (
	flagRESP3 = 1 << iota
	flagTransaction
	flagWoken
	flagInternal
	flagNote      // Request.Note follows the arguments; from feature level 2 on
	flagSlots     // the slot assignment version follows the flags; from feature level 3 on
	flagForwarded // a Forwarded follows the slot assignment version; from feature level 3 on
	flagSequence  // Stops or Transaction.Continues; from feature level 7 on
)

func (r *Request) flags() (flags byte) {
	if r.RESP3 {
		flags |= flagRESP3
	}
	if r.Transaction != nil {
		flags |= flagTransaction
	}
	if r.Woken {
		flags |= flagWoken
	}
	if r.Internal {
		flags |= flagInternal
	}
	if r.Note != nil {
		flags |= flagNote
	}
	if r.Slots != 0 {
		flags |= flagSlots
	}
	if r.Forwarded != nil {
		flags |= flagForwarded
	}
	if r.Stops || r.Transaction != nil && r.Transaction.Continues {
		flags |= flagSequence
	}
	return flags
}

// AppendTo appends the request to a batch.
func (r *Request) AppendTo(b []byte) []byte {
	b = append(b, r.flags())
	if r.Slots != 0 {
		b = binary.AppendUvarint(b, r.Slots)
	}
	if r.Forwarded != nil {
		for _, n := range r.Forwarded.numbers() {
			b = binary.AppendUvarint(b, *n)
		}
	}
	if r.Transaction != nil {
		b = r.Transaction.appendTo(b)
	} else {
		b = r.appendCommand(b)
	}
	if r.Note != nil {
		b = appendBytes(b, r.Note)
	}
	return b
}

func (r *Request) appendCommand(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.DB))
	b = binary.AppendUvarint(b, uint64(len(r.Args)))
	for _, a := range r.Args {
		b = appendBytes(b, a)
	}
	return b
}

func (t *Transaction) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(t.Watch)))
	for _, w := range t.Watch {
		b = binary.AppendUvarint(b, uint64(w.DB))
		b = appendBytes(b, w.Key)
		b = binary.AppendUvarint(b, w.Index)
		b = binary.AppendUvarint(b, uint64(w.Ordinal))
	}
	return binary.AppendUvarint(b, t.Commands)
}

func appendBytes(b, value []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(value)))
	return append(b, value...)
}

// SizeOf returns an upper bound on the bytes that AppendTo appends for a request with these parts.
func SizeOf(args [][]byte, note []byte, watch []Watched) int {
	n := 16 + len(note)
	for _, a := range args {
		n += len(a) + 2
		if len(a) >= 1<<14 {
			n += 8
		}
	}
	for _, w := range watch {
		n += len(w.Key) + 40
	}
	return n
}

// read decodes a request into r, reusing r.Args.
func (r *Request) read(from *fields) error {
	if len(*from) == 0 {
		return fmt.Errorf("%w: truncated before a request", ErrInvalid)
	}
	flags := (*from)[0]
	*from = (*from)[1:]
	r.RESP3, r.Woken, r.Internal = flags&flagRESP3 != 0, flags&flagWoken != 0, flags&flagInternal != 0
	r.Stops = flags&(flagSequence|flagTransaction) == flagSequence
	r.Slots, r.Forwarded, r.DB, r.Args, r.Note, r.Transaction = 0, nil, 0, r.Args[:0], nil, nil
	if flags&(flagSlots|flagForwarded) != 0 {
		if err := r.readRouting(from, flags); err != nil {
			return err
		}
	}
	var err error
	if flags&flagTransaction != 0 {
		r.Transaction = &Transaction{Continues: flags&flagSequence != 0}
		err = r.Transaction.read(from)
	} else {
		err = r.readCommand(from)
	}
	if err != nil || flags&flagNote == 0 {
		return err
	}
	r.Note, err = from.bytes()
	return err
}

func (r *Request) readRouting(from *fields, flags byte) (err error) {
	if flags&flagSlots != 0 {
		r.Slots, err = from.uvarint()
	}
	if flags&flagForwarded != 0 {
		r.Forwarded = new(Forwarded)
		for _, n := range r.Forwarded.numbers() {
			if err == nil {
				*n, err = from.uvarint()
			}
		}
	}
	return err
}

func (r *Request) readCommand(from *fields) error {
	db, err := from.uvarint()
	if err != nil {
		return err
	}
	argc, err := from.uvarint()
	if err != nil {
		return err
	}
	if argc == 0 || argc > uint64(len(*from)) {
		return fmt.Errorf("%w: request with %d arguments, but only %d bytes remain", ErrInvalid, argc, len(*from))
	}
	args, rest := r.Args, *from // local variables make the loop faster
	for ; argc > 0; argc-- {
		a, err := rest.bytes()
		if err != nil {
			return err
		}
		args = append(args, a)
	}
	r.DB, r.Args, *from = int(db), args, rest
	return nil
}

func (t *Transaction) read(from *fields) error {
	watches, err := from.count()
	if err != nil {
		return err
	}
	for ; watches > 0; watches-- {
		var w Watched
		if err := w.read(from); err != nil {
			return err
		}
		t.Watch = append(t.Watch, w)
	}
	t.Commands, err = from.count()
	return err
}

func (w *Watched) read(from *fields) error {
	db, err := from.uvarint()
	if err != nil {
		return err
	}
	w.DB = int(db)
	if w.Key, err = from.bytes(); err != nil {
		return err
	}
	if w.Index, err = from.uvarint(); err != nil {
		return err
	}
	ordinal, err := from.uvarint()
	w.Ordinal = uint32(ordinal)
	return err
}
