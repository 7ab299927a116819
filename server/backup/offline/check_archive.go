package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
)

// maxDamageReports limits how many corrupt files of an archive are reported.
const maxDamageReports = 20

// ArchiveContent summarizes an archive.
type ArchiveContent struct {
	Chain     string      `json:"chain"`
	Cluster   string      `json:"cluster"` // the cluster that wrote the last file
	Backups   int         `json:"backups"`
	First     uint64      `json:"first_file"`
	Last      uint64      `json:"last_file"`
	Bytes     int64       `json:"bytes"`   // total size of the archived log's files
	BackTo    time.Time   `json:"back_to"` // the earliest recovery point
	UpTo      time.Time   `json:"up_to"`   // the latest recovery point
	Gaps      []time.Time `json:"gaps"`    // the start of each gap in the archived log; recovery points resume at the next backup
	Takeovers []time.Time `json:"takeovers"`
	Damage    []string    `json:"damage"`
	Lost      []string    `json:"lost"` // missing log files that a later backup covers

	holes []hole
	last  chain.Head // of the newest intact file
}

// hole is a range of missing files in the archived log.
type hole struct{ first, last uint64 }

func (h hole) String() string {
	if h.first == h.last {
		return fmt.Sprintf("file %d", h.first)
	}
	return fmt.Sprintf("files %d to %d", h.first, h.last)
}

// String describes the archive to an operator.
func (c *ArchiveContent) String() string {
	var b strings.Builder
	at := func(t time.Time) string { return t.Local().Format(time.RFC3339) }
	fmt.Fprintf(&b, "chain       %s\ncluster     %s\nbackups     %d\nfiles       %d to %d, %d bytes\nearliest    %s\nlatest      %s\n",
		c.Chain, c.Cluster, c.Backups, c.First, c.Last, c.Bytes, at(c.BackTo), at(c.UpTo))
	for _, t := range c.Gaps {
		fmt.Fprintf(&b, "gap         from %s to the next backup\n", at(t))
	}
	for _, t := range c.Takeovers {
		fmt.Fprintf(&b, "promotion   %s\n", at(t))
	}
	for _, text := range c.Damage {
		fmt.Fprintf(&b, "damaged     %s\n", text)
	}
	for _, text := range c.Lost {
		fmt.Fprintf(&b, "lost        %s\n", text)
	}
	switch {
	case len(c.Damage) > 0:
	case len(c.Lost) > 0:
		b.WriteString("Some archive files are missing. A later backup covers them, so the latest state can be restored.\n")
	default:
		b.WriteString("The archive is intact.\n")
	}
	return b.String()
}

// ExamineArchive verifies all backups of an archive, their packs, and all files of the archived log. On corruption it returns both the
// content and an error.
func ExamineArchive(ctx context.Context, a *archive.Archive) (*ArchiveContent, error) {
	c := &ArchiveContent{Chain: a.ID, Gaps: []time.Time{}, Takeovers: []time.Time{}, Damage: []string{}, Lost: []string{}}
	oldest, err := a.Oldest(ctx)
	if err == nil {
		c.BackTo, err = oldest.Log.Time, c.readChain(ctx, a, oldest.Log.File)
	}
	if err != nil {
		return nil, err
	}
	intact, err := c.readBackups(ctx, a)
	if err != nil {
		return nil, err
	}
	c.classifyHoles(intact)
	if len(c.Damage) > 0 {
		return c, errors.New("the archive is damaged: recovery points between a damaged file and the next intact backup cannot be restored; run " +
			"MILLRACE BACKUP NOW to create a new backup")
	}
	return c, nil
}

// recordFileError records err as corruption and returns nil. It returns errors that don't indicate corruption unchanged.
func (c *ArchiveContent) recordFileError(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, backup.ErrKey) || errors.Is(err, backup.ErrNewer) {
		return err
	}
	c.addDamage(err.Error())
	return nil
}

func (c *ArchiveContent) addDamage(text string) {
	if len(c.Damage) < maxDamageReports {
		c.Damage = append(c.Damage, text)
	}
}

func (c *ArchiveContent) addMissing(number uint64) {
	if n := len(c.holes); n > 0 && c.holes[n-1].last == number-1 {
		c.holes[n-1].last = number
		return
	}
	c.holes = append(c.holes, hole{number, number})
}

// classifyHoles reports each range of missing files as damage, unless an intact backup starts after it. In that case the range is
// reported as lost, and only moves the earliest recovery point forward, as in the cluster's status.
func (c *ArchiveContent) classifyHoles(intact []*backup.Link) {
	from := c.First
	for _, h := range c.holes {
		if earliestFrom(intact, h.last+1) == nil {
			c.addDamage(fmt.Sprintf("%v: %v", h, archive.ErrMissing))
			continue
		}
		c.Lost = append(c.Lost, h.String())
		from = h.last + 1
	}
	if earliest := earliestFrom(intact, from); earliest != nil {
		c.BackTo = c.last.EarliestSince(earliest.Time, earliest.Steps)
	}
}

// earliestFrom returns the link of the earliest backup whose replay starts at or after the given file number, or nil.
func earliestFrom(links []*backup.Link, number uint64) (earliest *backup.Link) {
	for _, l := range links {
		if l.File >= number && (earliest == nil || cmp.Or(cmp.Compare(l.Steps, earliest.Steps), l.Time.Compare(earliest.Time)) < 0) {
			earliest = l
		}
	}
	return earliest
}

// readChain verifies the files of the archived log, starting at first, the earliest file that a backup needs.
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
			c.addMissing(number)
			before = nil
			continue
		}
		if err != nil {
			before = nil
			if c.recordFileError(ctx, err) != nil {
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
		c.last = f.Head
		before, c.Cluster, c.UpTo = &f.Head, f.Cluster, f.Reached.Time
	}
	return nil
}

// readBackups verifies all backups. For each intact backup of this archive, it returns where the archived log continues.
func (c *ArchiveContent) readBackups(ctx context.Context, a *archive.Archive) (intact []*backup.Link, err error) {
	names, err := a.Backups(ctx)
	for _, name := range names {
		link, err := examine(ctx, a, name.String())
		switch {
		case errors.Is(err, fs.ErrNotExist): // pruned concurrently
			continue
		case err != nil:
			if err := c.recordFileError(ctx, fmt.Errorf("%s: %w", name, err)); err != nil {
				return nil, err
			}
		case link != nil && link.Chain == a.ID:
			intact = append(intact, link)
		}
		c.Backups++
	}
	return intact, err
}

// examine verifies a backup, and returns where the archived log continues after it, or nil if the backup does not record that.
func examine(ctx context.Context, a *archive.Archive, name string) (*backup.Link, error) {
	file, err := a.OpenBackup(ctx, name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	head, whole, err := backup.Peek(file)
	if err != nil {
		return nil, err
	}
	alone, err := a.SelfContained(ctx, whole)
	if err != nil {
		return nil, err
	}
	defer alone.Close()
	_, err = ExamineBackup(alone)
	return head.Log, err
}
