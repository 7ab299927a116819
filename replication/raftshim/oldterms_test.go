package raftshim_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/storage/vfs"
)

// asked is a transport whose replica asks for votes. The test answers.
type asked struct {
	*byHand
	before    func(*raft.RequestPreVoteRequest) raft.RequestPreVoteResponse
	votes     atomic.Int32  // requests for a vote
	firstTerm atomic.Uint64 // of the first one
}

func (a *asked) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, r *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	*answer = a.before(r)
	return nil
}

func (a *asked) RequestVote(_ raft.ServerID, _ raft.ServerAddress, r *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	a.votes.Add(1)
	a.firstTerm.CompareAndSwap(0, r.Term)
	*answer = raft.RequestVoteResponse{Term: r.Term}
	return nil
}

// A starting replica hears from its leader while it is already requesting votes, as can happen on a busy machine. When that leader
// dies, the replica must be electable, because it may be the only survivor with all entries.
func TestReplicaThatMetItsLeaderLateStands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &asked{byHand: newByHand()}
		const term = 7
		met := make(chan struct{})
		var first sync.Once
		transport.before = func(r *raft.RequestPreVoteRequest) raft.RequestPreVoteResponse {
			if r.Term > term {
				return raft.RequestPreVoteResponse{Term: r.Term, Granted: true}
			}
			first.Do(func() {
				transport.heartbeat("2", term) // before the answers of the others, which follow that leader
				close(met)
			})
			return raft.RequestPreVoteResponse{Term: term}
		}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		<-met
		for range 20 {
			time.Sleep(100 * time.Millisecond)
			transport.heartbeat("2", term)
		}
		if transport.votes.Load() > 0 {
			t.Error("it stands while there is a leader")
		}
		time.Sleep(5 * time.Second)
		if transport.votes.Load() == 0 {
			t.Error("it does not stand though its leader is gone")
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A starting replica cannot reach the leader, which was elected several terms after its own. A
// later term on this replica would depose the first leader that reaches it.
func TestReplicaThatMissedElectionsAcceptsTheirLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const term = 7
		transport := &asked{byHand: newByHand()}
		transport.before = func(*raft.RequestPreVoteRequest) raft.RequestPreVoteResponse {
			return raft.RequestPreVoteResponse{Term: term}
		}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		time.Sleep(5 * time.Second)
		if r := transport.heartbeat("2", term).Response.(*raft.AppendEntriesResponse); !r.Success {
			t.Errorf("it rejects the leader of term %d with term %d", term, r.Term)
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A starting replica may have voted in the term that it learns from the others, and in later ones.
func TestReplicaThatMissedElectionsCampaignsInAnUnusedTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const term = 7
		unused := uint64(time.Now().UnixMilli())
		transport := &asked{byHand: newByHand()}
		transport.before = func(r *raft.RequestPreVoteRequest) raft.RequestPreVoteResponse {
			return raft.RequestPreVoteResponse{Term: max(r.Term, term), Granted: r.Term > term}
		}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		time.Sleep(5 * time.Second)
		if first := transport.firstTerm.Load(); first < unused {
			t.Errorf("its first election is in term %d", first)
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A node stops while it is requesting votes. The responses arrive after its Raft has stopped accepting messages.
func TestStopWhileAskingForVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &asked{byHand: newByHand()}
		asks := make(chan struct{}, 1<<10)
		transport.before = func(r *raft.RequestPreVoteRequest) raft.RequestPreVoteResponse {
			asks <- struct{}{}
			time.Sleep(time.Second)
			return raft.RequestPreVoteResponse{Term: r.Term + 5}
		}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		<-asks
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// ahead is a transport on which replica 2 agrees to everything. Replica 3 is in a later term and, like a learner, reveals that only to
// a leader.
type ahead struct {
	*byHand
	term     uint64
	followed atomic.Bool
}

func (a *ahead) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, r *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	*answer = raft.RequestPreVoteResponse{Term: r.Term, Granted: id == "2"}
	return nil
}

func (a *ahead) RequestVote(id raft.ServerID, _ raft.ServerAddress, r *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	*answer = raft.RequestVoteResponse{Term: r.Term, Granted: id == "2"}
	return nil
}

func (a *ahead) AppendEntries(id raft.ServerID, _ raft.ServerAddress, r *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	time.Sleep(time.Millisecond)
	*answer = raft.AppendEntriesResponse{Term: r.Term, Success: true}
	if id == "3" && r.Term < a.term {
		*answer = raft.AppendEntriesResponse{Term: a.term}
	} else if id == "3" {
		a.followed.Store(true)
	}
	return nil
}

func TestLeaderGoesOnToTheTermOfALearner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &ahead{byHand: newByHand(), term: 1 << 62}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		time.Sleep(10 * time.Second)
		if !transport.followed.Load() {
			t.Error("each leader has to step down")
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// Raft sends no pre-vote where it is the only voter.
func TestSoleVoterAdoptsTheTermOfALearner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &ahead{byHand: newByHand(), term: 1 << 62}
		p := openAmong(t, []raft.Server{{ID: "1", Address: "1"}, {ID: "3", Address: "3", Suffrage: raft.Nonvoter}}, vfs.NewMem(), transport, 500*time.Millisecond)
		time.Sleep(10 * time.Second)
		if !transport.followed.Load() {
			t.Error("the leader steps down again and again")
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// deposing is a transport whose replicas move to a later term. From then on only heartbeats reach them.
type deposing struct {
	ahead
	moved atomic.Bool
}

func (d *deposing) RequestPreVote(id raft.ServerID, to raft.ServerAddress, r *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	if d.moved.Load() {
		return errors.New("no answer")
	}
	return d.ahead.RequestPreVote(id, to, r, answer)
}

func (d *deposing) AppendEntries(id raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	switch {
	case !d.moved.Load():
		return d.ahead.AppendEntries(id, to, r, answer)
	case r.PrevLogEntry > 0:
		return errors.New("no answer")
	}
	*answer = raft.AppendEntriesResponse{Term: r.Term + 1}
	return nil
}

func TestRejectedHeartbeatsKeepNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &deposing{ahead: ahead{byHand: newByHand()}}
		p := openByHand(t, vfs.NewMem(), transport, 500*time.Millisecond)
		for _, want := range []raft.ServerID{"1", ""} {
			time.Sleep(5 * time.Second)
			if _, leader := p.raft.LeaderWithID(); leader != want {
				t.Errorf("the leader is %q, want %q", leader, want)
			}
			transport.moved.Store(true)
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A freshly started node does not know which leader it followed, and that leader may still serve reads under its lease. The node
// therefore grants no vote for the duration of a lease, except in a leadership transfer. Even then it does not vote in a term in which
// it may have voted before.
func TestNoVoteRightAfterAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := newByHand()
		const timeout = 10 * time.Second
		p := openByHand(t, vfs.NewMem(), transport, timeout)
		ask := func(term uint64, notes bool) bool {
			r := transport.message(&raft.RequestVoteRequest{RPCHeader: header("2"), Term: term, LastLogIndex: 1, LastLogTerm: 1, LeadershipTransfer: notes})
			return r.Response.(*raft.RequestVoteResponse).Granted
		}
		may := func(term uint64) (is bool, newest uint64) {
			r := transport.message(&raft.RequestPreVoteRequest{RPCHeader: header("2"), Term: term, LastLogIndex: 1, LastLogTerm: 1})
			answer := r.Response.(*raft.RequestPreVoteResponse)
			return answer.Granted, answer.Term
		}
		if is, _ := may(5); is || ask(5, false) {
			t.Error("a vote right after the start")
		}
		if !ask(6, true) {
			t.Error("no vote for whom the leader hands over to")
		}
		time.Sleep(timeout)
		is, newest := may(7)
		if is || newest <= 7 || ask(7, false) {
			t.Errorf("a vote in an old term; the newest is %d", newest)
		}
		if is, _ := may(newest + 1); !is || !ask(newest+1, false) {
			t.Error("no vote once the lease is over")
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}
