package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Target selects a recovery point. The zero value selects the latest one in the archive.
type Target struct {
	At time.Time // selects the last recovery point at or before this time
	// Index, if not 0, identifies an entry in Partition's log, and selects the last recovery point before that entry.
	Partition uint32
	Index     uint64

	steps uint32 // the clock steps before At; see resolve
}

// resolve locates At among the steps of the cluster's clock.
func (t *Target) resolve(ctx context.Context, in *archive.Archive) error {
	if t.At.IsZero() {
		return nil
	}
	files, err := in.List(ctx, 0)
	if err != nil {
		return err
	}
	for number := files.Last; number >= max(files.First, 1); number-- {
		switch h, err := in.Head(ctx, number); {
		case err == nil:
			t.steps = h.StepsAt(t.At)
			return nil
		case !errors.Is(err, chain.ErrDamaged) && !errors.Is(err, fs.ErrNotExist): // the replay reports those if it needs the file
			return err
		}
	}
	return nil
}

// includesTime reports whether a time that was read after the given number of clock steps is not after the target.
func (t Target) includesTime(at time.Time, steps uint32) bool {
	return t.At.IsZero() || cmp.Or(cmp.Compare(steps, t.steps), at.Compare(t.At)) <= 0
}

func (t Target) includes(m chain.Moment) bool {
	if t.Index > 0 {
		return m.At[t.Partition] < t.Index
	}
	return t.includesTime(m.Time, m.Steps)
}

func (t Target) includesEntry(e *chain.Entry) bool {
	if t.Index > 0 {
		return e.Index < t.Index
	}
	return t.includesTime(timeOf(e), replication.LogEntry(*e).ClockSteps())
}

// timeOf returns the time of an entry. An entry without commands has the earliest possible time.
func timeOf(e *chain.Entry) time.Time {
	ms, _ := replication.EachLogged(replication.LogEntry(*e), nil, nil)
	return time.UnixMilli(ms)
}

// Past is the state of a cluster at a recovery point, readable as a backup file.
type Past struct {
	io.ReadCloser
	Time    time.Time
	Backup  string // name of the base backup
	Files   int
	LeftOut string // the first client command after the recovery point; empty if there is none
	Gap     bool   // a gap in the archive stopped the replay before the target
	// Skipped lists the newer backups that could not be read, each with the reason.
	Skipped []string
}

// String describes the recovery point that was reached.
func (p *Past) String() string {
	text := "recovery point: " + overview.Timestamp(p.Time)
	switch {
	case p.Gap:
		return text + "; the archive has a gap from that time until its next backup"
	case p.LeftOut == "":
		return text + "; the archive has no later command"
	}
	return text + "; the first excluded command is " + p.LeftOut
}

// PastOptions configure RestoreToPoint.
type PastOptions struct {
	Table *commands.Table
	// Scratch is the parent of a temporary directory that holds cold entries until Close. If empty, the system default is used.
	Scratch string
	// Progress, if not nil, is called with the time that the replay has reached.
	Progress func(time.Time)
}

// maxFallbacks is how many unreadable backups RestoreToPoint skips. Older ones most likely share the cause, such as a corrupt pack.
const maxFallbacks = 5

// backupError is the error of a backup that can't be read.
type backupError struct {
	name  string
	cause error
}

func (e *backupError) Error() string { return e.name + ": " + e.cause.Error() }
func (e *backupError) Unwrap() error { return e.cause }

// RestoreToPoint restores a recovery point from the newest readable backup before it and the log after that backup. All partitions are in
// memory meanwhile.
func RestoreToPoint(ctx context.Context, from *archive.Archive, to Target, o PastOptions) (*Past, error) {
	if err := to.resolve(ctx, from); err != nil {
		return nil, err
	}
	unusable := archive.Unusable{}
	var first error
	for range maxFallbacks + 1 {
		b, err := backupBefore(ctx, from, to, unusable)
		if err != nil {
			return nil, cmp.Or(first, err)
		}
		past, err := replayFrom(ctx, from, b, to, o)
		if unreadable, ok := errors.AsType[*backupError](err); ok && ctx.Err() == nil {
			unusable[b.Name] = unreadable.cause
			first = cmp.Or(first, err)
			continue
		}
		if err != nil {
			return nil, errors.Join(first, err)
		}
		for _, name := range slices.Sorted(maps.Keys(unusable)) {
			past.Skipped = append(past.Skipped, fmt.Sprintf("%s: %v", name, unusable[name]))
		}
		if past.Gap && len(past.Skipped) > 0 {
			return nil, errors.Join(fmt.Errorf("%s. The previous backup can be replayed only up to %s, where the archive has a gap: use --at to "+
				"restore to that time",
				strings.Join(past.Skipped, "; "), overview.Timestamp(past.Time)), past.Close())
		}
		return past, nil
	}
	return nil, first
}

func replayFrom(ctx context.Context, from *archive.Archive, b *archive.Backup, to Target, o PastOptions) (*Past, error) {
	ctx, cancel := context.WithCancel(ctx)
	r, err := newReplay(ctx, b, o)
	if err != nil {
		cancel()
		return nil, err
	}
	end := func() error {
		cancel()
		return r.close()
	}
	w := &walk{replay: r, to: to, steps: b.Log.Steps, pending: map[uint32][]chain.Entry{}, Past: Past{Backup: b.Name, Time: b.Log.Time}}
	if err := r.loadBackup(ctx, from, b); err != nil {
		_ = end() // err is the cause
		return nil, &backupError{b.Name, err}
	}
	err = w.run(ctx, from, b.Log.File, o.Progress)
	if err == nil {
		w.ReadCloser, err = r.asBackup(w.Time, end)
	}
	if err != nil {
		return nil, errors.Join(err, end())
	}
	return &w.Past, nil
}

