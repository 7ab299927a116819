package main

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

const seeStatus = ": follow its progress with millrace cluster status"

func newClusterMerge() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "merge partition",
		Short: "Merge a partition into its neighbor",
		Long: "Merge a partition online: all its hash slots migrate to the partition with the preceding slot range or, if\n" +
			"there is none, to the partition with the following range. The source partition first moves to the nodes of the\n" +
			"target partition.",
		Example: "  millrace cluster merge 2",
		Args:    wantArgs(1, 1),
	}, forwardTo("merge", "merge started"+seeStatus))
}

func newClusterCancel() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:     "cancel",
		Short:   "Cancel a split or merge",
		Long:    "Cancel the split or merge in progress. Hash slots that have already migrated stay in the target partition.",
		Example: "  millrace cluster cancel",
		Args:    noArgs,
	}, forwardTo("cancel", "operation canceled: no more slots will migrate"))
}

func newClusterPlace() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "place partition [node-id...]",
		Short: "Move the replicas of a partition to specific nodes",
		Long: "Move the replicas of a partition to the given nodes, online. The partition stays pinned to these nodes until\n" +
			"one of them is lost. Without a node-id, return the partition to automatic placement. A new placement replaces\n" +
			"the previous one, even while replicas are still moving.",
		Example: "  millrace cluster place 2 5f1c22d07a9be431 77c2a1f0e09b4d10 e09b4d1077c2a1f0",
		Args:    wantArgs(1, 1+maxNodes),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		err := manage(c, cmd, "placement scheduled"+seeStatus, "place", args...)
		if err == nil && len(args) == 2 {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: the partition will have a single replica, so losing that node's disk loses its data")
		}
		return err
	})
}

// maxNodes is the maximum number of nodes in a cluster.
const maxNodes = 1024

// partitionTable returns a table of the partitions.
func partitionTable(all []overview.Leader) string {
	var b strings.Builder // writing to it never fails
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "PARTITION\tSLOTS\tSIZE\tREPLICAS (LEADER FIRST)\tSTATE")
	short := func(id string) string { return id[:min(len(id), 6)] }
	for i := range all {
		l := &all[i]
		var nodes []string
		for _, id := range l.Holders() {
			nodes = append(nodes, short(id))
		}
		if l.Everywhere && len(nodes) > 3 {
			nodes = []string{nodes[0], "and all others"}
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\n", l.Partition, l.HasSlots(), display.Bytes(l.Bytes), orDash(strings.Join(nodes, " ")), cell(l.State(short)))
	}
	t.Flush()
	return b.String()
}
