package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/storage/vfs"
)

// BackupContent summarizes a backup.
type BackupContent struct {
	Moment     time.Time `json:"moment"`
	Version    string    `json:"version"`
	Level      uint32    `json:"level"` // the feature level that a version must support to restore it
	Cluster    string    `json:"cluster"`
	Partitions int       `json:"partitions"`
	Databases  int       `json:"databases"`
	Keys       int       `json:"keys"`
	Streams    int       `json:"streams"`
	Entries    uint64    `json:"entries"`
	Pending    int       `json:"pending"` // pending entries of all consumer groups
	Users      int       `json:"users"`
	Overdue    int       `json:"overdue"` // expired keys, which the first start deletes
	Due        int       `json:"due"`     // scheduled entries that are due, which the first start adds
}

// String describes the content to an operator.
func (c *BackupContent) String() string {
	text := fmt.Sprintf("time        %s\nversion     %s\nlevel       %d\ncluster     %s\npartitions  %d\nkeys        %d\nstreams     %d, with %d entries\npending     %d\nusers       %d\n",
		c.Moment.Local().Format(time.RFC3339), c.Version, c.Level, c.Cluster, c.Partitions, c.Keys, c.Streams, c.Entries, c.Pending, c.Users)
	if c.Overdue > 0 {
		text += fmt.Sprintf("expired     %d keys, which the first start deletes\n", c.Overdue)
	}
	if c.Due > 0 {
		text += fmt.Sprintf("due         %d scheduled entries, which the first start adds\n", c.Due)
	}
	return text
}

// ExamineBackup reads and verifies a whole backup. The error describes any corruption.
func ExamineBackup(from io.Reader) (*BackupContent, error) {
	return readBackup(from, readOptions{packs: tiered.NewImport(nil)})
}

// readOptions specify what readBackup does with each partition.
type readOptions struct {
	ttlShift time.Duration  // added to all expiry times
	packs    *tiered.Import // receives the packs
	// load receives the other sections and returns the state that they encode. If load is nil, they are restored in memory only.
	load func(partition int, index uint64, r replication.SectionReader) (*keyspace.State, error)
	use  func(*keyspace.State) error // receives the state with its packs; may be nil

	committed uint64 // see completeBroadcast
}

func (opts *readOptions) partition(number int, index uint64, from *backup.Reader) (state *keyspace.State, err error) {
	r := keyspace.Postpone(opts.packs.Without(from, backup.KindPack), opts.ttlShift.Milliseconds())
	if opts.load == nil {
		state, err = fsm.StateIn(r)
	} else {
		state, err = opts.load(number, index, r)
	}
	if err == nil {
		err = opts.packs.Adopt(state)
		if errors.Is(err, tiered.ErrMissing) {
			err = fmt.Errorf("%w: cold entries of a stream are missing", backup.ErrDamaged)
		}
	}
	if err == nil {
		completeBroadcast(state, &opts.committed)
	}
	if err == nil && opts.use != nil {
		err = opts.use(state)
	}
	return state, err
}

// completeBroadcast runs a command for all partitions that an earlier state has committed, and this one has only
// prepared. It must be called for each state, starting with that of partition 0.
func completeBroadcast(state *keyspace.State, committed *uint64) {
	b := state.Broadcast().Value()
	*committed = max(*committed, b.Committed)
	if b.Prepared() {
		commands.CompleteBroadcast(control.NewTable(), state, *committed)
	}
}

