package raftshim

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
)

// hashicorp/raft sends entries only after the leader has synced them, so a commit takes two syncs in
// series. The shim sends them when that sync begins (Raft thesis, 10.2.1), and omits them from the
// append that Raft sends later.
//
// Raft receives the response only after the entries are stored, so it sees nothing that a very fast
// follower could not cause. If the leader loses them, followers have entries of its term that it
// lacks. That is safe, because it never leads that term again (oldterms.go), and clients learn the
// outcome only from the log. Responses in a pipeline confirm no read and no lease (quorum.go).

// EarlyAppender is a pipeline that can send entries which the leader is still storing.
type EarlyAppender interface {
	// AppendEarly sends a request, or returns nil if that would block. The response is withheld until
	// stored is called, and becomes a failure if that reports an error.
	AppendEarly(*raft.AppendEntriesRequest) (stored func(error))
	// RoundTrip returns the network's round trip to the follower, or 0 if it is unknown.
	RoundTrip() time.Duration
}

// earlyPipeline is a pipeline that sends each entry once, whether the shim or Raft offers it first.
type earlyPipeline struct {
	raft.AppendPipeline
	shim *Shim

	mu sync.Mutex // guards next, and serializes sends
	// next is the empty append that follows the last one sent. Its term is 0 before the first, and
	// after an error.
	next raft.AppendEntriesRequest
}

// withEarlyAppends registers a pipeline for appendEarly, if it supports that.
func (sh *Shim) withEarlyAppends(inner raft.AppendPipeline) raft.AppendPipeline {
	early, ok := inner.(EarlyAppender)
	if !ok {
		return inner
	}
	p := &earlyPipeline{AppendPipeline: inner, shim: sh}
	sh.pipelines.Store(p, early)
	return p
}

// storeAndSend stores entries. A leader sends them meanwhile.
func (sh *Shim) storeAndSend(entries []*raft.Log) error {
	began, early := time.Now(), sh.appendEarly(entries)
	err := sh.opts.Log.StoreLogs(entries)
	for _, stored := range early {
		stored(err)
	}
	if broken.Is(broken.EarlyConfirmsRead) && len(early) > 0 {
		for _, node := range sh.replica.Voters() {
			sh.opts.QuorumCheck.answer(node, entries[0].Term, sh.opts.QuorumCheck.next())
		}
	}
	if sh.opts.Stored != nil {
		sh.opts.Stored(time.Since(began), sh.quorumRoundTrip())
	}
	return err
}

// appendEarly sends entries to the followers that were sent all earlier ones. It never blocks.
func (sh *Shim) appendEarly(entries []*raft.Log) (stored []func(error)) {
	// A configuration takes effect when a replica has it, so the leader must be the first.
	if sh.sidelined() || slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand }) {
		return nil
	}
	for p, to := range sh.pipelines.Range {
		if done := p.(*earlyPipeline).offer(to.(EarlyAppender), entries); done != nil {
			stored = append(stored, done)
		}
	}
	return stored
}

// quorumRoundTrip returns the round trip to the nearer half of the followers, or 0 if there are none.
func (sh *Shim) quorumRoundTrip() time.Duration {
	var all []time.Duration
	for _, to := range sh.pipelines.Range {
		all = append(all, to.(EarlyAppender).RoundTrip())
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]
}

func (p *earlyPipeline) offer(to EarlyAppender, entries []*raft.Log) (stored func(error)) {
	if !p.mu.TryLock() {
		return nil
	}
	defer p.mu.Unlock()
	// A pipeline outlives its term briefly, during which this replica may store another leader's entries.
	ofTerm := entries[0].Term == p.next.Term && entries[len(entries)-1].Term == p.next.Term || broken.Is(broken.EarlyInAnyTerm)
	if !ofTerm || entries[0].Index != p.next.PrevLogEntry+1 {
		return nil
	}
	args := p.next
	args.Entries, args.LeaderCommitIndex = entries, max(args.LeaderCommitIndex, p.shim.opts.StoredCommit())
	if broken.Is(broken.EarlyEntryCommitted) {
		args.LeaderCommitIndex = entries[len(entries)-1].Index
	}
	stored = to.AppendEarly(&args)
	if stored != nil {
		p.advance(&args)
	}
	return stored
}

// AppendEntries implements raft.AppendPipeline. Raft continues after the last entry that args then has.
func (p *earlyPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if args.PrevLogEntry < p.next.PrevLogEntry {
		sent := int(p.next.PrevLogEntry - args.PrevLogEntry)
		if sent >= len(args.Entries) {
			return nil, nil
		}
		last := args.Entries[sent-1]
		args.PrevLogEntry, args.PrevLogTerm, args.Entries = last.Index, last.Term, args.Entries[sent:]
	}
	future, err := p.AppendPipeline.AppendEntries(args, resp)
	if err != nil {
		p.next = raft.AppendEntriesRequest{}
		return nil, err
	}
	p.advance(args)
	return future, nil
}

func (p *earlyPipeline) advance(sent *raft.AppendEntriesRequest) {
	p.next = *sent
	p.next.Entries = nil
	if n := len(sent.Entries); n > 0 {
		p.next.PrevLogEntry, p.next.PrevLogTerm = sent.Entries[n-1].Index, sent.Entries[n-1].Term
	}
}

// Close implements raft.AppendPipeline.
func (p *earlyPipeline) Close() error {
	p.shim.pipelines.Delete(p)
	return p.AppendPipeline.Close()
}
