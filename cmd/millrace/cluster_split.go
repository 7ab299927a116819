package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func newClusterSplit() *cobra.Command {
	own := newFlagGroup("Split")
	dryRun := own.Flags.Bool("dry-run", false, "only check, and fail if there are warnings")
	yes := own.Flags.Bool("yes", false, "do not ask for confirmation after warnings")
	return clusterCommand(&cobra.Command{
		Use:   "split partition [slot]",
		Short: "Split a partition in two",
		Long: "Split a partition online: its hash slots from the given slot upward migrate to a new partition. Without a\n" +
			"slot, about half of its data (by size) migrates. After the split, transactions, scripts and MSET on keys in\n" +
			"both partitions fail with CROSSSLOT. If clients have recently run such commands, it prints warnings first, and\n" +
			"in a terminal asks for confirmation. Use millrace cluster merge to undo a split.",
		Example: "  millrace cluster split 0\n  millrace cluster split 2 12000",
		Args:    wantArgs(1, 2),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		warnings, err := call(c, "checksplit", args...).StringSlice()
		if err != nil && (*dryRun || c.Err() != nil) {
			return err
		}
		if err != nil { // the user may be allowed only to split
			fmt.Fprintln(cmd.ErrOrStderr(), "Warning: recent commands were not checked:", err)
		}
		if len(warnings) > 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "Warning:\n  "+strings.Join(warnings, "\n  "))
		}
		switch {
		case len(warnings) > 0 && *dryRun:
			return errors.New("the split may break clients")
		case len(warnings) > 0 && !*yes && declines(cmd, "Split anyway?"):
			return errors.New("partition not split")
		case *dryRun:
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "no recent command uses keys that this split would separate")
			return err
		}
		return manage(c, cmd, "split started"+seeStatus, "split", args...)
	}, own)
}