func backupBefore(ctx context.Context, from *archive.Archive, to Target, except archive.Unusable) (*archive.Backup, error) {
	b, err := from.NewestExcept(ctx, func(l *backup.Link) bool {
		m := chain.Moment{Time: l.Time, At: chain.Positions{}, Steps: l.Steps}
		for _, p := range l.Partitions {
			m.At[p.Number] = p.Index
		}
		_, has := m.At[to.Partition]
		gone := !has && slices.ContainsFunc(l.Partitions, func(p backup.Linked) bool { return p.Number > to.Partition })
		return to.includes(m) && !(to.Index > 0 && gone)
	}, except)
	if !errors.Is(err, archive.ErrNone) {
		return b, err
	}
	oldest, err := from.Oldest(ctx)
	if err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("the requested recovery point is too old: the earliest one in the archive is %s", overview.Timestamp(oldest.Log.Time))
}

// lookaheadFiles is how many non-empty files are read after the recovery point, to find the first excluded command.
const lookaheadFiles = 3

// walk iterates over the files of the archived log and replays them.
type walk struct {
	*replay
	Past
	to      Target
	pending map[uint32][]chain.Entry // entries read but not yet applied
	steps   uint32                   // the clock steps before Time
	arrived bool                     // the replay has reached the target
	met     bool                     // the target's entry has been read
}

func (w *walk) run(ctx context.Context, from *archive.Archive, number uint64, progress func(time.Time)) error {
	var before *chain.Head
	for further := 0; further <= lookaheadFiles && w.LeftOut == "" && !w.Gap; number++ {
		f, err := from.Read(ctx, number, before)
		if errors.Is(err, fs.ErrNotExist) {
			err = from.Ended(ctx, number)
			if err == nil {
				break
			}
		}
		if err == nil {
			err = w.applyFile(f)
		}
		if err != nil && w.arrived {
			break // everything up to the target is applied
		} else if err != nil {
			return fmt.Errorf("%w. The archive is intact up to %s", err, overview.Timestamp(w.Time))
		}
		before = &f.Head
		if w.arrived && !f.Idle() {
			w.LeftOut, further = w.firstPending(), further+1
		}
		if progress != nil {
			progress(w.Time)
		}
	}
	if w.to.Index > 0 && !w.met {
		return fmt.Errorf("the archive has no log entry %d/%d after backup %s", w.to.Partition, w.to.Index, w.Backup)
	}
	if w.LeftOut == "" {
		w.LeftOut = w.firstPending()
	}
	return nil
}

// applyFile applies a file's entries up to the target.
func (w *walk) applyFile(f *chain.File) error {
	if f.Gap != "" && !w.at.Covers(f.Reached.At) {
		w.Gap = !w.arrived
		w.arrived = true
		if !w.Gap {
			return errors.New(f.Gap)
		}
		return nil
	}
	if f.Level > feature.Newest && !w.arrived {
		return fmt.Errorf("archive file %d was written by Millrace %s: use that version or a later one", f.Number, f.Version)
	}
	for _, s := range f.Partitions {
		kept := slices.DeleteFunc(w.pending[s.Number], func(e chain.Entry) bool { return e.Index > s.After }) // a promotion may discard entries
		w.pending[s.Number] = append(kept, slices.DeleteFunc(f.Entries[s.Number], func(e chain.Entry) bool { return e.Index <= w.at[s.Number] })...)
		w.met = w.met || s.Number == w.to.Partition && s.Last >= w.to.Index
	}
	for _, m := range f.Moments {
		if w.arrived || !m.At.Covers(w.at) { // the backup may be newer than this recovery point
			continue
		}
		if err := w.advanceTo(m, f.EachEntryIsAMoment()); err != nil {
			return fmt.Errorf("file %d: %w", f.Number, err)
		}
	}
	if !w.arrived {
		w.Files++
		w.arranged = w.arranged || f.Arranged
	}
	maps.DeleteFunc(w.pending, func(number uint32, _ []chain.Entry) bool { return f.Stretch(number) == nil })
	return nil
}

// advanceTo applies the entries up to a recovery point, or up to the target if that comes first.
func (w *walk) advanceTo(m chain.Moment, byEntry bool) error {
	w.arrived = !byEntry && !w.to.includes(m)
	if w.arrived {
		return nil
	}
	due := map[uint32][]chain.Entry{}
	for number, index := range m.At {
		list, n := w.pending[number], 0
		if err := w.expect(number, list, index); err != nil {
			return err
		}
		for n < len(list) && list[n].Index <= index && !w.arrived {
			w.arrived = byEntry && !w.to.includesEntry(&list[n])
			if !w.arrived {
				n++
			}
		}
		due[number], w.pending[number] = list[:n], list[n:]
	}
	if err := w.apply(due); err != nil {
		return err
	}
	at := m.Time
	if byEntry {
		at = w.time()
	}
	if at.After(w.Time) || byEntry && len(due[0]) > 0 || m.Steps > w.steps {
		w.Time, w.steps = at, m.Steps
	}
	return nil
}

// firstPending returns the earliest unapplied client command.
func (w *walk) firstPending() (text string) {
	var first time.Time
	for _, list := range w.pending {
		for i := range list {
			e := &list[i]
			if words := firstCommand(e); words != "" {
				if at := timeOf(e); text == "" || at.Before(first) {
					text, first = words, at
				}
				break
			}
		}
	}
	return text
}
