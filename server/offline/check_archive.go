package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/backup"
	"github.com/millrace-io/millrace/internal/backup/archive"
	"github.com/millrace-io/millrace/internal/backup/chain"
)

// maxFaults is how many faults of an archive are named.
const maxFaults = 20

// ArchiveContent is what an archive holds.
type ArchiveContent struct {
	Chain     string      `json:"chain"`
	Cluster   string      `json:"cluster"` // that has written the last file
	Backups   int         `json:"backups"`
	First     uint64      `json:"first_file"`
	Last      uint64      `json:"last_file"`
	Bytes     int64       `json:"bytes"`   // of these files
	BackTo    time.Time   `json:"back_to"` // the earliest moment to which a restore can go
	UpTo      time.Time   `json:"up_to"`   // the last one
	Gaps      []time.Time `json:"gaps"`    // behind each a restore can go on from the next backup
	Takeovers []time.Time `json:"takeovers"`
	Damage    []string    `json:"damage"`
}

// String describes the archive to an operator.
func (c *ArchiveContent) String() string {
	var b strings.Builder
	at := func(t time.Time) string { return t.Local().Format(time.RFC3339) }
	fmt.Fprintf(&b, "chain       %s\ncluster     %s\nbackups     %d\nfiles       %d to %d, %d bytes\nback to     %s\nup to       %s\n",
		c.Chain, c.Cluster, c.Backups, c.First, c.Last, c.Bytes, at(c.BackTo), at(c.UpTo))
	for _, t := range c.Gaps {
		fmt.Fprintf(&b, "gap         from %s to the next backup\n", at(t))
	}
	for _, t := range c.Takeovers {
		fmt.Fprintf(&b, "takeover    %s\n", at(t))
	}
	for _, text := range c.Damage {
		fmt.Fprintf(&b, "damaged     %s\n", text)
	}
	if len(c.Damage) == 0 {
		b.WriteString("The archive is whole.\n")
	}
	return b.String()
}

// ExamineArchive reads all backups of an archive with their packs, and all files of its chain. With damage it returns the content, and an error.
func ExamineArchive(ctx context.Context, a *archive.Archive) (*ArchiveContent, error) {
	c := &ArchiveContent{Chain: a.ID, Gaps: []time.Time{}, Takeovers: []time.Time{}, Damage: []string{}}
	oldest, err := a.Oldest(ctx)
	if err == nil {
		c.BackTo, err = oldest.Log.Time, c.readChain(ctx, a, oldest.Log.File)
	}
	if err == nil {
		err = c.readBackups(ctx, a)
	}
	switch {
	case err != nil:
		return nil, err
	case len(c.Damage) > 0:
		return c, errors.New("the archive is damaged: a restore can go up to a damaged file, and on from the next sound backup. MILLRACE BACKUP NOW makes one")
	}
	return c, nil
}

// fault notes what is wrong with a file. It returns an error that says nothing of the file.
func (c *ArchiveContent) fault(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, backup.ErrKey) || errors.Is(err, backup.ErrNewer) {
		return err
	}
	if len(c.Damage) < maxFaults {
		c.Damage = append(c.Damage, err.Error())
	}
	return nil
}

// readChain reads the files from the first one on that a backup needs.
func (c *ArchiveContent) readChain(ctx context.Context, a *archive.Archive, first uint64) error {
	l, err := a.List(ctx, first-1)
	if err != nil {
		return err
	}
	c.First, c.Last, c.Bytes = first, max(l.Last, first), l.Bytes
	var before *chain.Head
	for number := c.First; number <= c.Last; number++ {
		f, err := a.Read(ctx, number, before)
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("file %d: %w", number, archive.ErrMissing)
		}
		if err != nil {
			if before = nil; c.fault(ctx, err) != nil {
				return err
			}
			continue
		}
		if f.Gap != "" && before != nil {
			c.Gaps = append(c.Gaps, before.Reached.Time)
		}
		if f.TakesOver() {
			c.Takeovers = append(c.Takeovers, f.Time)
		}
		before, c.Cluster, c.UpTo = &f.Head, f.Cluster, f.Reached.Time
	}
	return nil
}

func (c *ArchiveContent) readBackups(ctx context.Context, a *archive.Archive) error {
	names, err := a.Backups(ctx)
	for _, name := range names {
		if err := examine(ctx, a, name.String()); errors.Is(err, fs.ErrNotExist) { // the schedule has removed it since
			continue
		} else if err != nil && c.fault(ctx, fmt.Errorf("%s: %w", name, err)) != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.Backups++
	}
	return err
}

func examine(ctx context.Context, a *archive.Archive, name string) error {
	file, err := a.OpenBackup(ctx, name)
	if err != nil {
		return err
	}
	defer file.Close()
	alone, err := a.Alone(ctx, file)
	if err != nil {
		return err
	}
	defer alone.Close()
	_, err = ExamineBackup(alone)
	return err
}
