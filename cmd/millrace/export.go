package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/migrate/export"
)

// exportCommand holds the flags of the export command.
type exportCommand struct {
	point         recoveryPoint
	cmd           *cobra.Command
	from, to      string
	match, reader string
	leaveOut      bool
	node          connection
}

func newExport() *cobra.Command {
	e := new(exportCommand)
	e.cmd = &cobra.Command{
		Use:   "export",
		Short: "Export keys to a Redis RDB file or to JSON Lines",
		Long: "Export a consistent point-in-time copy of a running node's keys to an RDB file, which Redis or Valkey loads at\n" +
			"startup. If the file name ends in .jsonl, write JSON Lines instead: one line per string, element and stream\n" +
			"entry. With --from, read the keys from a backup.\n\n" +
			"Data that the format cannot represent is omitted, and counted in the output. If that includes jobs, the export\n" +
			"fails without --leave-out. Each partition must fit in the memory of the machine that runs this command,\n" +
			"together with all topics except their cold entries.",
		Example: "  millrace export --addr 10.0.0.1:6379 --to dump.rdb\n  millrace export --from monday.backup --to dump.rdb --for 8.8\n" +
			"  millrace export --match 'orders:*' --to orders.jsonl",
		Args: noArgs,
	}
	what := newFlagGroup("Export")
	what.Flags.StringVar(&e.to, "to", "", "output `file`: a local path, s3://bucket/prefix/file, or - for standard output")
	what.Flags.StringVar(&e.from, "from", "", "backup `file` to read the keys from: a local path, s3://bucket/prefix/file, or - for standard input")
	what.Flags.StringVar(&e.match, "match", "*", "export only keys that match this glob `pattern`, as in KEYS; if repeated, the last one applies")
	what.Flags.StringVar(&e.reader, "for", "", "`version` of the Redis that loads the file (5 or later), or valkey, valkey-9.1 and so on, or jsonl "+
		"(default: any Redis from 7.0)")
	what.Flags.BoolVar(&e.leaveOut, "leave-out", false, "omit the delayed jobs, recurring jobs and waiting workflow steps that an RDB file "+
		"cannot hold, instead of failing")
	addFlags(e.cmd, append([]config.FlagGroup{what, e.point.flags(), e.node.flags()}, archiveFlags("addr")...))
	e.cmd.RunE = func(*cobra.Command, []string) error { return e.run() }
	return e.cmd
}

func (e *exportCommand) run() error {
	c, err := settings(e.cmd)
	if err != nil {
		return err
	}
	if strings.HasSuffix(e.to, ".jsonl") && e.reader == "" {
		e.reader = "jsonl"
	}
	o, err := export.For(e.reader)
	if err != nil {
		return usageError{fmt.Errorf("--for %w", err)}
	}
	o.Match = e.match
	o.AllJobs = !e.leaveOut
	place, err := destinationAt(e.cmd.Context(), e.to)
	if err != nil {
		return err
	}
	if place.isDir {
		return usageError{errors.New("--to is a directory: specify a file name, such as dump.rdb")}
	}
	from, err := e.source(c)
	if err != nil {
		return err
	}
	defer from.Close()
	var report *export.Report
	var point time.Time
	write := func(w io.Writer) (err error) {
		report, point, err = offline.Export(from, w, o)
		return err
	}
	name, messages := place.path, e.cmd.OutOrStdout()
	if place.in == nil {
		name, messages = "standard output", e.cmd.ErrOrStderr()
		err = write(e.cmd.OutOrStdout())
	} else {
		defer untilInterrupt(e.cmd)()
		_, err = store.Save(e.cmd.Context(), place.in, place.name, write)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(messages, "Exported to %s: %d keys and %d function libraries, as of %s.\n", name, report.Keys, report.Libraries, point.Local().Format(time.RFC3339))
	if lost := report.Lost(); lost != nil {
		fmt.Fprintf(messages, "Omitted or changed because the format does not support it:\n  %s\n", strings.Join(lost, "\n  "))
	}
	return nil
}

// source opens the backup that contains the keys: a file, or a stream from a running node.
func (e *exportCommand) source(c *config.Config) (io.ReadCloser, error) {
	if e.from == "" && e.point.given() {
		return nil, usageError{errors.New("--at and --before require --from with the location of an archive")}
	}
	if e.from != "" {
		from, err := e.point.open(e.cmd, e.from, c, "", e.cmd.ErrOrStderr())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.from, err)
		}
		return from, nil
	}
	conn, err := e.node.dial(e.cmd, c)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", e.node.addr(e.cmd, c), err)
	}
	from, to := io.Pipe()
	go func() {
		defer conn.Close()
		to.CloseWithError((&source{conn, e.node.addr(e.cmd, c), false}).copy(to, newProgress(e.cmd.ErrOrStderr(), 0)))
	}()
	return from, nil
}
