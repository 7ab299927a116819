package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/migrate/export"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

// importCommand holds the flags of the import command.
type importCommand struct {
	cmd      *cobra.Command
	from     string
	match    string
	replace  bool
	dryRun   bool
	leaveOut bool
	source   sourceFlags
	point    recoveryPoint
	to       connection
	settings *config.Config
	extras   *redisimport.Extras // of a .jsonl file, or nil
}

func newImport() *cobra.Command {
	i := new(importCommand)
	i.cmd = &cobra.Command{
		Use:   "import",
		Short: "Import keys from a backup or from Redis into a running node",
		Long: "Import keys from a backup into a running node or cluster, for example to recover a deleted stream with its\n" +
			"consumer groups and pending entries. Existing keys are kept unless --replace is given. If the backup is\n" +
			"corrupt, nothing is written. The keys of the backup, except cold entries, must fit in the memory of the\n" +
			"machine that runs this command. With --at or --before, --from is the location of an archive.\n\n" +
			"--from also accepts the dump.rdb or the data directory of Redis or Valkey, a .jsonl file from millrace export,\n" +
			"or the address of a running Redis server, of its Sentinel, or of any node of a Redis Cluster. A running Redis\n" +
			"server is replicated continuously until cutover.\n\n" +
			"To import an AOF or a running Redis server, the node must be empty. If an import into an empty node fails, the\n" +
			"node is emptied again.",
		Example: "  millrace import --from monday.backup --match jobs --addr 10.0.0.1:6379\n  millrace import --from monday.backup --match 'jobs:*'\n" +
			"  millrace import --from s3://bucket/prefix --before 0/48213 --match orders\n" +
			"  millrace import --from /var/lib/redis --dry-run\n  millrace import --from redis://10.0.0.5:6379 --addr 10.0.0.1:6379",
		Args: noArgs,
	}
	what := newFlagGroup("Import")
	what.Flags.StringVar(&i.from, "from", "", "backup or dump.rdb `file` (a local path, s3://bucket/prefix/file, or - for standard input), Redis "+
		"data directory, or running Redis server (redis://user:password@host:6379)")
	what.Flags.StringVar(&i.match, "match", "*", "import only keys that match this glob `pattern`, as in KEYS; if repeated, the last one applies")
	what.Flags.BoolVar(&i.replace, "replace", false, "overwrite existing keys")
	what.Flags.BoolVar(&i.dryRun, "dry-run", false, "check the Redis data without writing anything, and fail if the import would fail; with "+
		"--addr, also check the node")
	what.Flags.BoolVar(&i.leaveOut, "leave-out", false, "skip Redis data that cannot be imported, instead of failing")
	addFlags(i.cmd, append([]config.FlagGroup{what, i.point.flags(), i.source.flags(), i.to.flags()}, archiveFlags("addr")...))
	i.cmd.RunE = func(*cobra.Command, []string) error { return i.run() }
	return i.cmd
}

func (i *importCommand) run() (err error) {
	if i.settings, err = settings(i.cmd); err != nil {
		return err
	}
	if i.from == "" {
		return usageError{errors.New("--from is required: specify the backup, Redis file or Redis server to import")}
	}
	if isAddress(i.from) {
		return i.live()
	}
	if i.source.atOnce || i.source.undo || i.source.master != "" {
		return usageError{errors.New("--switch, --undo-fence and --from-master require a running Redis server: --from redis://host:6379")}
	}
	if strings.HasSuffix(i.from, ".manifest") {
		i.from = filepath.Dir(i.from)
	}
	if isDirectory(i.from) && !i.point.given() {
		return i.directory()
	}
	from, err := i.point.open(i.cmd, i.from, i.settings, "", i.cmd.OutOrStdout())
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	defer from.Close()
	buffered := bufio.NewReader(from)
	begin, _ := buffered.Peek(buffered.Size()) // a short file is not an error
	switch {
	case redisimport.IsRedisFile(begin):
		return i.file(buffered)
	case len(begin) == 0 && strings.HasSuffix(i.from, ".jsonl"):
		i.notify("Warning: the file is empty. Unless the exported node had no keys, the file is truncated.")
		return i.lines(buffered)
	case export.IsLines(begin):
		return i.lines(buffered)
	}
	return i.backup(buffered)
}

