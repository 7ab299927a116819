package online

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/server/partitions/tiered"
)

const (
	// backupPart is the size of the parts in which a client reads a backup.
	backupPart = 1 << 20
	// backupsAtOnce limits the number of open backups, because each keeps old versions of overwritten data in memory.
	backupsAtOnce = 2
	// backupUnread is how long a backup stays open while no client reads it.
	backupUnread = time.Minute
)

var (
	errBackups  = fmt.Errorf("ERR %d backups are already in progress: try again later; an abandoned backup expires after a minute", backupsAtOnce)
	errNoBackup = errors.New("ERR no such backup: it has finished, or expired after a minute without reads")
)

// Cluster is the cluster that the node belongs to. membership.Observer documents the methods.
type Cluster interface {
	archiver.Cluster
	Topology() *commands.Topology
	RemotePartitions() map[uint64][]replication.PartitionID
	Describe(r *overview.Report, within time.Duration)
}

// Options holds the dependencies of Backups.
type Options struct {
	Live       *config.Live
	Disk       *disk.Disk
	Partitions *partitions.Set
	Cluster    Cluster                               // nil on a standalone node
	RPC        *rpc.Peers                            // nil on a standalone node
	Place      func(*config.Config) archive.Location // returns the configured backup location
	Role       *standby.Role
	Archiver   *archiver.Archiver
	Origin     uint64 // the node's ID
	RunID      string // distinguishes this process's backup IDs from those of other runs
	Program    string // the version of this binary
	Logger     *slog.Logger
}

// Backups makes a node's backups, both those that clients read and scheduled ones.
type Backups struct {
	Schedule *schedule.Schedule // makes the scheduled backups

	o         Options
	beginning syncx.Mutex // held while a backup captures the partitions' states, which may take seconds

	mu   sync.Mutex
	last int
	open map[string]*openBackup
}

// New returns the backups of a node. It returns an error if backup-to is invalid.
func New(o Options) (*Backups, error) {
	b := &Backups{o: o, beginning: syncx.NewMutex(), open: map[string]*openBackup{}}
	c := o.Live.Config()
	if c.BackupTo != "" {
		if _, err := b.openStore(c.BackupTo); err != nil {
			return nil, &config.Error{Origin: "backup-to", Reason: err.Error()}
		}
	}
	if o.RPC != nil {
		b.handle(o.RPC)
	}
	b.Schedule = schedule.New(schedule.Options{Cluster: o.Disk.DataDir.Node().ClusterID, Node: b, Open: b.openStore, Clock: o.Partitions.Now, Steps: b.clockSteps, Logger: o.Logger})
	b.Schedule.SetPlan(b.planOf(c))
	return b, nil
}

// openBackup is a backup that is being streamed to a client. It is written as fast as the client reads.
type openBackup struct {
	mu   sync.Mutex // serializes reads
	from *io.PipeReader
	end  *time.Timer // closes the backup when nobody reads it
}

// Begin opens a backup of all partitions at a consistent cut, and returns the ID with which Part reads it.
func (b *Backups) Begin(fast bool) (id string, err error) { return b.begin(fast, b.write) }

func (b *Backups) begin(fast bool, write func(io.Writer, *checkpoint, *pace) error) (id string, err error) {
	b.beginning.Lock()
	defer b.beginning.Unlock()
	if b.number() >= backupsAtOnce {
		return "", errBackups
	}
	states, err := b.takeCheckpoint(nil)
	if err != nil {
		return "", err
	}
	return b.offer(states, fast, write), nil
}

// offer opens a backup of the given states, and returns its ID.
func (b *Backups) offer(states *checkpoint, fast bool, write func(io.Writer, *checkpoint, *pace) error) (id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	id = b.o.RunID[:8] + "-" + strconv.Itoa(b.last)
	from, to := io.Pipe()
	open := &openBackup{from: from, end: time.AfterFunc(backupUnread, func() { b.close(id) })}
	b.open[id] = open
	b.o.Logger.Info("backup started", "id", id, "pauses", !fast)
	go func() { // ends when the reader is closed, or the process exits
		if fast {
			defer b.o.Disk.Pacer.Hurry(pacer.Backups)()
		}
		_ = to.CloseWithError(write(to, states, b.newPace()))
	}()
	return id
}

// write writes a backup of the given states.
func (b *Backups) write(to io.Writer, m *checkpoint, p *pace) error {
	defer b.keepRemote(m)()
	buffered := bufio.NewWriterSize(to, backupPart)
	w, err := backup.NewWriter(buffered, b.headOf(m))
	if err == nil {
		err = b.fill(w, m, p, nil)
	}
	if err != nil {
		return err
	}
	return buffered.Flush()
}

func (b *Backups) headOf(m *checkpoint) backup.Head {
	_, level := b.o.Partitions.Levels()
	node, all := b.o.Disk.DataDir.Node(), m.summary()
	return backup.Head{
		Version: b.o.Program, Level: level, Cluster: node.ClusterID, Node: node.ID, Partitions: len(all.Shares), Databases: b.o.Live.Config().Databases,
		Packs: all.Packs, Arranged: all.resharded(), Applied: all.Applied, Moment: time.Now().UTC().Truncate(time.Millisecond),
	}
}

// file is a backup that is being written.
type file interface {
	Partition(number int, index uint64) error
	replication.SectionWriter
	Close() error
}

// fill writes the states to w, and closes w. named is passed to tiered.WritePacks; it lets a backup reference a pack instead of
// embedding it.
func (b *Backups) fill(w file, m *checkpoint, p *pace, named func(pack []byte) bool) error {
	for i, s := range m.local {
		pack := func(b []byte) error { return p.of(w).Section(backup.KindPack, b) }
		if err := errors.Join(w.Partition(i, s.Index()), tiered.WritePacks(stateOf(s), named, pack)); err != nil {
			return err
		}
		if err := s.Write(p.of(w)); err != nil {
			return err
		}
		m.local[i] = replication.Checkpoint{} // release its memory
	}
	if err := b.copyRemote(w, m); err != nil {
		return err
	}
	return w.Close()
}

func stateOf(m replication.Checkpoint) *keyspace.View {
	return m.View().(interface{ State() *keyspace.View }).State()
}

func (b *Backups) number() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.open)
}

// Part returns the next part of a backup. After the last part it returns nil, and closes the backup.
func (b *Backups) Part(id string) ([]byte, error) {
	b.mu.Lock()
	open := b.open[id]
	b.mu.Unlock()
	if open == nil {
		return nil, errNoBackup
	}
	open.mu.Lock()
	defer open.mu.Unlock()
	open.end.Reset(backupUnread)
	part := make([]byte, backupPart)
	n, err := io.ReadFull(open.from, part)
	switch {
	case err == nil || errors.Is(err, io.ErrUnexpectedEOF):
		return part[:n], nil
	case errors.Is(err, io.EOF):
		b.close(id)
		return nil, nil
	}
	b.close(id)
	return nil, fmt.Errorf("ERR backup failed: %w", err)
}

func (b *Backups) close(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if open := b.open[id]; open != nil {
		open.end.Stop()
		_ = open.from.Close() // ends the goroutine that writes
		delete(b.open, id)
	}
}

// EndAll aborts the backups that clients are reading.
func (b *Backups) EndAll() {
	b.mu.Lock()
	ids := make([]string, 0, len(b.open))
	for id := range b.open {
		ids = append(ids, id)
	}
	b.mu.Unlock()
	for _, id := range ids {
		b.close(id)
	}
}
