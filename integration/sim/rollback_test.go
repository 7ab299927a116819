package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/storage/vfs"
)

// states is a cluster whose nodes start from disk states of different points in time.
type states struct {
	*world
	added int
}

// Whichever disks are rolled back or copied, nodes that run together have equal states, and an acknowledged write is lost only if no
// node that serves clients ever had it. A node with an incompatible state exits with an explanation.
func TestDiskStatesFromDifferentTimes(t *testing.T) {
	for name, happens := range map[string]func(*states) error{
		"one node is set back to a state before its last start": func(s *states) error {
			old, err := s.before(2)
			if err != nil {
				return err
			}
			s.restart(0, 1) // verifies that they remember it on disk, not only in memory
			return errors.Join(s.refused(2, old, cluster.ErrCopied), s.have(0, 1))
		},
		"the same, while only a node runs that lags behind": func(s *states) error {
			old, err := s.before(2)
			if err != nil {
				return err
			}
			s.stopAll(0)
			if err := s.add(1, 2); err != nil { // node 0 lacks these entries
				return err
			}
			s.stopAll(1, 2)
			s.members[0].start()
			if err := s.refused(2, old, cluster.ErrCopied); err != nil {
				return err
			}
			s.members[1].start()
			return errors.Join(s.members[0].ready(), s.members[1].ready(), s.have(0, 1))
		},
		"one node is set back, without a later start": func(s *states) error {
			old := s.members[2].disk.KillProcess()
			if err := s.add(0, 1); err != nil {
				return err
			}
			s.stopAll(0, 1, 2)
			s.members[2].disk = old
			s.restart(0, 1) // together they have everything; with a lagging node, node 2 could outvote the third
			s.restart(2)
			return s.have(0, 1, 2)
		},
		"two nodes are set back, and the third comes late": func(s *states) error {
			old := []*vfs.Mem{s.members[0].disk.KillProcess(), s.members[1].disk.KillProcess()}
			if err := s.add(0, 1, 2); err != nil {
				return err
			}
			s.stopAll(0, 1, 2)
			s.members[0].disk, s.members[1].disk = old[0], old[1]
			s.restart(0, 1)
			if _, err := s.ask(0, "XADD", "s", "*", "set", "back"); err != nil {
				return err
			}
			return s.refused(2, s.members[2].disk, raftshim.ErrOtherHistory)
		},
		"one after the other is stopped, copied and started": func(s *states) error {
			copies := make([]*vfs.Mem, nodes)
			for i, m := range s.members {
				s.stopAll(i)
				copies[i] = m.disk.KillProcess()
				s.restart(i)
				time.Sleep(time.Second) // let the other nodes learn that it is serving
				if err := s.add(i); err != nil {
					return err
				}
			}
			s.stopAll(0, 1, 2)
			s.members[1].disk, s.members[2].disk = copies[1], copies[2]
			s.members[1].start()
			if err := s.refused(0, copies[0], cluster.ErrCopied); err != nil {
				return err
			}
			s.members[2].start()
			return s.ends(1, cluster.ErrCopied) // the copy that was taken first is rejected
		},
		"all are stopped, copied and started": func(s *states) error {
			s.stopAll(0, 1, 2)
			for _, m := range s.members {
				m.disk = m.disk.CrashKeepNothing()
			}
			s.restart(0, 1, 2)
			return s.have(0, 1, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateWith(t, 1, func(w *world) (found []string) {
				defer w.end()
				s := &states{world: w}
				if err := errors.Join(w.form(), s.add(0, 1, 2), happens(s)); err != nil {
					found = append(found, err.Error())
				}
				return found
			})
		})
	}
}

// add adds an entry through each of the given nodes.
func (s *states) add(through ...int) error {
	for _, i := range through {
		if _, err := s.ask(i, "XADD", "s", "*", "n", fmt.Sprint(s.added)); err != nil {
			return err
		}
		s.added++
	}
	return nil
}

// before returns a state of a node's disk that predates the node's last start and all writes acknowledged since.
func (s *states) before(node int) (*vfs.Mem, error) {
	old := s.members[node].disk.KillProcess()
	s.stopAll(node)
	s.restart(node)
	time.Sleep(time.Second) // let the other nodes learn that it is serving
	return old, s.add(0, 1, 2)
}

func (s *states) stopAll(nodes ...int) {
	for _, i := range nodes {
		s.members[i].stop()
	}
}

// restart starts the given nodes, stopping them first if they are running, and waits until they are ready.
func (s *states) restart(nodes ...int) {
	s.stopAll(nodes...)
	for _, i := range nodes {
		s.members[i].start()
	}
	for _, i := range nodes {
		if err := s.members[i].ready(); err != nil {
			s.t.Error(err)
		}
	}
}

// refused starts a node on a disk, and expects it to exit with the given error.
func (s *states) refused(node int, disk *vfs.Mem, reason error) error {
	s.stopAll(node)
	m := s.members[node]
	m.disk = disk
	m.start()
	return s.ends(node, reason)
}

// ends expects a node to exit with the given error and to recommend a next step.
func (s *states) ends(node int, reason error) error {
	p := s.members[node].process
	p.doomed.Store(true)
	select {
	case <-p.Done:
	case <-time.After(startTimeout):
		return fmt.Errorf("node %d still runs", node)
	}
	if !errors.Is(p.Err, reason) || !strings.Contains(p.Err.Error(), "millrace recover ") {
		return fmt.Errorf("node %d ended with %w", node, p.Err)
	}
	return nil
}

// have checks that the given nodes have all entries.
func (s *states) have(nodes ...int) error {
	for _, i := range nodes {
		err := s.until(resumeIn, func() error {
			n, err := s.ask(i, "XLEN", "s")
			if err == nil && fmt.Sprint(n) != fmt.Sprint(s.added) {
				err = fmt.Errorf("node %d has %v entries, want %d", i, n, s.added)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
