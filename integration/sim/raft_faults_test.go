package sim

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/rafttest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func (p *process) interceptor() replication.Interceptor {
	if !p.m.w.intercepts {
		return nil
	}
	return func(replica *replication.Partition, s replication.Stores, t raftshim.Transport) (replication.Stores, raftshim.Transport) {
		p.replicas.Store(replica, s)
		return p.raftFaults.Stores(s), closingTransport{p.raftFaults.Transport(t), func() { p.replicas.Delete(replica) }}
	}
}

// closingTransport reports when its replica has stopped.
type closingTransport struct {
	raftshim.Transport
	closed func()
}

func (c closingTransport) Close() error {
	c.closed()
	return c.Transport.(io.Closer).Close()
}

// Whole nodes keep their guarantees when a call of Raft to its stores fails, or one of its messages is
// late, while voters and leaders change. Only a failed read may stop a node.
// TestStoresFailAndMessagesAreLate of package replication tries many more orders on one group.
func TestRaftFaultsDuringMembershipChanges(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestStoresFailAndMessagesAreLate runs the same goroutines")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.intercepts, w.parts, w.compareEvery = true, 2, 20*time.Second
			w.grow(4)
			return w.play(func() error {
				for i, fault := range slices.Concat(rafttest.Writes, rafttest.Reads, rafttest.Messages) {
					if err := w.moveReplicaDuring(fault, i%w.nodes); err != nil {
						return fmt.Errorf("%s: %w", fault, err)
					}
				}
				time.Sleep(rafttest.MaxDelay)
				return errors.Join(w.said("step=remove")(), w.said("injected write error")())
			})
		})
	})
}

// moveReplicaDuring moves partition 1 off a node, takes snapshots, and replaces a leader twice, during a fault.
func (w *world) moveReplicaDuring(fault rafttest.Fault, from int) error {
	w.trace.fault(string(fault))
	ids := w.ids(0, 1, 2, 3)
	for _, m := range w.members {
		m.process.raftFaults.Inject(fault, 1+w.rng.IntN(2), 1)
	}
	var operator sync.WaitGroup
	defer operator.Wait()
	request := func(node int, args ...string) {
		operator.Go(func() {
			_, err := w.ask(node, args...)
			w.trace.note("%v: %v", args, err)
		})
	}
	leader := w.leader()
	request(leader, slices.Concat([]string{"MILLRACE", "PLACE", "1"}, ids[:from], ids[from+1:])...)
	err := w.checkMembersFor(time.Second)
	request(leader, "MILLRACE", "TRANSFER", "0", ids[(leader+1)%w.nodes])
	w.wait(0, time.Second)
	leader = w.leader()
	for i := range w.nodes {
		if i != leader {
			w.cut(leader, i)
		}
		request(i, "BGSAVE")
	}
	err = errors.Join(err, w.checkMembersFor(2*time.Second))
	w.network.HealAll()
	err = errors.Join(err, w.checkMembersFor(time.Second))
	for _, m := range w.members {
		m.process.raftFaults.Heal()
	}
	return errors.Join(err, w.restartAfterFailedReads(slices.Contains(rafttest.Reads, fault)), w.heal())
}

// checkMembersFor checks for a while that each replica uses the configuration that it has stored.
func (w *world) checkMembersFor(long time.Duration) error {
	for began := time.Now(); time.Since(began) < long; time.Sleep(100 * time.Millisecond) {
		for _, m := range w.members {
			for replica, stores := range m.process.replicas.Range {
				err := rafttest.CheckMembers(replica.(*replication.Partition), stores.(replication.Stores))
				if _, runs := m.process.replicas.Load(replica); err != nil && runs && !m.process.endsWithin(time.Minute) {
					return err
				}
			}
		}
	}
	return nil
}

func (p *process) endsWithin(limit time.Duration) bool {
	select {
	case <-p.Done:
		return true
	case <-time.After(limit):
		return false
	}
}

// restartAfterFailedReads returns an error if a node has stopped for any other reason.
func (w *world) restartAfterFailedReads(expected bool) error {
	if expected {
		time.Sleep(2 * time.Second) // a node may be stopping
	}
	for _, m := range w.members {
		switch p := m.process; {
		case !p.endsWithin(time.Millisecond):
		case errors.Is(p.Err, rafttest.ErrRead):
			m.kill((*vfs.Mem).KillProcess)
			m.start()
		default:
			return m.ended(p)
		}
	}
	return nil
}
