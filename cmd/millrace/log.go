package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
)

func newLog(dump func(string, offline.DumpOptions, io.Writer) error) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Inspect the write-ahead log of a data directory or an archive",
		Args:  noArgs,
		RunE:  showHelp,
	}
	cmd.AddCommand(newLogDump(dump))
	return cmd
}

func newLogDump(dump func(string, offline.DumpOptions, io.Writer) error) *cobra.Command {
	var o offline.DumpOptions
	var s logFilter
	cmd := &cobra.Command{
		Use:   "dump [archive]",
		Short: "Print the commands in the log, one per line",
		Long: "Print the commands in the write-ahead log of a data directory, one per line. The directory is not modified,\n" +
			"and must not be in use by a node. Given a backup-to location, print the commands in the archive there instead.\n\n" +
			"With an archive, --at or --match, each line starts with its log position, in the format that millrace restore\n" +
			"--before accepts. The output includes stored values, so treat it as sensitive.",
		Example: "  millrace log dump --dir /var/lib/millrace --from 1000 --to 1100\n  millrace log dump s3://bucket/prefix --at 14:32 --match 'orders*'",
		Args:    wantArgs(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := settings(cmd)
			if err != nil {
				return err
			}
			out := bufio.NewWriter(cmd.OutOrStdout())
			if len(args) == 0 && s == (logFilter{full: s.full}) {
				err = dump(c.Dir, o, out)
			} else {
				err = s.dump(cmd, args, c, out)
			}
			return errors.Join(err, out.Flush()) // flush even after an error, to show what was read before it
		},
	}
	flags := newFlagGroup("Filters")
	flags.Flags.Uint64Var(&o.From, "from", 0, "first log `index` to show")
	flags.Flags.Uint64Var(&o.To, "to", math.MaxUint64, "last log `index` to show")
	flags.Flags.Int64Var(&o.Group, "group", -1, "`number` of the Raft group to show, -1 for all")
	flags.Flags.Lookup("to").DefValue = "0" // hides the default in the help text, where the maximum would be confusing
	flags.Flags.StringVar(&s.at, "at", "", "show only the day, minute or second of this `time`, such as 14:32 or \"2026-12-22 14:32:10\"; 5m shows "+
		"the last five minutes")
	flags.Flags.DurationVar(&s.span, "for", 0, "length of the time range that starts at --at")
	flags.Flags.StringVar(&s.match, "match", "", "show only commands on keys that match this glob `pattern`, as in KEYS, and commands that delete all keys")
	flags.Flags.BoolVar(&s.full, "full", false, "with an archive, --at or --match, do not truncate arguments to 1,000 bytes")
	addFlags(cmd, append([]config.FlagGroup{flags}, archiveFlags("dir")...))
	return cmd
}

// logFilter holds the flags that select commands by time and key.
type logFilter struct {
	at, match string
	span      time.Duration
	full      bool
}

// dump writes the matching commands from the archive named in args, or else from the data directory.
func (f logFilter) dump(cmd *cobra.Command, args []string, c *config.Config, out io.Writer) (err error) {
	sought := offline.DumpFilter{Match: f.match, Full: f.full, Table: control.NewTable()}
	switch flags := cmd.Flags(); {
	case flags.Changed("from") || flags.Changed("to") || flags.Changed("group"):
		return usageError{errors.New("--from, --to and --group cannot be combined with an archive, --at, --for or --match")}
	case f.at == "" && f.span != 0:
		return usageError{errors.New("--for requires --at")}
	case f.at != "":
		var span time.Duration
		if sought.Since, span, err = parseTimeOrDay(f.at, time.Now()); err != nil {
			return err
		}
		sought.Until = sought.Since.Add(cmp.Or(f.span, span))
	}
	shown, upto := 0, time.Time{}
	if len(args) == 0 {
		shown, err = offline.DumpFiltered(c.Dir, sought, out)
	} else if from, failed := archiveAt(cmd.Context(), args[0], c); failed != nil {
		return fmt.Errorf("%s: %w", args[0], failed)
	} else {
		shown, upto, err = offline.DumpArchive(cmd.Context(), from, sought, out)
	}
	if shown == 0 && err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "No matching commands"+between(sought.Since, sought.Until)+".")
		if !upto.IsZero() && (sought.Until.IsZero() || upto.Before(sought.Until)) {
			fmt.Fprintln(cmd.ErrOrStderr(), "The archive currently ends at "+upto.Local().Format(time.DateTime)+". Writes take a few seconds to reach it.")
		}
	}
	return err
}

func between(since, until time.Time) string {
	if since.IsZero() {
		return ""
	}
	return " from " + since.Local().Format(time.DateTime) + " to " + until.Local().Format(time.DateTime+" MST")
}
