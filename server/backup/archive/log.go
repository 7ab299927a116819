package archive

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/store"
)

const (
	forkPrefix = "forked-"
	probeName  = "probe"
)

// ErrMissing is wrapped by the error for a file of the archived log that is missing although later files exist.
var ErrMissing = errors.New("missing from the archive")

func nameOf(number uint64) string { return fmt.Sprintf("%012d", number) }

func numberOf(name string) (uint64, bool) {
	number, err := strconv.ParseUint(name, 10, 64)
	return number, err == nil && name == nameOf(number)
}

func (a *Archive) fileError(number uint64, err error) error {
	return fmt.Errorf("%s%s/%s: %w", logPrefix, a.ID, nameOf(number), err)
}

// Write appends a file to the archived log and returns its size. It returns fs.ErrExist if another writer was faster. After any other
// error the outcome is unknown: the file may exist, or appear later.
func (a *Archive) Write(ctx context.Context, h *chain.Head, entries map[uint32][]byte) (int64, error) {
	file, err := chain.Encode(h, entries)
	if err != nil {
		return 0, err
	}
	return a.log.Write(ctx, nameOf(h.Number), bytes.NewReader(file))
}

// Head reads the header of a file of the archived log.
func (a *Archive) Head(ctx context.Context, number uint64) (*chain.Head, error) {
	file, err := a.log.Open(ctx, nameOf(number))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	line, err := backup.FirstLine(bufio.NewReader(file))
	if err != nil {
		return nil, err
	}
	h, err := chain.ParseHead(line)
	if err == nil {
		err = a.checkName(h, number)
	}
	if err != nil {
		return nil, a.fileError(number, err)
	}
	return h, nil
}

func (a *Archive) checkName(h *chain.Head, number uint64) error {
	if h.Chain != a.ID || h.Number != number {
		return fmt.Errorf("%w: its header identifies it as file %d of chain %.40q", chain.ErrDamaged, h.Number, h.Chain)
	}
	return nil
}

// Read reads a file of the archived log. before is the header of the preceding file, or nil. It returns fs.ErrNotExist if there is no
// such file.
func (a *Archive) Read(ctx context.Context, number uint64, before *chain.Head) (*chain.File, error) {
	b, err := readAll(ctx, a.log, nameOf(number))
	if err != nil {
		return nil, err
	}
	f, err := chain.Decode(b, a.Keys)
	if err == nil {
		err = a.checkName(&f.Head, number)
	}
	if err == nil && before != nil && f.Before != before.Hash {
		err = fmt.Errorf("%w: it does not continue the previous file (hash chain mismatch)", chain.ErrDamaged)
	}
	if err != nil {
		return nil, a.fileError(number, err)
	}
	return f, nil
}

func readAll(ctx context.Context, from store.Store, name string) ([]byte, error) {
	file, err := from.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b := bytes.NewBuffer(make([]byte, 0, min(max(file.Size(), 0), 64<<20)+bytes.MinRead))
	_, err = io.Copy(b, file)
	return b.Bytes(), err
}

// Listing summarizes the files of the archived log after a given file number.
type Listing struct {
	First, Last uint64 // 0 if there are no files
	Bytes       int64
	Forks       []Fork
}

// Fork records that a copy of the cluster has stopped writing to this archive and started its own.
type Fork struct {
	Chain string
	At    time.Time
}

// List summarizes the files of the archived log after the given file number.
func (a *Archive) List(ctx context.Context, after uint64) (l Listing, err error) {
	files, err := a.log.List(ctx, nameOf(after))
	for _, f := range files {
		if number, ok := numberOf(f.Name); ok {
			l.Last, l.Bytes = number, l.Bytes+f.Bytes
			if l.First == 0 {
				l.First = number
			}
		} else if id, ok := strings.CutPrefix(f.Name, forkPrefix); ok {
			l.Forks = append(l.Forks, Fork{id, f.Written})
		}
	}
	return l, err
}

// Ended is called for a file number that was not found. It returns nil if the number is past the end of the archived log or the file
// has appeared since, and otherwise an error that wraps ErrMissing.
func (a *Archive) Ended(ctx context.Context, number uint64) error {
	l, err := a.List(ctx, number-1)
	if err != nil || l.First <= number {
		return err
	}
	if _, err := a.Head(ctx, number); !errors.Is(err, fs.ErrNotExist) { // check again, because a listing may miss a file that is written concurrently
		return err
	}
	return a.fileError(number, ErrMissing)
}

// RecordFork writes a marker file, which notifies this archive's writer that a copy of its cluster has started the archive with the ID
// other.
func (a *Archive) RecordFork(ctx context.Context, other string) error {
	_, err := a.log.Write(ctx, forkPrefix+other, strings.NewReader("A copy of this cluster goes on in "+logPrefix+other+".\n"))
	return err
}

// Probe returns an error that wraps store.ErrOverwrites if the store accepts two writes of the same name.
func (a *Archive) Probe(ctx context.Context) error {
	for range 2 {
		switch _, err := a.log.Write(ctx, probeName, strings.NewReader("Millrace writes this twice, to see that the store takes a name once.\n")); {
		case errors.Is(err, fs.ErrExist):
			return nil
		case err != nil:
			return err
		}
	}
	return fmt.Errorf("%w: it accepted the same file name twice", store.ErrOverwrites)
}

// Overwrites reports whether a slow write can replace the file of a faster one; see store.Overwrites.
func (a *Archive) Overwrites(ctx context.Context) (bool, error) {
	if !store.InBucket(a.Address) {
		return false, nil
	}
	return store.Overwrites(ctx, a.log, probeName+"-"+strings.ToLower(rand.Text()[:8]))
}
