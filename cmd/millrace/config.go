package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/config"
)

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Show and reset settings, or print a file with all of them",
		Args:  noArgs,
		RunE:  showHelp,
	}
	cmd.AddCommand(newConfigShow(), newConfigReset(), newConfigFrom(), &cobra.Command{
		Use:     "sample",
		Short:   "Print a YAML file with all settings and their defaults",
		Example: "  millrace config sample > millrace.yaml",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprint(cmd.OutOrStdout(), config.Sample())
			return err
		},
	})
	return cmd
}

func newConfigFrom() *cobra.Command {
	return &cobra.Command{
		Use:   "from file",
		Short: "Print a redis.conf as a YAML file for Millrace",
		Long: "Print what a redis.conf means here, as a YAML file, with what has no effect. You need not convert it: redis-server and\n" +
			"serve --config take a redis.conf as it is. The output has the passwords of the file.",
		Example: "  millrace config from /etc/redis/redis.conf > millrace.yaml",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageError{fmt.Errorf("%s takes one file, a redis.conf", cmd.CommandPath())}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := config.FromRedisConf(args[0])
			if err == nil {
				_, err = fmt.Fprint(cmd.OutOrStdout(), text)
			}
			return err
		},
	}
}