// backup imports keys from a backup. It reads the whole backup before it writes the first key.
func (i *importCommand) backup(from io.Reader) error {
	if i.dryRun {
		return usageError{errors.New("--dry-run applies only to Redis data: everything in a backup can be imported; use millrace check to see its contents")}
	}
	large := &redisimport.LargeKeys{Limit: sync.OnceValues(i.commandLimit)}
	defer large.Close()
	var found, written int
	var failed error // concerns the node, not the backup
	point, err := offline.ReadSaved(from, i.match, large.AddIfLarge, func(saved offline.Saved) error {
		found = len(saved.Keys) + len(saved.Topics) + large.Len()
		if found == 0 {
			return i.noMatch()
		}
		written, failed = i.putKeys(saved, large)
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	return i.reportKeys(written, found, point, failed)
}

func (i *importCommand) putKeys(saved offline.Saved, large *redisimport.LargeKeys) (written int, err error) {
	conn, err := i.dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	l := redisimport.NewLoader(conn, i.replace)
	defer l.Close()
	l.Notify = i.notify
	if err := l.CheckBackup(saved, large); err != nil {
		return 0, err
	}
	if i.match == "*" {
		i.unshard(conn, saved.Unsharded)
	}
	err = l.PutBackup(saved, large, i.cmd.OutOrStdout())
	written, failed := l.Finish()
	return written, cmp.Or(err, failed)
}

// unshard must precede the keys, because only an empty database can become unsharded if there are several partitions.
func (i *importCommand) unshard(conn *redisconn.Conn, databases []int) {
	for _, db := range databases {
		if err := conn.Do(i.cmd.Context(), "MILLRACE", "DATABASE", db, "UNSHARDED").Err(); err != nil {
			fmt.Fprintf(i.cmd.ErrOrStderr(), "Warning: database %d is unsharded in the backup, but its mode could not be set on the node: %v\n", db, err)
		} else {
			fmt.Fprintf(i.cmd.OutOrStdout(), "Database %d is unsharded, as in the backup.\n", db)
		}
	}
}

func (i *importCommand) commandLimit() (int64, error) {
	conn, err := i.dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return redisimport.LimitsOf(i.cmd.Context(), conn).Command, nil
}

// dial connects to the node, and asks it to forward commands even if it redirects other clients.
func (i *importCommand) dial() (*redisconn.Conn, error) {
	conn, err := i.to.dial(i.cmd, i.settings)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", i.to.addr(i.cmd, i.settings), err)
	}
	conn.Do(i.cmd.Context(), "MILLRACE", "PROXY") // also identifies a tool; RequireForwarding reports a rejection that matters
	if err := redisconn.RequireForwarding(i.cmd.Context(), conn); err != nil {
		_ = conn.Close() // nothing was written
		return nil, fmt.Errorf("node %s: %w", i.to.addr(i.cmd, i.settings), err)
	}
	return conn, nil
}

func (i *importCommand) noMatch() error { return fmt.Errorf("no key matches %q", i.match) }

// withNode connects to the node and calls do. The context passed to do is canceled on an interrupt; the node remains reachable for the
// cleanup.
func (i *importCommand) withNode(do func(context.Context, *redisimport.Node) error) error {
	uninterrupted := i.cmd.Context()
	defer untilInterrupt(i.cmd)()
	ctx := i.cmd.Context()
	i.cmd.SetContext(uninterrupted)
	signal.Ignore(syscall.SIGPIPE) // writing to a closed terminal must not prevent the cleanup
	defer context.AfterFunc(ctx, func() {
		i.notify("Interrupted; cleaning up. A second interrupt skips the cleanup: a node that was empty then needs FLUSHALL (which deletes all its " +
			"keys), and a running Redis server needs --undo-fence.")
	})()
	node, err := redisimport.Connect(uninterrupted, i.dial)
	if err != nil {
		return err
	}
	defer node.Close()
	return do(ctx, node)
}

// reportKeys prints how many keys were imported and the point in time that they reflect. It returns err unchanged.
func (i *importCommand) reportKeys(written, keys int, point time.Time, err error) error {
	switch {
	case written == 0 && err != nil:
	case point.IsZero():
		fmt.Fprintf(i.cmd.OutOrStdout(), "Imported %d of %d keys.\n", written, keys)
	default:
		fmt.Fprintf(i.cmd.OutOrStdout(), "Imported %d of %d keys, as of %s.\n", written, keys, point.Local().Format(time.RFC3339))
	}
	return err
}
