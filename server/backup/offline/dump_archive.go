package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
)

// maxArgBytes is how much of an argument is printed. The payload of a RESTORE would fill the terminal.
const maxArgBytes = 1000

// DumpFilter selects the commands that DumpArchive and DumpFiltered print.
type DumpFilter struct {
	Since, Until time.Time // Until is exclusive; a zero time means unbounded
	Match        string    // key pattern; if empty, all commands match, including internal ones
	Full         bool      // do not truncate arguments
	Table        *commands.Table
}

// matches reports whether a command passes the filter. A command that affects all keys matches every pattern.
func (d *DumpFilter) matches(r *entry.Request) bool {
	if d.Match == "" {
		return true
	}
	if len(r.Args) > 1 && slices.Contains([]string{commands.TopicChange, commands.TopicDelete}, string(r.Args[0])) {
		return glob.Match(d.Match, string(r.Args[1]))
	}
	if prepared := commands.PreparedBy(r.Args); prepared != nil {
		return d.matches(&entry.Request{Args: prepared})
	}
	cmd, err := d.Table.Find(r.Args)
	if r.Internal || err != nil {
		return false
	}
	return slices.Contains([]string{"flushall", "flushdb", "swapdb"}, cmd.Name) ||
		slices.ContainsFunc(new(commands.Keys).Of(cmd, r.Args), func(k commands.Key) bool { return glob.Match(d.Match, string(topic.NameOf(r.Args[k.Index]))) })
}

// line is a command as DumpArchive prints it.
type line struct {
	at   time.Time
	text []byte
}

// lines appends a line for each matching command of an entry. A skip record matches every pattern.
func (d *DumpFilter) lines(to []line, partition uint32, e replication.LogEntry, s replication.Skipped) ([]line, error) {
	at := timeOf((*chain.Entry)(&e))
	if at.Before(d.Since) || !d.Until.IsZero() && !at.Before(d.Until) {
		return to, nil
	}
	discards := s.Describe(e.Index)
	_, err := replication.EachLogged(e, s, func(r *entry.Request, skipped bool) {
		if discards == "" && !d.matches(r) {
			return
		}
		text := fmt.Appendf(nil, "%d/%d  %s  ", partition, e.Index, at.Local().Format("2006-01-02 15:04:05.000"))
		if skipped {
			text = append(text, "skipped "...)
		}
		if r.Internal {
			text = append(text, "internal"...)
		} else {
			text = fmt.Appendf(text, "db %d", r.DB)
		}
		for _, word := range shownArgs(r) {
			shown := word
			if !d.Full {
				shown = word[:min(len(word), maxArgBytes)]
			}
			text = replication.AppendWords(text, [][]byte{shown})
			if len(shown) < len(word) {
				text = fmt.Appendf(text, "...(%d bytes)", len(word))
			}
		}
		if discards != "" {
			text = fmt.Appendf(text, "  # %s", discards)
		}
		to = append(to, line{at, append(text, '\n')})
	})
	return to, err
}

// shownArgs returns the arguments of a command, with the topic's name in place of each shard's key.
func shownArgs(r *entry.Request) [][]byte {
	args := make([][]byte, len(r.Args))
	for i, arg := range r.Args {
		args[i] = topic.NameOf(arg)
	}
	return args
}

// firstCommand returns the start of the first client command in an entry, or "" if there is none.
func firstCommand(e *chain.Entry) (text string) {
	const longest = 100
	_, _ = replication.EachLogged(replication.LogEntry(*e), nil, func(r *entry.Request, _ bool) { // an undecodable entry has no commands
		if text == "" && !r.Internal {
			text = string(replication.AppendWords(nil, shownArgs(r))[1:])
			if len(text) > longest {
				text = text[:longest] + "..."
			}
		}
	})
	return text
}

