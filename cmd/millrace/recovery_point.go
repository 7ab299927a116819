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
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// archiveFlags returns the flags of the settings needed to read backups, plus those named in more.
func archiveFlags(more ...string) []config.FlagGroup {
	return config.Flags(append(more, "backup-key-file", "backup-chain")...)
}

// placeAt returns the backup location at address, with the configured decryption keys.
func placeAt(address string, c *config.Config) (archive.Location, error) {
	keys, err := backup.ReadKeys(c.BackupKeyFile)
	return archive.Location{Address: address, Keys: keys, Options: store.Options{FS: vfs.OS(), Buckets: bucket.Open, Writer: strings.ToLower(rand.Text()[:8])}}, err
}

// isLocation reports whether an address refers to a directory, local or in a bucket, rather than a file.
func isLocation(ctx context.Context, address string) bool {
	in, name, err := store.At(address, bucket.Open)
	if err != nil || address == "-" || name == "" || !store.InBucket(address) {
		return err == nil && name == ""
	}
	file, err := in.Open(ctx, name)
	absent := errors.Is(err, fs.ErrNotExist)
	if err == nil {
		absent = file.Size() == 0 // SeaweedFS returns an empty file for a prefix
		_ = file.Close()          // nothing was read
	}
	return absent && !strings.HasSuffix(name, ".backup")
}

// archiveAt returns the archive at a location.
func archiveAt(ctx context.Context, address string, c *config.Config) (*archive.Archive, error) {
	place, err := placeAt(address, c)
	if err != nil {
		return nil, err
	}
	return place.Find(ctx, c.BackupChain)
}

// recoveryPoint holds the flags that select a recovery point in an archive.
type recoveryPoint struct{ at, before string }

func (p *recoveryPoint) flags() config.FlagGroup {
	group := newFlagGroup("Point-in-time recovery")
	group.Flags.Var((*nonEmpty)(&p.at), "at", "use the last recovery point at or before this `time`: 14:32:10, \"2026-12-22 14:32:10\", "+
		"2026-12-22T13:32:10Z, a Unix time, an entry ID, 5m or 1d ago, or now")
	group.Flags.Var((*nonEmpty)(&p.before), "before", "use the last recovery point before this log `position`, as printed by millrace log "+
		"dump, such as 0/48213")
	return group
}

// nonEmpty is a string flag that rejects an empty value, such as that of an unset shell variable.
type nonEmpty string

func (e *nonEmpty) String() string { return string(*e) }
func (e *nonEmpty) Type() string   { return "string" }

func (e *nonEmpty) Set(value string) error {
	if value == "" {
		return errors.New("the value is empty: omit the flag for the latest recovery point")
	}
	*e = nonEmpty(value)
	return nil
}

func (p *recoveryPoint) given() bool { return p.at != "" || p.before != "" }

func (p *recoveryPoint) target() (t offline.Target, err error) {
	switch {
	case p.at != "" && p.before != "":
		return t, usageError{errors.New("--at and --before cannot be combined")}
	case p.before != "":
		partition, index, _ := strings.Cut(p.before, "/")
		number, err := strconv.ParseUint(partition, 10, 32)
		t.Index, _ = strconv.ParseUint(index, 10, 64)
		if err != nil || t.Index == 0 {
			return t, usageError{fmt.Errorf("--before must be a partition and a log index, such as 0/48213, not %q", p.before)}
		}
		t.Partition = uint32(number)
	case p.at != "" && !strings.EqualFold(strings.TrimSpace(p.at), "now"):
		t.At, _, err = parseTime(p.at, time.Now())
	}
	return t, err
}

// open returns the contents of a backup: either the file at address, or the state at the selected recovery point of the archive at
// address. It prints the recovery point to messages. scratch is the directory for temporary files; see offline.PastOptions.
func (p *recoveryPoint) open(cmd *cobra.Command, address string, c *config.Config, scratch string, messages io.Writer) (io.ReadCloser, error) {
	target, err := p.target()
	if err != nil {
		return nil, err
	}
	if !isLocation(cmd.Context(), address) {
		if p.given() {
			return nil, usageError{fmt.Errorf("--at and --before require the location of an archive (as in backup-to), but %s is not a directory", address)}
		}
		return openBackup(cmd, address, c)
	}
	defer untilInterrupt(cmd)()
	from, err := archiveAt(cmd.Context(), address, c)
	if err != nil {
		return nil, err
	}
	reported := time.Now()
	state, err := offline.RestoreToPoint(cmd.Context(), from, target, offline.PastOptions{Table: control.NewTable(), Scratch: scratch, Progress: func(at time.Time) {
		if time.Since(reported) > 10*time.Second {
			reported = time.Now()
			fmt.Fprintf(cmd.ErrOrStderr(), "replayed the log up to %s\n", at.Local().Format(time.DateTime))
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
