package server

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/server/certs"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/offline"
)

// What Examine, ExamineBackup, Recover and SavedKeys return, and what Restore and DumpLog are asked for.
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

// Check examines a data folder, and writes what it found to w as text.
func Check(dir string, w io.Writer) error { return offline.Check(dir, w) }

// Examine reads everything in a data folder, and verifies every checksum. The error says what is damaged, in which file
// and where, and what can be done; the findings then have what was read all the same. They are nil when the folder
// can't be opened. Examine changes nothing in the folder.
func Examine(dir string) (*Findings, error) { return offline.Examine(dir) }

// DumpLog writes the commands in the log of a data folder as text, in the order in which they are
// on disk. It changes nothing in the folder.
func DumpLog(dir string, o DumpOptions, w io.Writer) error { return offline.DumpLog(dir, o, w) }

// ExamineBackup reads a whole backup. An error says what is wrong with it.
func ExamineBackup(from io.Reader) (*BackupContent, error) { return offline.ExamineBackup(from) }

// Restore makes the data folder dir of a new node, which begins a new cluster, from a backup. dir must not exist yet, or
// be empty. After an error there is no such folder.
func Restore(from io.Reader, dir string, o RestoreOptions) (*BackupContent, error) {
	return offline.Restore(from, dir, o)
}

// SavedKeys returns the keys of a backup whose names match the pattern, and the moment of the backup. Keys past their deadline
// are left out. It reads to the end first: a damaged backup has no keys.
func SavedKeys(from io.Reader, pattern string) ([]SavedKey, time.Time, error) {
	return offline.SavedKeys(from, pattern)
}

// Recover makes the data folder to of a new node, which begins a new cluster, from the folders of nodes that are left of
// an old one. Each partition goes to the end of the newest log that there is. The old folders are only read. After an
// error, or when ctx ends before, there is no new folder. o is the machine that has the folders; its zero value is this one.
func Recover(ctx context.Context, o Outside, c *config.Config, from []string, to string, logger *slog.Logger) (*Recovery, error) {
	o = o.withDefaults()
	return offline.Recover(ctx, offline.RecoverOptions{
		FS: o.FS, Table: o.Table, Logger: logger, Dial: o.Dial, Databases: c.Databases,
		TLS: func() (*tls.Config, error) { return certs.ForCluster(c) },
	}, from, to)
}
