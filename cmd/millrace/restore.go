package main

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
)

func newRestore() *cobra.Command {
	var options offline.RestoreOptions
	var point recoveryPoint
	cmd := &cobra.Command{
		Use:   "restore file",
		Short: "Restore a backup or an archive to a new data directory",
		Long: "Create a new data directory from a backup. The directory must be new or empty, and is not created if the backup\n" +
			"is corrupt. Use - to read the backup from standard input. The restored directory bootstraps a new cluster:\n" +
			"start a node on it, then join empty nodes to that node.\n\n" +
			"The directory has as many partitions as the backup. --partitions changes that number, and requires the whole\n" +
			"backup to fit in memory.\n\n" +
			"Keys that have expired since the backup are deleted at the first start. With --ttl-from-now, each key instead\n" +
			"keeps the TTL that it had at the time of the backup.\n\n" +
			"For point-in-time recovery (requires backup-log), pass the backup-to location instead of a file. This restores\n" +
			"the latest recovery point of the archive, or the one that --at or --before selects. All data must fit in\n" +
			"memory.",
		Example: "  millrace restore monday.backup --dir /var/lib/millrace\n  millrace serve --dir /var/lib/millrace\n" +
			"  millrace restore monday.backup --dir /var/lib/millrace --partitions 8\n  millrace restore s3://bucket/prefix --at 14:32:10 --dir /var/lib/millrace",
		Args: wantArgs(1, 1),
	}
	flags := newFlagGroup("Restore")
	flags.Flags.Int("partitions", 0, "`number` of partitions (default: as many as in the backup)")
	flags.Flags.BoolVar(&options.TTLFromNow, "ttl-from-now", false, "give each key the TTL that it had at the time of the backup")
	addFlags(cmd, append([]config.FlagGroup{flags, point.flags()}, archiveFlags("dir")...))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := settings(cmd)
		if err != nil {
			return err
		}
		if err := offline.CheckNew(c.Dir); err != nil { // fail now, not after hours of log replay
			return fmt.Errorf("restore %s: %w", args[0], err)
		}
		from, err := point.open(cmd, args[0], c, nearestDir(c.Dir), cmd.OutOrStdout())
		if err != nil {
			return fmt.Errorf("restore %s: %w", args[0], err)
		}
		defer from.Close()
		if cmd.Flags().Changed("partitions") {
			options.Partitions = c.Partitions
		}
		defer untilInterrupt(cmd)()
		content, err := offline.Restore(interruptible{from, cmd.Context()}, c.Dir, options)
		if err != nil {
			return fmt.Errorf("restore %s: %w", args[0], err)
		}
		target := c.Dir
		if options.Partitions > 0 {
			target += fmt.Sprintf(" (partitions: %d)", options.Partitions)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%sEntries that consumer groups acknowledged after that time will be redelivered.\nRestored to %s. "+
			"Start the node with: millrace serve --dir %s\n", content, target, c.Dir)
		return err
	}
	return cmd
}

// nearestDir returns the nearest existing ancestor directory of path. It is used for temporary files, because its disk usually has
// enough free space, while that of the system's temporary directory may not.
func nearestDir(path string) string {
	for path = filepath.Dir(filepath.Clean(path)); !isDirectory(path) && path != filepath.Dir(path); {
		path = filepath.Dir(path)
	}
	return path
}
