package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/playground"
	"github.com/millrace-io/millrace/server/config"
)

func newPlayground() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "playground",
		Short: "Start a temporary cluster on this machine",
		Long: "Start a cluster on 127.0.0.1. A node that you kill is restarted after a few\n" +
			"seconds. Ctrl-C stops the cluster, and deletes its data.",
		Args: noArgs,
	}
	o := playground.Options{Nodes: 3, Partitions: 1, Port: 7601, RestartAfter: 3 * time.Second}
	flags := newFlagGroup("Options")
	flags.Flags.Var(numberFlag(&o.Nodes, 1, 9), "nodes", "nodes to start")
	flags.Flags.Var(numberFlag(&o.Partitions, 1, 256), "partitions", "partitions of the cluster")
	flags.Flags.Var(numberFlag(&o.Port, 0, 63000), "port", "first client port, or 0 for free ports; each node also uses its port plus 100 and 2000")
	flags.Flags.Var(lengthFlag(&o.RestartAfter), "restart-after", "`duration` for which a killed node stays down")
	addFlags(cmd, []config.FlagGroup{flags})
	cmd.RunE = func(*cobra.Command, []string) (err error) {
		o.Out = cmd.OutOrStdout()
		o.Program, err = os.Executable()
		if err != nil {
			return err
		}
		survivePipe()
		defer untilInterrupt(cmd)()
		return playground.Run(cmd.Context(), o)
	}
	return cmd
}
