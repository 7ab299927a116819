package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/assembly"
)

func newConfigShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show the settings of a running node and the source of each value",
		Long: "Show the settings of a running node. SOURCE is where the current value comes from: the cluster, CONFIG SET, a\n" +
			"flag, an environment variable, the configuration file or the default. OVERRIDES is the value that would apply\n" +
			"otherwise. Secrets are not shown.",
		Example: "  millrace config show --addr 10.0.0.1:6379",
		Args:    noArgs,
	}
	show := newFlagGroup("Output")
	output := addOutput(cmd, show.Flags, assembly.Settings{})
	return clusterCommand(cmd, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		text, err := callBytes(c, "settings")
		if err != nil {
			return err
		}
		var s assembly.Settings
		if err := json.Unmarshal(text, &s); err != nil {
			return fmt.Errorf("parse the reply: %w", err)
		}
		return output.write(cmd.OutOrStdout(), s, settingsTable(&s))
	}, show)
}

func newConfigReset() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "reset setting",
		Short: "Undo CONFIG SET for a setting",
		Long: "Undo CONFIG SET for a setting. The setting reverts to the value that the node's flags, environment variables\n" +
			"and configuration file specified at startup. A cluster-wide setting is reset on all nodes.",
		Example: "  millrace config reset backup-to",
		Args:    wantArgs(1, 1),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		return manage(c, cmd, args[0]+": reset to its configured value", "settings", "reset", args[0])
	})
}

// settingsTable returns a table with a row for each setting.
func settingsTable(s *assembly.Settings) string {
	var b strings.Builder // writing to it never fails
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "SETTING\tVALUE\tSOURCE\tOVERRIDES")
	for i := range s.Settings {
		s, instead := &s.Settings[i], ""
		if s.InsteadOf != nil {
			instead = fmt.Sprintf("%s (%s)", cell(s.InsteadOf.Value), sourceCell(s.InsteadOf.From))
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", s.Setting, cell(s.Value), sourceCell(s.From), orDash(instead))
	}
	t.Flush()
	return b.String()
}

// cell formats a value as a single-line table cell. An empty value is shown as "".
func cell(text string) string {
	if text == "" {
		return `""`
	}
	return strings.TrimSuffix(jsonbytes.Printable(strings.ReplaceAll(text, "\n", " ")), "\n")
}

// sourceCell formats the source of a setting. JSON output keeps the promised value "data folder".
func sourceCell(from string) string {
	if from == "data folder" {
		return "data directory"
	}
	return cell(from)
}
