package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

func newClusterSyncClock() *cobra.Command {
	own := newFlagGroup("Clock")
	yes := own.Flags.BoolP("yes", "y", false, "do not ask for confirmation")
	return clusterCommand(&cobra.Command{
		Use:   "sync-clock",
		Short: "Set the partitions' clocks to the system time",
		Long: "Step the clock of every partition to the system time on which a majority of the nodes agree. Use it after a\n" +
			"wrong system clock was corrected, also on a standalone node. Leases, backoffs and rate limits keep their\n" +
			"remaining durations. Key deadlines and delayed jobs keep their absolute times, so a step forward can expire\n" +
			"data. If the command is interrupted, run it again.",
		Example: "  millrace cluster sync-clock",
		Args:    noArgs,
	}, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		steps, err := call(c, "syncclock", "dryrun").Int64Slice()
		if err != nil {
			return err
		}
		if len(steps) == 0 {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "all partitions already have the system time")
			return err
		}
		effect := "sets the time back, so existing keys expire and delayed jobs run later by that much"
		for step := range slices.Chunk(steps, 2) {
			by := time.Duration(step[1]) * time.Millisecond
			fmt.Fprintf(cmd.OutOrStdout(), "partition %d is %s the system time\n", step[0], display.Offset(-by))
			if by > 0 {
				effect = "sets the time forward, and deletes the keys and entries whose TTL or MAXAGE ends in the skipped period"
			}
		}
		if err := confirmEffect(cmd, *yes, effect); err != nil {
			return err
		}
		return manage(c, cmd, "all partitions now have the system time", "syncclock")
	}, own)
}
