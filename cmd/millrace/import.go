package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/moving"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/offline"
)

// importing is what the flags of import say.
type importing struct {
	cmd      *cobra.Command
	from     string
	match    string
	replace  bool
	dryRun   bool
	leaveOut bool
	old      oldServer
	moment   past
	to       connection
	settings *config.Config
}

func newImport() *cobra.Command {
	i := new(importing)
	i.cmd = &cobra.Command{
		Use:   "import",
		Short: "Put keys of a backup, or the data of a Redis, into a running node",
		Long: "Put keys of a backup into a running node or its cluster, for example a stream that was deleted, with its groups and\n" +
			"their pending entries. Existing keys stay as they are, unless --replace is given. If the backup is damaged, nothing is\n" +
			"written. The keys of a backup must fit in memory here, except for cold entries.\n" +
			"With --at or --before, --from is the place of an archive.\n" +
			"--from can also be the dump.rdb of a Redis or Valkey, or its data folder, or the address of a running one. That is followed\n" +
			"until you have your clients change over. With an AOF, and for a running Redis, the node must be empty.",
		Example: "  millrace import --from monday.backup --match jobs --addr 10.0.0.1:6379\n  millrace import --from monday.backup --match 'jobs:*'\n" +
			"  millrace import --from s3://bucket/folder --before 0/48213 --match orders\n" +
			"  millrace import --from /var/lib/redis --dry-run\n  millrace import --from redis://10.0.0.5:6379 --addr 10.0.0.1:6379",
		Args: noArgs,
	}
	what := newFlagGroup("What to import")
	what.Flags.StringVar(&i.from, "from", "", "backup or dump.rdb, as a `file`, as s3://bucket/folder/file, or - for the standard input; the data folder of a Redis; or a running one, as redis://user:password@host:6379")
	what.Flags.StringVar(&i.match, "match", "*", "only keys whose names match this `pattern`, as in KEYS")
	what.Flags.BoolVar(&i.replace, "replace", false, "replace keys that exist already")
	what.Flags.BoolVar(&i.dryRun, "dry-run", false, "only say what a Redis has, and what can't come along; no node is needed")
	what.Flags.BoolVar(&i.leaveOut, "leave-out", false, "import a Redis although some of it can't come along")
	addFlags(i.cmd, append([]config.FlagGroup{what, i.moment.flags(), i.old.flags(), i.to.flags()}, archiveFlags("addr")...))
	i.cmd.RunE = func(*cobra.Command, []string) error { return i.run() }
	return i.cmd
}

func (i *importing) run() (err error) {
	if i.settings, err = settings(i.cmd); err != nil {
		return err
	}
	if i.from == "" {
		return usageError{errors.New("--from is missing: the backup that has the keys")}
	}
	if isAddress(i.from) {
		return i.live()
	}
	if i.old.atOnce || i.old.undo {
		return usageError{errors.New("--switch and --undo-fence are for a running Redis: --from redis://host:6379")}
	}
	if isFolder(i.from) && !i.moment.given() {
		return i.folder()
	}
	from, err := i.moment.open(i.cmd, i.from, i.settings, "", i.cmd.OutOrStdout())
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	defer from.Close()
	buffered := bufio.NewReader(from)
	if begin, _ := buffered.Peek(moving.Magic); moving.IsOfRedis(begin) {
		return i.file(buffered)
	}
	return i.backup(buffered)
}

// backup imports keys of a backup. It reads all of it before it puts the first key.
func (i *importing) backup(from io.Reader) error {
	if i.dryRun {
		return usageError{errors.New("--dry-run is for the data of a Redis: everything in a backup can come along, and millrace check shows what it has")}
	}
	large := &moving.LargeKeys{Limit: sync.OnceValues(i.commandLimit)}
	defer large.Close()
	keys, moment, err := offline.SavedKeysExcept(from, i.match, large.Take)
	if err == nil && len(keys)+large.Len() == 0 {
		err = i.noMatch()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", i.from, err)
	}
	return i.withLoader(func(l *moving.Loader) error {
		return i.keysAsOf(l, len(keys)+large.Len(), moment, func() error {
			for _, k := range keys {
				if err := l.Put(k.Database, k.Name, k.Deadline, k.Value); err != nil {
					return err
				}
			}
			return l.PutLarge(large)
		})
	})
}

func (i *importing) commandLimit() (int64, error) {
	conn, err := i.dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return moving.CommandLimit(conn), nil
}

// dial connects to the node, which is to forward commands even if it redirects other clients.
func (i *importing) dial() (redis.Conn, error) {
	conn, err := i.to.dial(i.cmd, i.settings)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", i.to.addr(i.cmd, i.settings), err)
	}
	_, _ = conn.Do("MILLRACE", "PROXY") // an older node lacks it; a later command reports any other error
	return conn, nil
}

func (i *importing) noMatch() error { return fmt.Errorf("no key in it matches %q", i.match) }

// withLoader connects to the node.
func (i *importing) withLoader(do func(*moving.Loader) error) error {
	conn, err := i.dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	l := moving.NewLoader(conn, i.replace)
	defer l.Close()
	return do(l)
}

// keysAsOf has put send keys of that moment, and says how many have come.
func (i *importing) keysAsOf(l *moving.Loader, keys int, moment time.Time, put func() error) error {
	err := put()
	done, failed := l.Finish()
	if err == nil {
		err = failed
	}
	if done > 0 || err == nil {
		fmt.Fprintf(i.cmd.OutOrStdout(), "%d of %d keys are as they were at %s.\n", done, keys, moment.Local().Format(time.RFC3339))
	}
	return err
}
