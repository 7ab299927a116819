package server

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Result types of Examine, ExamineBackup, Recover and SavedKeys, and option types of Restore and DumpLog.
type (
	Findings           = offline.Findings
	FoundSegment       = offline.FoundSegment
	FoundGroup         = offline.FoundGroup
	FoundTail          = offline.FoundTail
	FoundSnapshot      = offline.FoundSnapshot
	FoundMember        = offline.FoundMember
	BackupContent      = offline.BackupContent
	Recovery           = offline.Recovery
	RecoveredPartition = offline.RecoveredPartition
	SavedKey           = offline.SavedKey
	RestoreOptions     = offline.RestoreOptions
	DumpOptions        = offline.DumpOptions
)

// Check examines a data directory, and writes its findings to w as text.
func Check(dir string, w io.Writer) error { return offline.Check(dir, w) }

// Examine reads an entire data directory, and verifies every checksum. It does not modify the directory. The error describes what is
// damaged, in which file and at which offset, and what can be done; the findings still cover everything that was read. They are nil if
// the directory cannot be opened.
func Examine(dir string) (*Findings, error) { return offline.Examine(dir) }

// DumpLog writes the commands in a data directory's log to w as text, in on-disk order. It does not modify the directory.
func DumpLog(dir string, o DumpOptions, w io.Writer) error { return offline.DumpLog(dir, o, w) }

// ExamineBackup reads and verifies an entire backup.
func ExamineBackup(from io.Reader) (*BackupContent, error) { return offline.ExamineBackup(from) }

// Restore creates the data directory dir from a backup, for a new node that bootstraps a new cluster. dir must be empty or not exist.
// After an error the directory does not exist.
func Restore(from io.Reader, dir string, o RestoreOptions) (*BackupContent, error) {
	return offline.Restore(from, dir, o)
}

// SavedKeys returns the keys in a backup that match the pattern, and the time of the backup. It omits expired keys. It reads the whole
// backup first, and returns no keys if the backup is damaged. A matching topic is an error, because it has no DUMP format.
func SavedKeys(from io.Reader, pattern string) ([]SavedKey, time.Time, error) {
	return offline.SavedKeys(from, pattern)
}

// Recover creates the data directory to from the surviving directories of an old cluster, for a new node that bootstraps a new
// cluster. Each partition is recovered to the end of its newest log. The old directories are not modified. After an error, or if ctx
// ends first, the new directory does not exist. o is the environment that has the directories; its zero value is the local machine.
func Recover(ctx context.Context, o Outside, c *config.Config, from []string, to string, logger *slog.Logger) (*Recovery, error) {
	o = o.withDefaults()
	fs, _ := vfs.Watch(o.FS) // so that an error that passes loses no entry
	return offline.Recover(ctx, offline.RecoverOptions{
		FS: fs, Table: o.Table, Logger: logger, Dial: o.Dial, Databases: c.Databases,
		TLS: func() (*tls.Config, error) { return certs.ForCluster(c) },
	}, from, to)
}