// DumpArchive writes the matching commands of an archive as text, sorted by time within each file. It returns the number of commands
// and the time of the last file read.
func DumpArchive(ctx context.Context, from *archive.Archive, s DumpFilter, w io.Writer) (shown int, upto time.Time, err error) {
	since, until := Target{At: s.Since}, Target{At: s.Until}
	if err := cmp.Or(since.resolve(ctx, from), until.resolve(ctx, from)); err != nil {
		return 0, upto, err
	}
	first, last, err := filesSince(ctx, from, since)
	for number := first; err == nil && number <= last; number++ {
		f, err := from.Read(ctx, number, nil)
		if errors.Is(err, fs.ErrNotExist) {
			err = from.Ended(ctx, number)
		}
		if err != nil || f == nil {
			return shown, upto, err
		}
		upto = f.Time
		lines, err := s.linesOf(f)
		if err != nil {
			return shown, upto, fmt.Errorf("file %d: %w", number, err)
		}
		if _, err := io.WriteString(w, annotation(&f.Head)); err != nil {
			return shown, upto, err
		}
		for _, l := range lines {
			if _, err := w.Write(l.text); err != nil {
				return shown, upto, err
			}
		}
		shown += len(lines)
		if !until.includesTime(f.Reached.Time.Add(-time.Second), f.Reached.Steps) {
			break
		}
	}
	return shown, upto, err
}

func (d *DumpFilter) linesOf(f *chain.File) (lines []line, err error) {
	for _, part := range f.Partitions {
		var skipped replication.Skipped
		for _, e := range f.Entries[part.Number] {
			skipped = skipped.With(replication.LogEntry(e))
		}
		for _, e := range f.Entries[part.Number] {
			if lines, err = d.lines(lines, part.Number, replication.LogEntry(e), skipped); err != nil {
				return nil, err
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.at.Compare(b.at) })
	return lines, nil
}

// annotation returns a comment line for an archive file that records a gap or a standby's promotion, and "" for any other file.
func annotation(h *chain.Head) string {
	at := h.Time.Local().Format(time.DateTime)
	switch {
	case h.Gap != "" && h.Number > 1:
		return fmt.Sprintf("# %s: gap in the archive; log entries are missing here\n", at)
	case h.TakesOver():
		return fmt.Sprintf("# %s: cluster %.40s was promoted to primary\n", at, h.Cluster)
	}
	return ""
}

// filesSince returns the first file that may hold an entry at or after since, and the last file.
func filesSince(ctx context.Context, from *archive.Archive, since Target) (first, last uint64, err error) {
	l, err := from.List(ctx, 0)
	if err != nil || l.Last == 0 {
		return 0, 0, cmp.Or(err, archive.ErrNone)
	}
	first = l.First
	for end := l.Last; first < end && !since.At.IsZero(); {
		middle := (first + end) / 2
		switch h, err := from.Head(ctx, middle); {
		case err == nil && since.includesTime(h.Time.Add(time.Second), h.Reached.Steps): // allow for clock skew between partitions
			first = middle + 1
		case err == nil, errors.Is(err, fs.ErrNotExist), errors.Is(err, chain.ErrDamaged): // the dump reports the error if it reaches this file
			end = middle
		default:
			return 0, 0, err
		}
	}
	return first, l.Last, nil
}

// DumpFiltered is like DumpLog, but prints only the matching commands, in the format of DumpArchive.
func DumpFiltered(dir string, s DumpFilter, w io.Writer) (shown int, err error) {
	skipped := skippedIn(dir)
	err = eachInLog(dir, func(_ *storage.DataDir, group log.GroupID, e replication.LogEntry) error {
		if group == 0 { // skip the Raft group of the cluster's metadata
			return nil
		}
		lines, err := s.lines(nil, uint32(group)-1, e, skipped[group])
		for _, l := range lines {
			if _, err := w.Write(l.text); err != nil {
				return err
			}
		}
		shown += len(lines)
		return err
	})
	return shown, err
}
