package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/config"
)

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Show and reset settings, or generate a configuration file",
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
		Short: "Convert a redis.conf or sentinel.conf to a Millrace YAML file",
		Long: "Print the YAML equivalent of a redis.conf, with comments that list the parameters that have no effect in\n" +
			"Millrace. The output includes any passwords in the file.\n\n" +
			"Conversion is optional: millrace redis-server and millrace serve --config accept a redis.conf unchanged.\n\n" +
			"For a sentinel.conf, print the settings with which the nodes of a cluster replace the Sentinels.",
		Example: "  millrace config from /etc/redis/redis.conf > millrace.yaml",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageError{fmt.Errorf("%s requires exactly one argument: the path of a redis.conf", cmd.CommandPath())}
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
