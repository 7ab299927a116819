//lint:file-ignore ST1005 Clients compare these texts.
package replication

import (
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/raftshim"
)

// Raft must never hit a full disk, because it keeps running even if it cannot write its log. A replica whose log is out of space
// therefore withholds entries from Raft, but passes heartbeats and votes. A leader that is out of space transfers leadership. When
// most voters are out of space, nothing can be committed, so writes are rejected before they are proposed.

// The space statuses that a replica reports for its log. It repeats the report as long as the status is not spaceAvailable.
const (
	spaceAvailable = iota
	spaceFull      // this replica accepts no entries
	spaceNoQuorum  // reported by a leader: too few voters accept entries, or no possible leader does
)

// spaceReportTTL is how long a replica counts as full after its last report.
const spaceReportTTL = 2 * time.Second

// spaceReportWait is how long a replica waits to learn which other replicas are also out of space. Each replica checks every readEvery
// (timeouts.run).
const spaceReportWait = 2 * readEvery

// handOverAfter is the minimum interval between attempts of a leader with a full log to transfer leadership. After maxHandOvers failed
// attempts, client writes are rejected.
const (
	handOverAfter = 3 * time.Second
	maxHandOvers  = 2
)

// errNoSpace is the reply to a write when most voters are out of space. The write was not proposed.
var errNoSpace = errors.New("MISCONF Millrace cannot write to the log on a majority of nodes because their disks are full; " +
	"data is safe but writes are rejected")

// errCatchesUp is the reply to a write on a node that is catching up after its log was out of space.
var errCatchesUp = errors.New("MISCONF Millrace ran out of space for its log on this node; writes are rejected until it has caught up with the other nodes")

// entryOverhead is an upper bound for the size of an entry in the log, excluding its data.
const entryOverhead = 64

// logSpace tracks whether this replica's log and the other replicas' logs have free space.
type logSpace struct {
	refuse         func(bytes int64) error // Options.Refuse
	refuseSnapshot func(bytes int64) error // Options.RefuseSnapshot
	logger         *slog.Logger
	group          *group
	transfer       func(to uint64) error // Partition.TransferTo
	wake           func()                // wakes the proposer

	refused         atomic.Uint64 // appends withheld from Raft since the log ran out of space
	refusedSnapshot atomic.Int64  // the size of the last rejected snapshot, so that each is logged once

	mu       sync.Mutex // guards the fields below
	full     bool       // this replica's log is out of space
	since    time.Time  // when the log last ran out of space or regained it
	reported uint64     // the status that this replica reported last
	others   map[uint64]spaceReport
	handed   time.Time // when this replica last attempted a leadership transfer
	attempts int       // failed attempts since the log ran out of space
}

// spaceReport is the status that another replica has reported, and when.
type spaceReport struct {
	status uint64
	at     time.Time
}

// receiveStatus records the status that another replica reports.
func (l *logSpace) receiveStatus(node, status uint64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if status == spaceAvailable {
		delete(l.others, node)
		return
	}
	if l.others == nil {
		l.others = make(map[uint64]spaceReport)
	}
	l.others[node] = spaceReport{status, now}
}

// statusLocked returns a node's last reported status, or spaceAvailable if the report has expired.
func (l *logSpace) statusLocked(node uint64, now time.Time) uint64 {
	if s, ok := l.others[node]; ok && now.Sub(s.at) < spaceReportTTL {
		return s.status
	}
	return spaceAvailable
}

// admit reports whether a message may be delivered to Raft. If the log has no space for its entries, admit responds to the leader with
// the error, and the leader retries.
func (l *logSpace) admit(rpc raft.RPC) bool {
	if s, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok && l.refuseSnapshot != nil {
		return l.admitSnapshot(rpc, s.Size)
	}
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || len(a.Entries) == 0 {
		return true
	}
	size := int64(0)
	for _, e := range a.Entries {
		size += int64(len(e.Data)+len(e.Extensions)) + entryOverhead
	}
	err := l.refuse(size)
	if err == nil {
		l.resume()
		return true
	}
	if l.refused.Add(1) == 1 {
		l.logger.Warn("rejecting log entries from the leader", "code", "disk-full-replica", "err", err)
	}
	rpc.Respond(&raft.AppendEntriesResponse{}, err)
	return false
}

// admitSnapshot rejects a snapshot that would fill the disk before it is complete.
func (l *logSpace) admitSnapshot(rpc raft.RPC, bytes int64) bool {
	err := l.refuseSnapshot(bytes)
	if err == nil {
		return true
	}
	if l.refusedSnapshot.Swap(bytes) != bytes {
		l.logger.Warn("rejecting a snapshot from the leader", "code", "disk-full-replica", "err", err)
	}
	_, _ = io.Copy(io.Discard, rpc.Reader) // the leader reads the response only after it has sent everything
	rpc.Respond(&raft.InstallSnapshotResponse{}, err)
	return false
}

