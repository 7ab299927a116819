package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// withDefaultWait sets the default of a command's --wait flag to d.
func withDefaultWait(d time.Duration, cmd *cobra.Command) *cobra.Command {
	wait := cmd.Flags().Lookup("wait")
	wait.DefValue = d.String()
	_ = wait.Value.Set(wait.DefValue) // cannot fail: durations round-trip
	return cmd
}

func newClusterPromote() *cobra.Command {
	var force, newArchive bool
	how := newFlagGroup("Promotion")
	how.Flags.BoolVar(&force, "force", false, "promote even if the old primary is still accepting writes; writes that it has not archived are lost")
	how.Flags.BoolVar(&newArchive, "new-archive", false, "promote although the archive is lost, and start a new archive; the old primary is not fenced")
	return withDefaultWait(10*time.Minute, clusterCommand(&cobra.Command{
		Use:   "promote",
		Short: "Promote a standby to primary",
		Long: "Promote a standby cluster or standalone node to primary. Afterward, point your clients to the new primary.\n\n" +
			"In a switchover, after millrace cluster demote on the old primary, promotion takes seconds and loses no data.\n" +
			"In a failover, the standby waits up to 75 s, until the old primary's next archive file is overdue, and rejects\n" +
			"the promotion if that file arrives. With backup-log-within, it also waits until the old primary has stopped\n" +
			"accepting writes.",
		Example: "  millrace cluster promote --addr 10.1.0.1:6379",
		Args:    noArgs,
	}, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		var args []string
		switch {
		case force && newArchive:
			return usageError{errors.New("--force and --new-archive cannot be combined")}
		case force:
			args = []string{"force"}
		case newArchive:
			args = []string{"newarchive"}
		}
		printed := make(chan struct{})
		long := time.AfterFunc(5*time.Second, func() {
			defer close(printed)
			fmt.Fprintln(cmd.ErrOrStderr(), "waiting to confirm that the old primary has stopped")
		})
		text, err := call(c, "promote", args...).Text()
		if !long.Stop() {
			<-printed
		}
		if err == nil {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
		}
		return err
	}, how))
}

func newClusterDemote() *cobra.Command {
	return withDefaultWait(3*time.Minute, clusterCommand(&cobra.Command{
		Use:   "demote",
		Short: "Demote a primary to standby",
		Long: "Demote a primary cluster or standalone node to standby. It stops accepting writes, writes its last archive\n" +
			"file, and then follows the archive. No cluster accepts writes until you promote one: another standby, or this\n" +
			"one again.",
		Example: "  millrace cluster demote --addr 10.0.0.1:6379\n  millrace cluster promote --addr 10.1.0.1:6379",
		Args:    noArgs,
	}, forwardTo("demote", "all writes are archived, and this cluster is now a standby: promote the cluster that should become the primary")))
}
