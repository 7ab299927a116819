package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
)

func newCheck(check func(string) (*offline.Findings, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [file]",
		Short: "Verify a data directory, a backup or an archive",
		Long: "Verify every checksum in a data directory, summarize its contents, and report the file and offset of any\n" +
			"corruption. The directory is not modified, and must not be in use by a node.\n\n" +
			"Given a file, verify that backup instead. Given a backup-to location, verify the archive there and all its\n" +
			"backups.",
		Example: "  millrace check --dir /var/lib/millrace\n  millrace check monday.backup\n  millrace check monday.backup --output json\n  millrace check s3://bucket/prefix",
		Args:    wantArgs(0, 1),
	}
	show := newFlagGroup("Output")
	output := addOutput(cmd, show.Flags, offline.Findings{})
	output.withFile(cmd, offline.BackupContent{})
	output.withArchive(cmd, offline.ArchiveContent{})
	addFlags(cmd, append([]config.FlagGroup{show}, archiveFlags("dir")...))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := settings(cmd)
		switch {
		case err != nil:
			return err
		case len(args) == 1 && isLocation(cmd.Context(), args[0]):
			return checkArchive(cmd, args[0], c, output)
		case len(args) == 1:
			return checkBackup(cmd, args[0], c, output)
		}
		found, err := check(c.Dir)
		if found == nil {
			return err
		}
		return errors.Join(err, output.write(cmd.OutOrStdout(), found, found.String()))
	}
	return cmd
}

// checkBackup verifies a backup, and prints its contents if it is complete.
func checkBackup(cmd *cobra.Command, path string, c *config.Config, o *output) error {
	from, err := openBackup(cmd, path, c)
	if err != nil {
		return err
	}
	defer from.Close()
	content, err := offline.ExamineBackup(from)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return o.write(cmd.OutOrStdout(), content, content.String()+"The backup is intact.\n")
}

// checkArchive verifies a whole archive and prints its contents.
func checkArchive(cmd *cobra.Command, address string, c *config.Config, o *output) error {
	in, err := archiveAt(cmd.Context(), address, c)
	if errors.Is(err, archive.ErrNone) && !store.InBucket(address) {
		err = fmt.Errorf("%w. To check a data directory, use --dir", err)
	}
	var content *offline.ArchiveContent
	if err == nil {
		content, err = offline.ExamineArchive(cmd.Context(), in)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", address, err)
	}
	if content == nil {
		return err
	}
	return errors.Join(err, o.write(cmd.OutOrStdout(), content, content.String()))
}
