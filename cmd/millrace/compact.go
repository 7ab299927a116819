package main

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func newCompact() *cobra.Command {
	cmd := clusterCommand(&cobra.Command{
		Use:   "compact",
		Short: "Erase deleted stream entries from pack files, snapshots and the log",
		Long: "Rewrite the files that still hold deleted, trimmed or expired stream entries, on all nodes.\n" +
			"Clients can continue meanwhile. The command succeeds only if every node has finished; otherwise run it again.\n" +
			"Backups and the archive can still hold the entries: see \"Erasing data\" in the manual.",
		Example: "  millrace compact",
		Args:    noArgs,
	}, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		err := manage(c, cmd, "deleted entries are erased from all pack files, snapshots and logs", "compact")
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			return fmt.Errorf("compaction is not confirmed, so run it again: %w", err)
		}
		return err
	})
	setDefaultWait(cmd, "24h")
	return cmd
}

// setDefaultWait replaces the default of --wait.
func setDefaultWait(cmd *cobra.Command, duration string) {
	wait := cmd.Flags().Lookup("wait")
	wait.DefValue = duration
	_ = wait.Value.Set(duration) // a valid duration
}
