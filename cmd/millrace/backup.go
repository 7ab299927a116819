package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/server/config"
)

func newBackup() *cobra.Command {
	var to string
	var fast bool
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Back up a running node or cluster to a file",
		Long: "Write a consistent point-in-time backup of all keys, consumer groups and users from a running node to one\n" +
			"file. The file appears only when it is complete. If --to is a directory, the file name is generated from the\n" +
			"current time. Use --to - to write to standard output.\n\n" +
			"The node throttles the backup to limit its impact on clients. --fast disables throttling.",
		Example: "  millrace backup --addr 10.0.0.1:6379 --to monday.backup\n  millrace backup --to s3://bucket/prefix/\n  millrace backup --to - | age -r KEY > monday.backup.age",
		Args:    noArgs,
	}
	where := newFlagGroup("Destination")
	where.Flags.StringVar(&to, "to", "", "output `file` or directory: a local path, s3://bucket/prefix/, or - for standard output")
	where.Flags.BoolVar(&fast, "fast", false, "disable throttling, even if that slows down clients")
	var from connection
	addFlags(cmd, append([]config.FlagGroup{where, from.flags()}, config.Flags("addr")...))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := settings(cmd)
		if err != nil {
			return err
		}
		place, err := destinationAt(cmd.Context(), to)
		if err != nil {
			return err
		}
		conn, err := from.dial(cmd, c)
		if err != nil {
			return fmt.Errorf("node %s: %w", from.addr(cmd, c), err)
		}
		defer conn.Close()
		return place.save(&source{conn, from.addr(cmd, c), fast}, cmd)
	}
	return cmd
}

// destination is the location of a new backup.
type destination struct {
	in   store.Store // nil for standard output
	name string
	path string // the name to show in messages
	// isDir is set if --to named a directory, so that the file name was generated from the time.
	isDir bool
}

// destinationAt returns the destination for --to. In a directory, the file is named after the current time. An existing file is
// reported now, rather than after the whole backup has been written.
func destinationAt(ctx context.Context, to string) (*destination, error) {
	switch to {
	case "":
		return nil, usageError{errors.New("--to is required: specify the output file, or - for standard output")}
	case "-":
		return new(destination), nil
	}
	in, name, err := store.At(to, bucket.Open)
	if err != nil {
		return nil, err
	}
	d := &destination{in: in, name: name, path: to, isDir: name == ""}
	if d.isDir {
		d.name = "millrace-" + time.Now().Format("20060102-150405") + ".backup"
		d.path = filepath.Join(to, d.name)
	}
	if store.InBucket(to) {
		d.path = d.name
	}
	file, err := in.Open(ctx, d.name)
	switch {
	case err == nil:
		return nil, errors.Join(fmt.Errorf("%s already exists: choose another name", d.path), file.Close())
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission): // some users may write there but not read
		return d, nil
	}
	return nil, err
}

// save writes a new backup to the destination.
func (d *destination) save(from *source, cmd *cobra.Command) error {
	p := newProgress(cmd.ErrOrStderr(), 0)
	if d.in == nil {
		return from.copy(cmd.OutOrStdout(), p)
	}
	defer untilInterrupt(cmd)()
	if _, err := store.Save(cmd.Context(), d.in, d.name, func(w io.Writer) error { return from.copy(w, p) }); err != nil {
		return err
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "Wrote %s: %s\n", d.path, p.total())
	return err
}

// source is the node that produces a backup.
type source struct {
	conn *redisconn.Conn
	addr string
	fast bool // disables throttling
}

// copy requests a new backup and writes its parts in order.
func (s *source) copy(to io.Writer, p *progress) error {
	id, err := s.begin()
	if err != nil {
		return err
	}
	for {
		part, err := s.request(string(id))
		if err != nil {
			return err
		}
		if len(part) == 0 {
			p.end()
			return nil
		}
		if _, err := to.Write(part); err != nil {
			return err
		}
		p.add(len(part))
	}
}

func (s *source) begin() (id []byte, err error) {
	if s.fast {
		return s.request("fast")
	}
	return s.request()
}

// request sends MILLRACE BACKUP. Its errors name the node, to distinguish them from local disk errors.
func (s *source) request(args ...string) ([]byte, error) {
	reply, err := callBytes(s.conn, "backup", args...)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", s.addr, err)
	}
	return reply, nil
}

// openBackup is like openFile, but decrypts a backup and fetches the pack files (tiered storage) that are stored next to it. Files
// that need neither are returned unchanged.
func openBackup(cmd *cobra.Command, path string, c *config.Config) (io.ReadCloser, error) {
	file, err := openFile(cmd, path)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(file)
	if !backup.NeedsMore(buffered) {
		return fileReader{io.NopCloser(buffered), file}, nil
	}
	address, _ := store.Split(path)
	place, err := placeAt(address, c)
	var alone io.ReadCloser
	if err == nil {
		alone, err = place.SelfContained(cmd.Context(), buffered)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return fileReader{alone, file}, nil
}

// fileReader is a reader layered on a file. Close closes both.
type fileReader struct {
	io.ReadCloser
	file io.Closer
}

// Close implements io.Closer.
func (r fileReader) Close() error { return errors.Join(r.ReadCloser.Close(), r.file.Close()) }

// openFile opens a file and reports progress as it is read.
func openFile(cmd *cobra.Command, path string) (from io.ReadCloser, err error) {
	switch {
	case path == "-":
		from = io.NopCloser(cmd.InOrStdin())
	case store.InBucket(path):
		in, name, failed := store.At(path, bucket.Open)
		if failed != nil {
			return nil, failed
		}
		from, err = in.Open(cmd.Context(), name)
	default:
		from, err = os.Open(path)
	}
	if err != nil {
		return nil, err
	}
	return watch(from, cmd.ErrOrStderr()), nil
}
