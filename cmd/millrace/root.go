package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/spool"
	"github.com/millrace-io/millrace/server/backup/offline"
)

// commandSet holds the functions that the commands call. main fills it in.
type commandSet struct {
	Serve serveFunc
	// Check verifies a data directory and returns its findings. An error means that the directory is damaged or unreadable; in the
	// latter case there are no findings.
	Check func(dir string) (*offline.Findings, error)
	// DumpLog writes the log of a data directory as text.
	DumpLog func(dir string, o offline.DumpOptions, w io.Writer) error
}

// run executes the command line args and returns the exit code.
func run(args []string, set commandSet, stdout, stderr io.Writer) int {
	root := newRoot(set)
	addBuiltins(root)
	root.SetArgs(withRedisServer(root, args))
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) { warnOfRepeats(cmd, args) }
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteC()
	if err == nil {
		return 0
	}
	if cmd.Name() == "serve" || cmd.Name() == redisServer { // a node's log may be on a stalled disk
		var queue spool.Queue
		defer queue.Flush()
		stderr = queue.Writer(stderr)
	}
	message := redact.Text(redact.Message(err.Error(), args))
	if !errors.As(err, new(reportError)) {
		message = oneLine(errors.New(message))
	}
	fmt.Fprintf(stderr, "millrace: %s\n", message)
	return exitCode(err)
}

func newRoot(set commandSet) *cobra.Command {
	root := &cobra.Command{
		Use:   "millrace",
		Short: "A durable stream server that speaks the Redis protocol",
		Long: "Millrace is a stream server that speaks the Redis protocol, so any Redis client\n" +
			"works with it unchanged. By default, every write is synced to disk before it is\nacknowledged.",
		Example:       "  millrace serve\n  redis-cli XADD jobs '*' task mail",
		SilenceErrors: true, // run prints them
		SilenceUsage:  true,
		Args:          noArgs,
		RunE:          showHelp,
	}
	root.Version = release.Version
	root.SetVersionTemplate(thisBuild().String())
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usageError{flagError(cmd, err)} })
	section := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, cmd := range commands {
			cmd.GroupID = title
		}
		root.AddCommand(commands...)
	}
	section("Run", newServe(set.Serve), newRedisServer(set.Serve), newPlayground())
	section("Work with streams", newProduce(), newTail(), newConsume(), newStream(), newGroup(), newJob(), newWorkflow(), newDLQ(), newSchedule(), newToken(), newBench())
	section("Operate", newTop(), newCluster(), newHealth(), newConfig(), newCompact(), newDropLost())
	section("Back up, migrate and repair", newBackup(), newRestore(), newImport(), newExport(), newRecover(), newCheck(set.Check), newLog(set.DumpLog))
	root.AddCommand(newVersion(), newMan(), newCheckStart())
	return root
}

func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }
