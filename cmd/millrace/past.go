package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/backup"
	"github.com/millrace-io/millrace/internal/backup/archive"
	"github.com/millrace-io/millrace/internal/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/offline"
	"github.com/millrace-io/millrace/storage/vfs"
)

// archiveFlags are the flags of the settings that commands need which read backups.
func archiveFlags(more ...string) []config.FlagGroup {
	return config.Flags(append(more, "backup-key-file", "backup-chain")...)
}

// placeAt returns a place of backups, with the keys that the settings name.
func placeAt(address string, c *config.Config) (archive.Place, error) {
	keys, err := backup.ReadKeys(c.BackupKeyFile)
	return archive.Place{Address: address, Keys: keys, Options: store.Options{FS: vfs.OS(), Writer: strings.ToLower(rand.Text()[:8])}}, err
}

// isPlace reports whether an address is that of a folder, here or in a bucket, and not of a file.
func isPlace(ctx context.Context, address string) bool {
	in, name, err := store.At(address)
	if err != nil || address == "-" || name == "" || !store.InBucket(address) {
		return err == nil && name == ""
	}
	file, err := in.Open(ctx, name)
	absent := errors.Is(err, fs.ErrNotExist)
	if err == nil {
		absent = file.Size() == 0 // SeaweedFS answers so for a prefix
		_ = file.Close()          // nothing was read
	}
	return absent && !strings.HasSuffix(name, ".backup")
}

// archiveAt returns the archive at a place.
func archiveAt(ctx context.Context, address string, c *config.Config) (*archive.Archive, error) {
	place, err := placeAt(address, c)
	if err != nil {
		return nil, err
	}
	return place.Find(ctx, c.BackupChain)
}

// past is the flags that name a moment of an archive.
type past struct{ at, before string }

func (p *past) flags() config.FlagGroup {
	group := newFlagGroup("Which moment of an archive")
	group.Flags.StringVar(&p.at, "at", "", "the last moment up to this `time`: 14:32:10, \"2026-12-22 14:32:10\", 2026-12-22T13:32:10Z, 5m for so long ago, or now")
	group.Flags.StringVar(&p.before, "before", "", "the last moment without this `entry` of the log, as millrace log dump names it: 0/48213")
	return group
}

func (p *past) given() bool { return p.at != "" || p.before != "" }

func (p *past) target() (t offline.Target, err error) {
	switch {
	case p.at != "" && p.before != "":
		return t, usageError{errors.New("give --at or --before, not both")}
	case p.before != "":
		partition, index, _ := strings.Cut(p.before, "/")
		number, err := strconv.ParseUint(partition, 10, 32)
		if t.Index, _ = strconv.ParseUint(index, 10, 64); err != nil || t.Index == 0 {
			return t, usageError{fmt.Errorf("--before must be a partition and an index, as 0/48213, not %q", p.before)}
		}
		t.Partition = uint32(number)
	case p.at != "" && p.at != "now":
		t.At, _, err = parseTime(p.at, time.Now())
	}
	return t, err
}

// parseTime reads the value of --at. span is how long the time is that it names: a minute for 14:32. A time of the day is the last one before now.
func parseTime(text string, now time.Time) (at time.Time, span time.Duration, err error) {
	if ago, err := time.ParseDuration(text); err == nil {
		return now.Add(-ago.Abs()), ago.Abs(), nil
	}
	text = strings.Join(strings.Fields(strings.Replace(text, "T", " ", strings.Count(text[:min(len(text), 11)], "T"))), " ")
	zone := now.Location()
	if rest, found := strings.CutSuffix(text, " UTC"); found {
		text, zone = rest, time.UTC
	}
	for _, form := range []struct {
		layout string
		span   time.Duration
	}{{"15:04:05", time.Second}, {"15:04", time.Minute}} {
		for _, offset := range []string{"", "Z07:00"} {
			if at, err = time.ParseInLocation("2006-01-02 "+form.layout+offset, text, zone); err == nil {
				return at, form.span, notAfter(at, now)
			}
			for _, day := range []time.Time{now.In(zone), now.In(zone).AddDate(0, 0, -1)} {
				if at, err = time.ParseInLocation("2006-01-02 "+form.layout+offset, day.Format(time.DateOnly)+" "+text, zone); err == nil && notAfter(at, now) == nil {
					return at, form.span, nil
				}
			}
		}
	}
	return at, 0, usageError{fmt.Errorf("--at must be a time like 14:32, 14:32:10, \"2026-12-22 14:32:10\" or 2026-12-22T13:32:10Z, or 5m for so long ago, not %q", text)}
}

// notAfter refuses a time that has not come, which mostly is one of another time zone. The clocks of two machines may differ a little.
func notAfter(at, now time.Time) error {
	if at.After(now.Add(time.Minute)) {
		return usageError{fmt.Errorf("--at %s has not come yet: here it is %s", at.Format("2006-01-02 15:04:05 MST"), now.Format("2006-01-02 15:04:05 MST"))}
	}
	return nil
}

// open returns the bytes of a backup: of the file at an address, or of the moment that the flags name in the archive there. It says which
// moment that is on messages. scratch is as in offline.PastOptions.
func (p *past) open(cmd *cobra.Command, address string, c *config.Config, scratch string, messages io.Writer) (io.ReadCloser, error) {
	target, err := p.target()
	if err != nil {
		return nil, err
	}
	if !isPlace(cmd.Context(), address) {
		if p.given() {
			return nil, usageError{fmt.Errorf("--at and --before need the place of an archive, as backup-to names it, and %s is no folder", address)}
		}
		return openBackup(cmd, address, c)
	}
	defer untilInterrupt(cmd)()
	from, err := archiveAt(cmd.Context(), address, c)
	if err != nil {
		return nil, err
	}
	told := time.Now()
	state, err := offline.GoBack(cmd.Context(), from, target, offline.PastOptions{Table: control.NewTable(), Scratch: scratch, Progress: func(at time.Time) {
		if time.Since(told) > 10*time.Second {
			told = time.Now()
			fmt.Fprintf(cmd.ErrOrStderr(), "the log is applied up to %s\n", at.Local().Format(time.DateTime))
		}
	}})
	if err != nil {
		return nil, cmp.Or(context.Cause(cmd.Context()), err)
	}
	for _, skipped := range state.Skipped {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: skipped %s. Used %s and the log after it instead\n", skipped, state.Backup)
	}
	fmt.Fprintln(messages, state)
	return state, nil
}
