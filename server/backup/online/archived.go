package online

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/schedule"
)

// Backup implements schedule.Node. With backup-log, the backup records where the archived log continues, and its packs are separate
// files.
func (b *Backups) Backup(ctx context.Context, name backup.Name, to io.Writer, moved func()) error {
	c := b.o.Live.Settled() // wait for a running CONFIG SET: the one that triggered this backup may also set backup-key
	linker := b.o.Archiver.Linker(ctx)
	if err := b.o.Archiver.Missing(); err != nil {
		return err
	}
	b.beginning.Lock()
	m, err := b.takeCheckpoint(ctx.Done())
	b.beginning.Unlock()
	if err != nil {
		return err
	}
	defer b.keepRemote(m)()
	h := b.headOf(m)
	h.Key, h.Log = c.BackupKey, b.link(ctx, linker, m)
	if h.Log == nil && name.Extra {
		return errors.New("timed out waiting for the archived log to reach the recovery point of this extra backup")
	}
	p := b.newPace()
	buffered := bufio.NewWriterSize(pacedWriter{to, p}, paceStep) // one section can take many steps
	if c.BackupLog && h.Packs {
		err = b.fillNamed(ctx, name, buffered, h, m, p, moved)
	} else if w, failed := backup.NewWriter(buffered, h); failed == nil {
		err = b.fill(w, m, p, nil)
	} else {
		err = failed
	}
	if err != nil {
		return err
	}
	return buffered.Flush()
}

// link returns where the archived log continues after the backup, or nil if that cannot be determined.
func (b *Backups) link(ctx context.Context, by *archiver.Linker, m *checkpoint) *backup.Link {
	all := m.summary()
	link := &backup.Link{Partitions: all.Ends, Arranged: all.Handed}
	link.Time, link.Steps = b.o.Partitions.ReadClock()
	if by == nil || slices.ContainsFunc(all.Ends, func(l backup.Linked) bool { return l.Term == 0 }) || !by.Link(ctx, link) {
		return nil
	}
	return link
}

func (b *Backups) fillNamed(ctx context.Context, name backup.Name, to io.Writer, h backup.Head, m *checkpoint, p *pace, moved func()) error {
	in, err := b.o.Place(b.o.Live.Config()).Open(name.Of)
	if err != nil {
		return err
	}
	w, err := in.NewWriter(ctx, to, name.String(), h, moved)
	if err != nil {
		return err
	}
	defer w.Wait()
	return b.fill(w, m, p, w.AddReference)
}

// Made implements schedule.Node.
func (b *Backups) Made(ctx context.Context, plan schedule.Plan, name backup.Name) error {
	b.o.Archiver.BackupMade()
	if name.Extra {
		return nil
	}
	c := b.o.Live.Settled()
	in, err := b.o.Place(c).Open(name.Of)
	if err != nil {
		return err
	}
	return in.Sweep(ctx, time.Now().Add(-max(plan.Every, time.Hour)), c.BackupLog)
}