func readBackup(from io.Reader, opts readOptions) (*BackupContent, error) {
	b, err := backup.NewReader(from)
	if err != nil {
		return nil, err
	}
	h := b.Head()
	if h.PacksIn != "" {
		return nil, fmt.Errorf("the backup's cold entries are in the directory %.80q next to it: specify the backup file in its original "+
			"location, not a copy", h.PacksIn)
	}
	if h.Level > feature.Newest {
		return nil, fmt.Errorf("the backup was written by Millrace %s: use that version or a later one", h.Version)
	}
	c := BackupContent{Moment: h.Moment, Version: h.Version, Level: h.Level, Cluster: h.Cluster, Partitions: h.Partitions, Databases: h.Databases}
	counts := newCensus(c)
	for i := 0; ; i++ {
		number, index, err := b.Partition()
		if err == io.EOF && i == h.Partitions {
			return counts.total(), nil
		}
		if err == io.EOF || err == nil && number != i {
			err = fmt.Errorf("%w: partition %d of %d is missing", backup.ErrDamaged, i, h.Partitions)
		}
		if err != nil {
			return nil, err
		}
		state, err := opts.partition(number, index, b)
		if err != nil {
			return nil, fmt.Errorf("partition %d: %w", number, err)
		}
		counts.add(state)
	}
}

// RestoreOptions specify how a restored directory differs from the backup.
type RestoreOptions struct {
	Partitions int  // 0 keeps the backup's partition count
	TTLFromNow bool // keys keep the TTL that remained at the time of the backup
}

// Restore creates the data directory dir, for the first node of a new cluster, from a backup. dir must be absent or empty. After an
// error no new directory exists.
func Restore(from io.Reader, dir string, o RestoreOptions) (content *BackupContent, err error) {
	head, from, err := backup.Peek(from)
	if err != nil {
		return nil, err
	}
	var ttlShift time.Duration
	if o.TTLFromNow {
		ttlShift = max(0, time.Since(head.Moment)) // if this machine's clock is behind, the new node's clock resumes at the backup's time
	}
	partitions := cmp.Or(o.Partitions, min(head.Arranged, config.MaxPartitions), head.Partitions)
	err = createDir(vfs.OS(), dir, partitions, func(f *newDir) error {
		f.packs.AtLevel(head.Level)
		if partitions != head.Partitions || head.Arranged > 0 {
			content, err = repartition(from, ttlShift, f, partitions)
			return err
		}
		content, err = readBackup(from, readOptions{ttlShift: ttlShift, packs: f.packs, load: func(partition int, index uint64, r replication.SectionReader) (*keyspace.State, error) {
			return f.seed(partition, index, func(w replication.SectionWriter) error { return replication.CopySections(w, r) })
		}})
		return err
	})
	return content, err
}

// repartition fills a directory whose partitions differ from those of the backup. It distributes the keys by hash slot. All states,
// without their packs, are in memory meanwhile.
func repartition(from io.Reader, ttlShift time.Duration, f *newDir, partitions int) (*BackupContent, error) {
	var states []*keyspace.State
	var last replication.Head
	content, err := readBackup(from, readOptions{ttlShift: ttlShift, packs: f.packs, load: func(_ int, _ uint64, r replication.SectionReader) (*keyspace.State, error) {
		head, err := replication.ReadHead(r)
		if err != nil {
			return nil, err
		}
		last = last.Later(head)
		state, err := keyspace.Restore(r)
		states = append(states, state)
		return state, err
	}})
	if err != nil {
		return nil, err
	}
	return content, f.distribute(states, last, partitions, func(int, uint16) bool { return true })
}

// distribute seeds all partitions with the keys of states. The first state holds the users. owns reports whether the state at an index
// owns a slot.
func (d *newDir) distribute(states []*keyspace.State, last replication.Head, partitions int, owns func(from int, slot uint16) bool) error {
	slots := routing.NewSlots(partitions)
	views := keyspace.Redistribute(states, partitions, func(from int, slot uint16) int {
		if !owns(from, slot) {
			return -1
		}
		return int(slots.Of(slot))
	})
	for i, view := range views {
		state, err := d.seed(i, last.Index, func(w replication.SectionWriter) error { return errors.Join(last.Write(w), view.Snapshot(w)) })
		if err == nil {
			err = d.packs.Adopt(state)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
