package rafttest

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/raftshim"
)

// MaxDelay is the longest delay of a message. It spans several elections.
const MaxDelay = 3 * time.Second

// Delay returns the delay of a late message.
func Delay() time.Duration { return rand.N(MaxDelay) }

var errTimeout = errors.New("injected timeout")

// Transport wraps a replica's transport.
func (in *Injector) Transport(t raftshim.Transport) raftshim.Transport { return transport{t, in} }

type transport struct {
	raftshim.Transport
	in *Injector
}

// exchange calls send. If the fault strikes, the request is late, or its response is, or the sender
// gives up and the request arrives after its successors.
func exchange[Request, Response any](in *Injector, f Fault, request *Request, response *Response, send func(*Request, *Response) error) error {
	if !in.Strikes(f) {
		return send(request, response)
	}
	switch rand.IntN(3) {
	case 0:
		time.Sleep(Delay())
	case 1:
		defer time.Sleep(Delay())
	default:
		late := *request // Raft reuses it
		time.AfterFunc(Delay(), func() { _ = send(&late, new(Response)) })
		return errTimeout
	}
	return send(request, response)
}

func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	f := AppendEntries
	if q.PrevLogEntry == 0 && len(q.Entries) == 0 {
		f = Heartbeat
	}
	return exchange(t.in, f, q, r, func(q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
		return t.Transport.AppendEntries(id, to, q, r)
	})
}

func (t transport) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return exchange(t.in, RequestVote, q, r, func(q *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
		return t.Transport.RequestVote(id, to, q, r)
	})
}

func (t transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	return exchange(t.in, RequestPreVote, q, r, func(q *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
		return t.Transport.RequestPreVote(id, to, q, r)
	})
}

func (t transport) TimeoutNow(id raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return exchange(t.in, TimeoutNow, q, r, func(q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
		return t.Transport.TimeoutNow(id, to, q, r)
	})
}

func (t transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse, data io.Reader) error {
	content, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return exchange(t.in, InstallSnapshot, q, r, func(q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse) error {
		return t.Transport.InstallSnapshot(id, to, q, r, bytes.NewReader(content))
	})
}

func (t transport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.Transport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	if early, ok := inner.(raftshim.EarlyAppender); ok {
		return earlyPipeline{pipeline{inner, t.in}, early}, nil
	}
	return pipeline{inner, t.in}, nil
}

func (t transport) Complete(q *raft.AppendEntriesRequest) error {
	if inner, ok := t.Transport.(interface {
		Complete(*raft.AppendEntriesRequest) error
	}); ok {
		return inner.Complete(q)
	}
	return nil
}

func (t transport) Close() error { return t.Transport.(raft.WithClose).Close() }

// pipeline fails while appends are to be delayed. Raft then sends them one by one.
type pipeline struct {
	raft.AppendPipeline
	in *Injector
}

type earlyPipeline struct {
	pipeline
	raftshim.EarlyAppender
}

func (p pipeline) AppendEntries(q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.in.pending(AppendEntries) {
		return nil, errTimeout
	}
	return p.AppendPipeline.AppendEntries(q, r)
}
