package forward

import (
	"encoding/binary"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// The first byte of a message.
const (
	toServer = 'G'
	toClient = 'H'
)

// forServer reports whether a message is for a Server rather than a Client.
func forServer(message []byte) bool { return len(message) > 0 && message[0] == toServer }

// The types of the events in a message between a Client and a Server. doc.go has their fields.
const (
	eventBegin byte = 1 + iota
	eventCall
	eventCancel
	eventUnblock
	eventMore
	eventBye
	eventWelcome
	eventReply
	eventWaiting
	eventPart
	eventUnblocked
	eventEffect
	eventRead
	eventChanged
)

const (
	// pingEvery is the heartbeat interval of both sides. A session ends after silentFor without a message from the peer.
	pingEvery = 500 * time.Millisecond
	silentFor = 3 * time.Second
	// sendAgain is the retry delay when a link's send queue is full.
	sendAgain = 2 * time.Millisecond
	// messageBytes is the message size at which no more calls are added.
	messageBytes = 1 << 20
)

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendEvent(b []byte, kind byte, numbers ...uint64) []byte {
	return appendNumbers(append(b, kind), numbers...)
}

func appendBytes[T string | []byte](b []byte, value T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

func appendList[T string | []byte](b []byte, list ...T) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, value := range list {
		b = appendBytes(b, value)
	}
	return b
}

// readList decodes a list of byte strings, which alias the message.
func readList(d *decode.Reader) [][]byte {
	n := d.Uvarint()
	list := make([][]byte, 0, min(n, uint64(len(d.Rest))))
	for ; n > 0 && !d.Failed; n-- {
		list = append(list, d.Bytes())
	}
	return list
}

func bit(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// The flags of a request.
const (
	flagRESP3 = 1 << iota
	flagTracks
	flagInExec
	flagNote
	flagExec
	flagUntil
	flagTurn // the request is also blocked in other partitions
	flagGone
	flagParts // the connection accepts a long reply in parts
	flagSequence
	flagBegins // replication.Begins
	flagStops  // replication.Stops
)

// The bits of the flags from pipelineShift on have the low bits of Request.Pipeline, plus 1. Version
// 0.8.0 ignores them, and sends 0.
const (
	pipelineShift = 16
	pipelineBits  = 18
)

// pipelineOf returns the Request.Pipeline for the flags of a node's request. If two connections get the
// same one, they only keep their order too.
func pipelineOf(node, flags uint64) uint64 {
	if flags>>pipelineShift == 0 {
		return 0
	}
	return 1<<62 | node>>(pipelineBits+3)<<(pipelineBits+1) | flags>>pipelineShift // above the IDs of local connections
}

// appendRequest encodes a request:
//
//	flags kind slots [milliseconds-left] database arguments [note]
//	flags kind slots count (database key index ordinal)... count request...      a transaction
func appendRequest(b []byte, r *replication.Request) []byte {
	_, parts := r.To.(replication.PartReplier)
	flags := uint64(0)
	for i, is := range [...]bool{
		r.Proto == wire.RESP3, r.Tracks, r.InExec, r.Note != nil, r.Exec != nil, r.Until != nil, r.Turn != nil, r.Abandoned(), parts,
		r.Sequence, r.Step.Has(replication.Begins), r.Step.Has(replication.Stops),
	} {
		flags |= bit(is) << i
	}
	if r.Pipeline != 0 {
		flags |= (r.Pipeline%(1<<pipelineBits) + 1) << pipelineShift
	}
	b = appendNumbers(b, flags, uint64(r.Kind), r.SlotsVersion)
	if r.Until != nil {
		b = appendNumbers(b, millisecondsUntil(*r.Until))
	}
	if r.Exec == nil {
		b = appendList(appendNumbers(b, uint64(r.DB)), r.Args...)
		if r.Note != nil {
			b = appendBytes(b, r.Note)
		}
		return b
	}
	b = appendNumbers(b, uint64(len(r.Watch)))
	for _, w := range r.Watch {
		b = appendNumbers(appendBytes(appendNumbers(b, uint64(w.DB)), w.Key), w.Index, uint64(w.Ordinal))
	}
	b = appendNumbers(b, uint64(len(r.Exec)))
	for _, c := range r.Exec {
		b = appendRequest(b, c)
	}
	return b
}

// millisecondsUntil rounds up, so that no wait ends early. It returns at least 1.
func millisecondsUntil(t time.Time) uint64 { return uint64(max(time.Until(t).Milliseconds(), 0)) + 1 }

func after(milliseconds uint64) *time.Time {
	return new(time.Now().Add(time.Duration(milliseconds) * time.Millisecond))
}

// readRequest decodes a request into r, and returns its flags. The arguments alias the message.
func readRequest(d *decode.Reader, r *replication.Request, table *commands.Table) (flags uint64, err error) {
	flags = d.Uvarint()
	r.Kind, r.SlotsVersion, r.Proto, r.Tracks, r.InExec = replication.Kind(d.Uvarint()), d.Uvarint(), wire.RESP2, flags&flagTracks != 0, flags&flagInExec != 0
	if flags&flagRESP3 != 0 {
		r.Proto = wire.RESP3
	}
	if flags&flagUntil != 0 {
		r.Until = after(d.Uvarint())
	}
	if flags&flagGone != 0 {
		r.Abandon()
	}
	if flags&flagBegins != 0 {
		r.Step |= replication.Begins
	}
	if flags&flagStops != 0 {
		r.Step |= replication.Stops
	}
	if flags&flagExec != 0 {
		r.Sequence = flags&flagSequence != 0
		return flags, readExec(d, r, table)
	}
	r.DB, r.Args, r.Keys = int(d.Uvarint()), readList(d), new(commands.Keys)
	if flags&flagNote != 0 {
		r.Note = append([]byte{}, d.Bytes()...)
	}
	if len(r.Args) == 0 || r.Kind >= replication.Internal {
		d.Fail()
		return flags, nil
	}
	r.Op, err = table.Resolve(r.Args)
	return flags, err
}

func readExec(d *decode.Reader, r *replication.Request, table *commands.Table) (err error) {
	for n := d.Uvarint(); n > 0 && !d.Failed; n-- {
		r.Watch = append(r.Watch, replication.Watched{DB: int(d.Uvarint()), Key: d.Bytes(), Index: d.Uvarint(), Ordinal: uint32(d.Uvarint())})
	}
	r.Exec = []*replication.Request{}
	for n := d.Uvarint(); n > 0 && !d.Failed; n-- {
		c := new(replication.Request)
		if _, failed := readRequest(d, c, table); failed != nil {
			err = failed
		}
		r.Exec = append(r.Exec, c)
	}
	return err
}
