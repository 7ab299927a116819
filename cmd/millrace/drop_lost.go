package main

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/stats"
)

func newDropLost() *cobra.Command {
	own := newFlagGroup("Deletion")
	yes := own.Flags.BoolP("yes", "y", false, "do not ask for confirmation")
	known := own.Flags.Bool("known", false, "delete only the entries that are already known to be lost, without reading all pack files")
	cmd := clusterCommand(&cobra.Command{
		Use:   "drop-lost",
		Short: "Delete the cold entries that damaged pack files have made unreadable",
		Long: "Read all pack files of a running node or cluster, list the entries that no node can read, and delete them after confirmation.\n" +
			"If the archive or a backup may have them, the command first explains how to get them back.\n" +
			"No other entry is deleted, and no consumer group moves. Afterwards reads, trimming and backups work again.\n" +
			"In a cluster, all nodes must be up. See \"Damaged cold entries\" in the manual.",
		Example: "  millrace drop-lost",
		Args:    noArgs,
	}, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error { return dropLost(c, cmd, *yes, *known) }, own)
	setDefaultWait(cmd, "10m")
	return cmd
}

func dropLost(c *redisconn.Conn, cmd *cobra.Command, yes, known bool) error {
	var options []string
	if !known {
		options = append(options, "verify")
	}
	reply, err := callBytes(c, "lost", options...)
	if err != nil {
		return err
	}
	var lost stats.LostList
	if err := json.Unmarshal(reply, &lost); err != nil {
		return fmt.Errorf("decode the list of lost entries: %w", err)
	}
	out := cmd.OutOrStdout()
	for _, r := range lost.Ranges {
		fmt.Fprintf(out, "lost: %s of stream %q in database %d\n", r.IDs(), string(r.Stream), r.Database)
	}
	if err := lost.Incomplete(); err != nil {
		return err
	}
	if lost.Entries == 0 {
		_, err := fmt.Fprintln(out, "this node knows of no lost entries")
		return err
	}
	entries := display.Count(int(lost.Entries), "entry", "entries")
	if slices.ContainsFunc(lost.Ranges, func(r stats.LostRange) bool { return r.InLog }) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: a restart of the node would rebuild some or all of these entries from its log")
	}
	if lost.Copies != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: deletion may be avoidable, and also removes the entries from any standby. "+lost.Copies)
	}
	if i := slices.IndexFunc(lost.Ranges, func(r stats.LostRange) bool { return r.Compacted }); i >= 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: stream %q is compacted, so its consumers can keep outdated or deleted keys: "+
			"afterwards, add the current value or a tombstone for each key again\n", string(lost.Ranges[i].Stream))
	}
	if err := confirmEffect(cmd, yes, "deletes "+entries+" for good"); err != nil {
		return err
	}
	return manage(c, cmd, "deleted "+entries, "lost", "drop", lost.Digest)
}
