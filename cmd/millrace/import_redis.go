package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"

	"github.com/millrace-io/millrace/server/migrate/export"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// directory imports the data directory of a Redis.
func (i *importCommand) directory() error {
	files, err := redisimport.Find(i.from)
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	if dump := redisimport.NewerDump(i.from, files); dump != "" {
		i.notify("Warning: " + dump + " is newer than the AOF. The AOF is used, as in Redis with appendonly yes. If appendonly was off, the AOF is " +
			"stale: import the dump.rdb instead.")
	}
	return i.redis(files, redisimport.FileParts(files, i.watch))
}

func (i *importCommand) watch(file *os.File) io.ReadCloser { return watch(file, i.cmd.ErrOrStderr()) }

// file imports an RDB file or a single AOF. Input that cannot be read twice is first copied to a temporary file.
func (i *importCommand) file(from io.Reader) error {
	if info, err := os.Stat(i.from); i.from != "-" && err == nil && info.Mode().IsRegular() {
		if err := redisimport.CheckWhole(i.from); err != nil {
			return err
		}
		return i.redis([]string{i.from}, redisimport.FileParts([]string{i.from}, i.watch))
	}
	return i.temporary(func(to io.Writer) error {
		_, err := io.Copy(to, from)
		return err
	})
}

// lines imports the JSON lines of an export.
func (i *importCommand) lines(from io.Reader) error {
	i.extras = new(redisimport.Extras)
	return i.temporary(func(to io.Writer) error { return export.ConvertLines(to, from, i.extras.Add) })
}

// temporary calls write to fill a temporary file, and imports that file.
func (i *importCommand) temporary(write func(io.Writer) error) error {
	part, done, err := redisimport.TemporaryPart(i.from, write)
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	defer done()
	return i.redis([]string{i.from}, []redisimport.Part{part})
}

// withLimits calls do with the node and its limits. A dry run without --addr has no node, and uses the limits of the local settings.
func (i *importCommand) withLimits(do func(context.Context, redisimport.Limits, *redisimport.Node) error) error {
	if !i.dryRun || i.cmd.Flags().Changed("addr") {
		return i.withNode(func(ctx context.Context, node *redisimport.Node) error { return do(ctx, node.Limits, node) })
	}
	c := i.settings
	return do(i.cmd.Context(), redisimport.Limits{Databases: c.Databases, Memory: c.MaxMemory, Command: c.ProtoMaxBulkLen, String: c.ProtoMaxBulkLen}, nil)
}

// redis imports the files of a Redis. It reads them twice, so that all checks complete before the first key is written.
func (i *importCommand) redis(files []string, parts []redisimport.Part) error {
	options := redisimport.FileOptions{Pattern: i.match, Replace: i.replace, DryRun: i.dryRun, Extras: i.extras, Notify: i.notify}
	return i.withLimits(func(ctx context.Context, limits redisimport.Limits, node *redisimport.Node) error {
		content, err := redisimport.Examine(ctx, parts, i.match, limits)
		switch {
		case err != nil:
			return err
		case content.Commands > 0 && (i.match != "*" || i.replace):
			return usageError{fmt.Errorf("%s is an AOF, which can only be imported in full: omit --match and --replace", files[len(files)-1])}
		case content.Empty() && i.match != "*":
			return fmt.Errorf("%s: %w", i.from, i.noMatch())
		case node != nil:
			err = node.Check(content, options)
		}
		if err == nil && node != nil && content.Commands == 0 {
			err = node.CheckTarget(ctx, parts, options)
		}
		if err == nil && node != nil && i.dryRun && content.Commands == 0 {
			err = node.CheckKeys(ctx, parts, options)
		}
		if err == nil && i.dryRun {
			var raised []string
			raised, err = redisimport.RaisedLimits(ctx, parts, options, limits)
			i.notify(raised...)
		}
		switch {
		case err != nil:
			return err
		case i.dryRun:
			return i.reportContent(listed("file", files), content)
		case len(content.Skipped) > 0 && !i.leaveOut:
			return fmt.Errorf("%s contains unsupported data, so nothing was imported: list that data with --dry-run, or skip it with --leave-out", i.from)
		}
		return i.load(ctx, node, parts, content, options)
	})
}

func listed(label string, names []string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf("%-10s  %s\n", label, name)
	}
	return text
}

// reportContent prints the result of a dry run. It returns an error if the import would fail.
func (i *importCommand) reportContent(heading string, content *redisimport.Content) error {
	fmt.Fprint(i.cmd.OutOrStdout(), heading, content)
	i.notify(content.Warnings...)
	switch {
	case len(content.Skipped) > 0 && !i.leaveOut:
		return errors.New("the import would fail: use --leave-out to skip the unsupported data")
	case len(content.Skipped) > 0:
		return nil
	case len(content.Warnings) > 0:
		_, err := fmt.Fprintln(i.cmd.OutOrStdout(), "All keys can be imported.")
		return err
	}
	_, err := fmt.Fprintln(i.cmd.OutOrStdout(), "All data can be imported.")
	return err
}

// load imports files that have passed the checks.
func (i *importCommand) load(ctx context.Context, node *redisimport.Node, parts []redisimport.Part, content *redisimport.Content, options redisimport.FileOptions) error {
	i.notify(content.Warnings...)
	out := i.cmd.OutOrStdout()
	if content.Commands == 0 {
		written, err := node.LoadKeys(ctx, parts, options)
		if err := i.reportKeys(written, content.Keys, content.Written, err); err != nil {
			return err
		}
	} else {
		r, err := node.Replay(ctx, parts, i.leaveOut)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "The node has %d keys after loading %d keys and replaying %d commands from Redis.\n", r.Keys, content.Keys+content.Expired, content.Commands)
		maps.Copy(content.Skipped, r.Rejected)
		fmt.Fprint(out, crossingWarning(r.CrossSlot))
	}
	if len(content.Skipped) > 0 {
		fmt.Fprintf(out, "Not imported:\n%s", content.Skipped)
	}
	return nil
}

func crossingWarning(crossing redisimport.Skipped) string {
	if len(crossing) == 0 {
		return ""
	}
	return "Your applications use commands whose keys span several partitions. Their effects were imported, but the node\n" +
		"rejects such commands with CROSSSLOT: give those keys a common hash tag, or import into an unsharded database\n" +
		"(run MILLRACE DATABASE <number> UNSHARDED while the database is empty).\n" + crossing.String()
}
