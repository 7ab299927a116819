package sim

import (
	"bytes"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/storage/vfs"
)

// formCluster starts three nodes. Their links have no delay, so that no timer fires during a check.
func (q *jobQueue) formCluster() {
	w := q.w
	for i, m := range w.members {
		w.network.Delay(clientAddr, m.addr, 0)
		for _, other := range w.members[:i] {
			w.network.Delay(m.bus, other.bus, 0)
		}
	}
	q.resume(w.form())
}

// failOver kills a leader, and starts it again once the others accept writes.
func (q *jobQueue) failOver() {
	w := q.w
	m := w.members[w.leader()]
	q.log = append(q.log, fmt.Sprint("node ", m.i, " is killed"))
	m.kill((*vfs.Mem).KillProcess)
	q.node = (m.i + oneOf(q, 1, 2)) % w.nodes
	q.resume(nil)
	q.checkStates(q.jobs...)
	m.start()
	q.resume(m.ready())
}

// split moves the queue, or some of its shards, to a new partition.
func (q *jobQueue) split() {
	q.log = append(q.log, "partition 1 is split")
	q.resume(q.w.finishes(time.Minute, "SPLIT", "1", fmt.Sprint(keyspace.Slot([]byte("jobs"))))())
	q.checkStates(q.jobs...)
}

// resume reconnects after an operation that has changed leaders.
func (q *jobQueue) resume(err error) {
	if err == nil {
		err = q.w.until(resumeIn, func() error { return q.w.writeEverywhere(q.node) })
	}
	q.require(err == nil, "the cluster is unavailable: %v", err)
	q.conn = q.connect()
}

// noteElection watches the nodes' logs, because a cluster also moves leaders by itself. A failed attempt interrupts writes too.
func (q *jobQueue) noteElection(line []byte) {
	if bytes.Contains(line, []byte("became partition leader")) || bytes.Contains(line, []byte("raft-transfer-failed")) {
		q.elected.Store(true)
	}
}

// noteTakeover makes new leaders write, because ACKWAIT restarts at their first log entry.
func (q *jobQueue) noteTakeover() {
	if q.elected.Swap(false) {
		err := q.w.writeEverywhere(q.node)
		q.require(err == nil, "write: %v", err)
		q.tookOver = time.Now()
	}
}
