package mesh

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A large log entry is sent ahead of its AppendEntries request, in pieces over the call connection. The request then carries the entry
// without its data. Raft's own transport would recopy everything received of an entry for each further 256 KiB, which amounts to
// gigabytes for a 40 MB entry. That would delay heartbeats long enough for the leader to lose leadership.

const (
	// kindPiece is a call kind that the mesh defines itself, like kindTimeoutNow. The other kinds are numbered from 1.
	kindPiece Kind = 255
	// largeEntry is the size above which an entry is sent in pieces. Batches of many small requests stay below it.
	largeEntry = 2 << 20
	pieceBytes = 512 << 10
	// appendBytes bounds the total size of the entries in one AppendEntries request, unless it has only one entry.
	appendBytes = 8 << 20
	// keepPieces is how long pieces are kept while waiting for their request.
	keepPieces = time.Minute
	pieceHead  = 4 + 8 + 8 + 8
)

// inPieces is the Extensions value of an entry whose data was sent ahead. No other entry that Raft sends has extensions.
var inPieces = []byte("in pieces")

// errLarge makes Raft fall back from pipelining to sending one request at a time.
var errLarge = errors.New("a large log entry must be sent separately")

// partialEntry holds the pieces received so far of one entry: the latest that a leader is sending for its group.
type partialEntry struct {
	term, index uint64
	size        int
	pieces      [][]byte
}

type pieces struct {
	mu sync.Mutex // guards the map below and its values
	of map[sender]*partialEntry
}

type sender struct {
	node  uint64
	group uint32
}

// boundEntries truncates a request that is too large. Raft sees from the request which entries were sent, and sends the rest in the
// next request.
func boundEntries(a *raft.AppendEntriesRequest) {
	size := 0
	for i, e := range a.Entries {
		size += len(e.Data)
		if size > appendBytes && i > 0 {
			a.Entries = a.Entries[:i]
			return
		}
	}
}

func hasLarge(a *raft.AppendEntriesRequest) bool {
	return slices.ContainsFunc(a.Entries, func(e *raft.Log) bool { return len(e.Data) > largeEntry })
}

// sendAhead sends the data of a large entry, and returns the request that must follow. If the peer does not support pieces, the data
// stays in the request.
func (t *transport) sendAhead(id raft.ServerID, a *raft.AppendEntriesRequest) (*raft.AppendEntriesRequest, error) {
	if !hasLarge(a) {
		return a, nil
	}
	node, err := nodeOf(string(id))
	if err != nil {
		return nil, err
	}
	a.Entries = a.Entries[:1] // only one entry, so that the other node keeps the pieces of one entry at a time
	e := a.Entries[0]
	if len(e.Data) <= largeEntry {
		return a, nil
	}
	for from := 0; from < len(e.Data); from += pieceBytes {
		b := binary.LittleEndian.AppendUint32(make([]byte, 0, pieceHead+pieceBytes), t.layer.group)
		b = binary.LittleEndian.AppendUint64(b, e.Term)
		b = binary.LittleEndian.AppendUint64(b, e.Index)
		b = binary.LittleEndian.AppendUint64(b, uint64(from))
		b = append(b, e.Data[from:min(from+pieceBytes, len(e.Data))]...)
		_, err := t.layer.mesh.Call(context.Background(), node, kindPiece, b)
		var remote *RemoteError
		if from == 0 && errors.As(err, &remote) {
			return a, nil
		}
		if err != nil {
			return nil, err
		}
	}
	sent, light := *a, *e
	light.Data, light.Extensions = nil, inPieces
	sent.Entries = []*raft.Log{&light}
	return &sent, nil
}

// receivePiece stores one piece of a large log entry. The piece must directly follow the previous one.
func (m *Mesh) receivePiece(_ context.Context, from Identity, body []byte) ([]byte, error) {
	if len(body) < pieceHead {
		return nil, errUnexpected
	}
	le := binary.LittleEndian
	who, offset := sender{from.Node, le.Uint32(body)}, le.Uint64(body[20:])
	p := &m.pieces
	p.mu.Lock()
	defer p.mu.Unlock()
	if offset == 0 {
		if p.of == nil {
			p.of = make(map[sender]*partialEntry)
		}
		begun := &partialEntry{term: le.Uint64(body[4:]), index: le.Uint64(body[12:])}
		p.of[who] = begun
		time.AfterFunc(keepPieces, func() { p.forget(who, begun) })
	}
	of := p.of[who]
	if of == nil || of.term != le.Uint64(body[4:]) || of.index != le.Uint64(body[12:]) || uint64(of.size) != offset || of.size > maxFrame {
		return nil, errors.New("received a chunk of a log entry out of order")
	}
	of.pieces = append(of.pieces, body[pieceHead:])
	of.size += len(body) - pieceHead
	return nil, nil
}

func (p *pieces) forget(who sender, of *partialEntry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of[who] == of {
		delete(p.of, who)
	}
}

// Complete inserts the data of a large entry, which arrived earlier in pieces, into the leader's AppendEntries request.
func (t *transport) Complete(a *raft.AppendEntriesRequest) error {
	for _, e := range a.Entries {
		if !bytes.Equal(e.Extensions, inPieces) {
			continue
		}
		node, err := nodeOf(string(a.ID))
		if err != nil {
			return err
		}
		who, p := sender{node, t.layer.group}, &t.layer.mesh.pieces
		p.mu.Lock()
		of := p.of[who]
		delete(p.of, who)
		p.mu.Unlock()
		if of == nil || of.term != e.Term || of.index != e.Index {
			return fmt.Errorf("the data of log entry %d did not arrive", e.Index)
		}
		e.Data, e.Extensions = bytes.Join(of.pieces, nil), nil
	}
	return nil
}
