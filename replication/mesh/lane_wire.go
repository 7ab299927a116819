package mesh

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"github.com/hashicorp/raft"
)

// The frame types of a lane. See doc.go for the format.
const (
	laneAppend byte = 1 + iota
	laneVote
	lanePreVote
	laneTimeoutNow
	laneResponse
	laneError
)

// minEntrySize is the smallest encoding of a log entry: one byte for each of its fields.
const minEntrySize = 6

// requestType returns the frame type of one of Raft's requests.
func requestType(request any) byte {
	switch request.(type) {
	case *raft.AppendEntriesRequest:
		return laneAppend
	case *raft.RequestVoteRequest:
		return laneVote
	case *raft.RequestPreVoteRequest:
		return lanePreVote
	}
	return laneTimeoutNow
}

// newRequest returns an empty request of a frame type, or nil if the type is not a request. Raft's header is not sent: it only names
// the sender, which the handshake has authenticated.
func newRequest(frameType byte, sender []byte) any {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: sender, Addr: sender}
	switch frameType {
	case laneAppend:
		return &raft.AppendEntriesRequest{RPCHeader: header}
	case laneVote:
		return &raft.RequestVoteRequest{RPCHeader: header}
	case lanePreVote:
		return &raft.RequestPreVoteRequest{RPCHeader: header}
	case laneTimeoutNow:
		return &raft.TimeoutNowRequest{RPCHeader: header}
	}
	return nil
}

func encodeRequest(id uint64, group uint32, request any) coder {
	c := encodeFrame(requestType(request), id)
	c.number(new(uint64(group)))
	c.message(request)
	return c
}

// decodeRequest returns a nil request if the frame is malformed.
func decodeRequest(frame, sender []byte) (id uint64, group uint32, request any) {
	c, frameType, id := decodeFrame(frame)
	var number uint64
	c.number(&number)
	request = newRequest(frameType, sender)
	c.message(request)
	if number > math.MaxUint32 || !c.complete() {
		return 0, 0, nil
	}
	return id, uint32(number), request
}

func encodeResponse(id uint64, response raft.RPCResponse) coder {
	if response.Error != nil {
		c := encodeFrame(laneError, id)
		c.buf = append(c.buf, response.Error.Error()...)
		return c
	}
	c := encodeFrame(laneResponse, id)
	c.message(response.Response)
	return c
}

// coder encodes or decodes the frames of a lane. One list of fields per message serves both directions, so they cannot disagree.
// Encoding never writes to the message, which other goroutines may be reading.
type coder struct {
	decoding bool
	failed   bool     // the input is malformed
	buf      []byte   // the output so far, or the remaining input
	payloads [][]byte // output that follows buf; it refers to the entries' bytes
}

// encodeFrame returns the start of a frame. The caller adds the fields.
func encodeFrame(frameType byte, id uint64) coder {
	c := coder{buf: append(make([]byte, 0, 64), frameType)}
	c.number(&id)
	return c
}

// decodeFrame reads the start of a frame, which must not be empty.
func decodeFrame(frame []byte) (c coder, frameType byte, id uint64) {
	c = coder{decoding: true, buf: frame[1:]}
	c.number(&id)
	return c, frame[0], id
}

// complete reports whether the input was valid and has been consumed.
func (c *coder) complete() bool { return !c.failed && len(c.buf) == 0 }

func (c *coder) message(message any) {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		c.number(&m.Term, &m.PrevLogEntry, &m.PrevLogTerm, &m.LeaderCommitIndex)
		c.entries(&m.Entries)
	case *raft.AppendEntriesResponse:
		c.number(&m.Term, &m.LastLog)
		c.flag(&m.Success)
		c.flag(&m.NoRetryBackoff)
	case *raft.RequestVoteRequest:
		c.number(&m.Term, &m.LastLogIndex, &m.LastLogTerm)
		c.flag(&m.LeadershipTransfer)
	case *raft.RequestVoteResponse:
		c.number(&m.Term)
		c.flag(&m.Granted)
	case *raft.RequestPreVoteRequest:
		c.number(&m.Term, &m.LastLogIndex, &m.LastLogTerm)
	case *raft.RequestPreVoteResponse:
		c.number(&m.Term)
		c.flag(&m.Granted)
	}
}

func (c *coder) number(fields ...*uint64) {
	for _, field := range fields {
		if !c.decoding {
			c.buf = binary.AppendUvarint(c.buf, *field)
			continue
		}
		value, n := binary.Uvarint(c.buf)
		c.failed = c.failed || n <= 0
		*field, c.buf = value, c.buf[max(n, 0):]
	}
}

func (c *coder) flag(field *bool) {
	var value uint64
	if *field {
		value = 1
	}
	c.number(&value)
	if c.decoding {
		*field = value != 0
	}
}

func (c *coder) entries(entries *[]*raft.Log) {
	if c.decoding {
		*entries = c.decodeEntries()
		return
	}
	c.buf = binary.AppendUvarint(c.buf, uint64(len(*entries)))
	for _, e := range *entries {
		var appended uint64
		if !e.AppendedAt.IsZero() {
			appended = uint64(e.AppendedAt.UnixNano())
		}
		for _, n := range [...]uint64{e.Index, e.Term, uint64(e.Type), appended, uint64(len(e.Extensions)), uint64(len(e.Data))} {
			c.buf = binary.AppendUvarint(c.buf, n)
		}
		c.payloads = append(c.payloads, e.Extensions, e.Data)
	}
}

// decodeEntries copies the entries' bytes, because the frame's buffer is reused.
func (c *coder) decodeEntries() []*raft.Log {
	var count uint64
	c.number(&count)
	if count == 0 || count > uint64(len(c.buf)/minEntrySize) {
		c.failed = c.failed || count > 0
		return nil
	}
	entries := make([]*raft.Log, count)
	sizes := make([][2]uint64, count)
	for i := range entries {
		e := new(raft.Log)
		var logType, appended uint64
		c.number(&e.Index, &e.Term, &logType, &appended, &sizes[i][0], &sizes[i][1])
		e.Type = raft.LogType(logType)
		if appended != 0 {
			e.AppendedAt = time.Unix(0, int64(appended))
		}
		entries[i] = e
	}
	for i, e := range entries {
		e.Extensions = c.copyBytes(sizes[i][0])
		e.Data = c.copyBytes(sizes[i][1])
	}
	return entries
}

func (c *coder) copyBytes(size uint64) []byte {
	if size == 0 || size > uint64(len(c.buf)) {
		c.failed = c.failed || size > 0
		return nil
	}
	b := bytes.Clone(c.buf[:size])
	c.buf = c.buf[size:]
	return b
}
