package replication

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/raftshim"
)

// leadership starts and ends terms, accepts the batches that followers forward, and transfers leadership.
type leadership struct {
	p *Partition
}

// watchTerms begins and ends this replica's terms as leader, as notified by Raft. It must receive every notification, because Raft
// blocks until it does.
func (ld *leadership) watchTerms(notify <-chan bool, stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case leads := <-notify:
			ld.endTerm()
			if leads {
				ld.beginTerm()
			}
		}
	}
}

// beginTerm logs an empty entry and waits until it is applied, because only then does the state include everything that was
// acknowledged earlier. Raft's barrier is not sufficient: the state machine does not see it, and reads wait for indexes that the state
// machine has seen.
func (ld *leadership) beginTerm() {
	number := ld.p.group.raft.CurrentTerm()
	first, err := ld.proposeNothing() // not the applied index: a halted replica stays at an entry of an earlier term
	if err != nil {
		return // leadership was lost before the term began
	}
	servers, err := ld.p.group.servers()
	if err != nil || ld.p.group.raft.State() != raft.Leader || ld.p.group.raft.CurrentTerm() != number {
		return // Raft will send another notification
	}
	if ld.p.comparison.isCaretaker() {
		ld.p.comparison.wake()
		return
	}
	ld.lead(number, servers)
	ld.p.group.notifyCommit(number, first) // reads on the followers wait for it
}

// lead begins a term in which this replica leads. It must have applied an entry of that term.
func (ld *leadership) lead(number uint64, servers []raft.Server) {
	if ld.p.MeasureSkew != nil && !ld.p.state.clock.wasSet() {
		ld.p.MeasureSkew()
	}
	taken, last, next := ld.p.state.forLeader()
	ld.p.state.clock.Restart(last)
	ld.p.group.setPeers(servers)

	if !ld.p.term.lead(number, raftshim.OnlyVoter(servers, ld.p.Origin.Node), taken, ld.p.leaderCheck.lease.begin) {
		return
	}
	ld.p.term.begun.Notify()
	ld.p.group.announce(number)
	ld.p.maintenance.changed(next)
	ld.p.maintenance.wake()
	ld.sendAgain()
	ld.p.Logger.Info("became partition leader", "term", number)
}

// endTerm records that this replica is no longer the leader. The entries that it proposed may still be committed. Batches that are not
// in the log are resent.
func (ld *leadership) endTerm() {
	ld.p.term.end(time.Now())
	ld.p.leaderCheck.quorumCheck.Wake() // unblocks the callers that wait for a quorum check
	ld.p.group.links.Wake()             // ends the appends of this term that wait for a link
	ld.sendAgain()                      // the new leader may have been announced already
	ld.p.Flush()                        // client sessions for which Busy returned true wait for this call
}

// announced records the leader of a term, and resends all in-flight batches to it.
func (ld *leadership) announced(node, number uint64) {
	if ld.p.term.announced(node, number) {
		ld.sendAgain()
	}
}

// sendAgain triggers a resend of all in-flight batches to the current leader, starting with the first.
func (ld *leadership) sendAgain() {
	ld.p.outbox.resend()
	ld.p.proposer.wake()
	ld.p.readIndexer.wake()
}

// Leader returns the node that leads the partition, and its term, as far as this replica knows.
func (p *Partition) Leader() (node, number uint64, known bool) { return p.term.current() }

// Elections returns how many terms with a leader this replica has heard of since its start.
func (p *Partition) Elections() uint64 { return p.term.elections() }

// Leads reports whether this replica leads the partition.
func (p *Partition) Leads() bool { return p.term.leads.Load() }
