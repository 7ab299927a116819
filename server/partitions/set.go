package partitions

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/disk"
	"github.com/millrace-io/millrace/server/lately"
	"github.com/millrace-io/millrace/server/memory"
	"github.com/millrace-io/millrace/server/routing"
)

// Options is what the partitions use of the node.
type Options struct {
	Live    *config.Live
	Disk    *disk.Disk
	Table   *commands.Table
	Users   *commands.Users // follow the state of the first partition
	Lately  *lately.Notes   // are told what takes long
	Memory  *memory.Footprint
	Origin  replication.Origin
	Program string  // the version
	Cluster Cluster // nil: the node is on its own
	Meta    *Meta   // of the cluster
	Started time.Time
	Logger  *slog.Logger

	Fail   func(error)     // ends the node
	Broken <-chan struct{} // closed when the node has failed

	Wall         func() time.Time
	Suspended    func() time.Duration
	CompareEvery time.Duration
}

// Cluster is the cluster of the node.
type Cluster interface {
	// Sender returns what sends messages to a group on other nodes.
	Sender(group uint32) func(to uint64, body ...[]byte) bool
	// Behind returns why the cluster does not accept yet what belongs to a level.
	Behind(level uint32, what string) error
}

// Set is all partitions of a node.
type Set struct {
	o      Options
	All    []*Partition      // by id
	Solo   *replication.Solo // commits for all partitions of a node on its own; else nil
	Saver  *Saver
	Packer *Packer
	Router routing.Router // takes requests to their partitions

	front    *resp.Server  // set by Serve
	allowed  atomic.Uint32 // everything up to this level may be in the logs; see Allows
	hasPacks atomic.Bool   // a copy of packed streams has any
	held     atomic.Bool   // sessions are held back, as the queues are full

	settled atomic.Bool       // SettleSettings has succeeded
	shown   commands.Settings // that CONFIG GET shows; belongs to AdoptSettings
}

// Open opens the logs and snapshots of all partitions. Their states are empty until the start.
func Open(o Options) (*Set, error) {
	s := &Set{o: o}
	var cuts *replication.Cuts // has the partitions of a cluster's node come to one moment
	has := o.Disk.Folder.Node().Partitions
	if o.Cluster == nil {
		s.Solo = replication.NewSolo(raftstore.NewJournal(o.Disk.Log))
	} else {
		cuts = replication.NewCuts(has)
	}
	for i := range has {
		pt, err := s.open(replication.PartitionID(i), cuts)
		if err != nil {
			return nil, err
		}
		s.All = append(s.All, pt)
	}
	s.Saver, s.Packer = newSaver(s), &Packer{set: s, shelf: o.Disk.Shelf, logging: make(chan struct{}, 1)}
	s.Router = s.newRouter()
	return s, nil
}

// Serve names the front whose clients the partitions serve. It must be called before Start or OpenIn.
func (s *Set) Serve(front *resp.Server) {
	s.front = front
	for _, pt := range s.All {
		pt.watcher.of.Store(front)
	}
}

// Start starts the Raft groups of a node on its own. When it fails, some of them may be open.
func (s *Set) Start(ctx context.Context) error {
	return s.sideBySide(func(pt *Partition) error { return pt.Start(ctx) })
}

// OpenIn opens the Raft groups in a cluster. When it fails, some of them may be open.
func (s *Set) OpenIn(ctx context.Context, member func(group uint32) replication.Membership) error {
	return s.sideBySide(func(pt *Partition) error {
		err := pt.Partition.Open(ctx, pt.stores(), member(uint32(raftstore.GroupOf(pt.ID))))
		pt.opened = err == nil
		return err
	})
}

// Ready returns when the replicas in a cluster hold all that was acknowledged before.
func (s *Set) Ready(ctx context.Context) error {
	return s.sideBySide(func(pt *Partition) error { return pt.Ready(ctx) })
}

// Run runs all partitions in goroutines of wg, until ctx ends.
func (s *Set) Run(ctx context.Context, wg *sync.WaitGroup) {
	for _, pt := range s.All {
		wg.Go(func() {
			if err := pt.Run(ctx); err != nil {
				s.o.Fail(err)
			}
		})
	}
	if s.Solo != nil {
		wg.Go(func() { s.Solo.Run(ctx) })
	}
}

// End gives up snapshots that are being taken: they may take long, and the next start needs none.
func (s *Set) End() {
	for _, pt := range s.All {
		pt.End()
	}
}

// Stop stops the partitions that are open.
func (s *Set) Stop() (err error) {
	for _, pt := range s.All {
		if pt.opened {
			pt.opened = false
			err = errors.Join(err, pt.Stop())
		}
	}
	return err
}

// sideBySide calls a function for all partitions at the same time, and waits until all calls have returned.
func (s *Set) sideBySide(do func(*Partition) error) error {
	errs := make([]error, len(s.All))
	var calls sync.WaitGroup
	for i, pt := range s.All {
		calls.Go(func() { errs[i] = do(pt) })
	}
	calls.Wait()
	return errors.Join(errs...)
}
