package main

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
)

func newRecover() *cobra.Command {
	var from []string
	var to string
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover from the permanent loss of a quorum, or of pack files",
		Long: "Create a new data directory from the surviving data directories of a cluster that has permanently lost its\n" +
			"quorum. The new directory contains all data of the old ones, and bootstraps a new cluster: start a node on it,\n" +
			"then join empty nodes to that node.\n\n" +
			"Also use it if a node cannot start because its log needs cold entries that are damaged. The command lists the\n" +
			"entries that are lost, and the consumer groups that may receive entries again.\n\n" +
			"The old directories are not modified. Pass --dir once for each of them: each partition is recovered from its\n" +
			"most up-to-date log.",
		Example: "  millrace recover --dir /var/lib/millrace --to /var/lib/millrace-new\n" +
			"  millrace recover --dir /mnt/node1 --dir /mnt/node3 --to /var/lib/millrace",
		Args: noArgs,
	}
	flags := newFlagGroup("Recovery")
	flags.Flags.StringArrayVar(&from, "dir", nil, "surviving data `directory` of the old cluster; can be repeated")
	flags.Flags.StringVar(&to, "to", "", "data `directory` to create, which must be new or empty")
	addFlags(cmd, append([]config.FlagGroup{flags}, config.Flags("databases")...))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := settings(cmd)
		switch {
		case err != nil:
			return err
		case len(from) == 0:
			return usageError{errors.New("--dir is required: specify a surviving data directory")}
		case to == "":
			return usageError{errors.New("--to is required: specify the path of the new data directory")}
		}
		defer untilInterrupt(cmd)()
		stderr := cmd.ErrOrStderr()
		made, err := assembly.Recover(cmd.Context(), assembly.Outside{}, c, from, to, c.NewLogger(stderr, isTerminal(stderr)))
		if err != nil {
			return err
		}
		_, err = io.WriteString(cmd.OutOrStdout(), made.String())
		return err
	}
	return cmd
}