// resume records that the leader's entries reach Raft again.
func (l *logSpace) resume() {
	if l.refused.Load() == 0 {
		return
	}
	n := l.refused.Swap(0)
	l.logger.Info("accepting log entries from the leader again", "refused", n)
}

// refusalHere returns an error if this replica does not accept entries. After the log has run out of space, the replica rejects writes
// until it has accepted entries from the leader again. The leader retries only every few seconds, and a write that was accepted
// earlier would have to wait for that retry.
func (l *logSpace) refusalHere() error {
	if err := l.refuse(0); err != nil {
		return err
	}
	if l.refused.Load() == 0 {
		return nil
	}
	if l.group.raft.State() == raft.Leader {
		l.resume()
		return nil
	}
	return errCatchesUp
}

// refusalOfGroup returns an error if the group currently cannot commit any write.
func (l *logSpace) refusalOfGroup() error {
	if l.group.term.alone.Load() {
		return nil // a sole voter depends only on its own log, and does not keep l.reported up to date
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reported == spaceNoQuorum {
		return errNoSpace
	}
	// A replica that reports spaceNoQuorum is the leader, or was a moment ago. It may be unable to announce its leadership, because a
	// term begins with an entry.
	now := time.Now()
	for node := range l.others {
		if l.statusLocked(node, now) == spaceNoQuorum {
			return errNoSpace
		}
	}
	return nil
}

// refusal returns an error if a batch of the given size cannot be accepted.
func (l *logSpace) refusal(bytes int64) error {
	if err := l.refuse(bytes); err != nil {
		return err
	}
	if err := l.refusalHere(); err != nil {
		return err
	}
	return l.refusalOfGroup()
}

// check determines whether this replica's log has space, reports the status to the other replicas, and transfers leadership if
// necessary. It returns an error if this replica does not accept entries.
func (l *logSpace) check(now time.Time) error {
	err := l.refusalHere()
	l.mu.Lock()
	if l.full != (err != nil) {
		l.full, l.since = err != nil, now
	}
	if err == nil {
		l.attempts = 0
	}
	for node := range l.others {
		if l.statusLocked(node, now) == spaceAvailable {
			delete(l.others, node)
		}
	}
	quiet := err == nil && l.reported == spaceAvailable && len(l.others) == 0
	l.mu.Unlock()
	if quiet {
		return nil
	}
	servers, failed := l.group.servers()
	if failed != nil {
		return err // Raft has shut down
	}
	status, to := l.evaluate(servers, now)
	l.broadcast(status, servers)
	if to != 0 {
		l.handOver(to, err)
	}
	return err
}

// evaluate returns the status that this replica must report, and the node to which it must transfer leadership, or 0 for none.
func (l *logSpace) evaluate(servers []raft.Server, now time.Time) (status, to uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.full {
		status = spaceFull
	}
	if l.group.raft.State() != raft.Leader { // Raft's own state, not term.leads: a leader without space may be unable to begin its term
		return status, 0
	}
	voters := 0
	var fit []uint64 // the other voters with free space
	for _, s := range servers {
		node, ok := raftshim.NodeOf(s.ID)
		if !ok || s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if node != l.group.self && l.group.links.Reaches(node) && l.statusLocked(node, now) == spaceAvailable {
			fit = append(fit, node)
		}
	}
	have := len(fit)
	if !l.full {
		have++
	}
	if 2*have <= voters {
		return spaceNoQuorum, 0
	}
	if !l.full {
		return spaceAvailable, 0
	}
	if l.attempts >= maxHandOvers {
		status = spaceNoQuorum // reject writes until a leadership transfer succeeds
	}
	if now.Sub(l.since) < spaceReportWait || now.Sub(l.handed) < handOverAfter {
		return status, 0
	}
	l.handed = now
	return status, fit[l.attempts%len(fit)]
}

// broadcast sends the status to the other replicas if it has changed or space is still lacking.
func (l *logSpace) broadcast(status uint64, servers []raft.Server) {
	l.mu.Lock()
	before := l.reported
	l.reported = status
	l.mu.Unlock()
	if status == spaceAvailable && before == spaceAvailable {
		return
	}
	for _, node := range l.group.others(servers) {
		l.group.sendTo(node, msgSpace, status)
	}
	if before == status {
		return
	}
	switch {
	case status == spaceNoQuorum:
		l.logger.Warn("rejecting writes because too few voters have free space for their logs", "code", "disk-full-quorum")
	case before == spaceNoQuorum:
		l.logger.Info("accepting writes again")
	}
	l.wake()
}

// handOver transfers leadership to another voter, because this replica cannot accept entries.
func (l *logSpace) handOver(to uint64, cause error) {
	l.logger.Warn("transferring leadership because this node has no free space for its log",
		"code", "disk-full-replica", "to", ServerID(to), "err", cause)
	err := l.transfer(to)
	if err == nil || errors.Is(err, ErrNotLeader) {
		return
	}
	l.logger.Warn("leadership transfer failed; this node is still the leader and has no free space for its log", "code", "disk-full-leader", "err", err)
	l.mu.Lock()
	l.attempts++
	l.mu.Unlock()
}
