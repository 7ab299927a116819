package moving

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

const (
	// alwaysWhole is the size up to which a key fits into one command, whatever the node's settings are.
	alwaysWhole = 256 << 10
	// commandOverhead is an upper bound for what a command needs besides its key and its value.
	commandOverhead = 4 << 10
	// abandonedAfter is when the node deletes the entries of a stream whose import was killed.
	abandonedAfter = 24 * time.Hour
)

// LargeKeys holds the keys of a backup that are too large for one command. They wait in a temporary file until the whole backup is
// known to be intact.
type LargeKeys struct {
	// Limit returns the size of the largest command that the node accepts. It is called for large keys only.
	Limit func() (int64, error)

	file    *os.File
	buffer  *bufio.Writer
	encoder *gob.Encoder
	count   int
}

// largeKey is the head of a key in the file. For a stream its entries follow, each as the arguments of XADD after the key.
type largeKey struct {
	Database int
	Name     string
	Deadline int64
	Value    []byte // of a stream as XQ.RESTORE reads it, else in Redis' format
	IsStream bool
	Entries  uint64
	SetID    []string // the arguments of XSETID after the key
}

// Len returns the number of keys.
func (l *LargeKeys) Len() int { return l.count }

// Take keeps a key if it is too large for one command, and reports whether it has.
func (l *LargeKeys) Take(database int, k *keyspace.Key) (taken bool, err error) {
	stream, _ := k.Stream()
	if k.Memory() < alwaysWhole && (stream == nil || stream.EntryBytes() < alwaysWhole) {
		return false, nil
	}
	limit, err := l.Limit()
	if err != nil {
		return false, err
	}
	if !commands.TooLargeToDump(k) {
		var size byteCounter
		k.WriteDump(&size)
		if int64(size)+int64(len(k.Name()))+commandOverhead <= limit {
			return false, nil
		}
	}
	if err := l.write(database, k, stream); err != nil {
		return false, fmt.Errorf("key %.200q needs a temporary file, whose directory TMPDIR can name: %w", k.Name(), err)
	}
	l.count++
	return true, nil
}

type byteCounter int64

func (n *byteCounter) Write(b []byte) (int, error) {
	*n += byteCounter(len(b))
	return len(b), nil
}

func (l *LargeKeys) write(database int, k *keyspace.Key, s *keyspace.StreamValue) (err error) {
	if l.file == nil {
		if l.file, err = os.CreateTemp("", "millrace-import-"); err != nil {
			return err
		}
		_ = os.Remove(l.file.Name()) // where an open file can't be removed, Close removes it
		l.buffer = bufio.NewWriter(l.file)
		l.encoder = gob.NewEncoder(l.buffer)
	}
	head := largeKey{Database: database, Name: string([]byte(k.Name())), Deadline: k.Deadline()}
	if s == nil {
		head.Value = commands.PayloadForRedis(k, 0, true)
		return l.encoder.Encode(head)
	}
	head.IsStream, head.Entries, head.Value = true, s.Len(), k.AppendDumpWithoutEntries(nil)
	head.SetID = []string{s.LastID().String(), "ENTRIESADDED", strconv.FormatUint(s.EntriesAdded(), 10), "MAXDELETEDID", s.MaxDeletedID().String()}
	err = l.encoder.Encode(head)
	var args [][]byte
	for cursor := s.Range(streams.ID{}, streams.MaxID); err == nil && cursor.Next(); {
		args = cursor.AppendFields(append(args[:0], []byte(cursor.ID().String())))
		err = l.encoder.Encode(args)
	}
	return err
}

// Close removes the temporary file.
func (l *LargeKeys) Close() {
	if l.file != nil {
		l.file.Close()
		_ = os.Remove(l.file.Name()) // usually it is gone already
	}
}

// PutLarge puts the keys piece by piece.
func (l *Loader) PutLarge(keys *LargeKeys) error {
	if keys.count == 0 {
		return nil
	}
	if err := keys.buffer.Flush(); err != nil {
		return err
	}
	decoder := gob.NewDecoder(bufio.NewReader(io.NewSectionReader(keys.file, 0, 1<<62)))
	for range keys.count {
		var k largeKey
		if err := decoder.Decode(&k); err != nil {
			return err
		}
		if err := l.putLarge(&k, decoder); err != nil {
			return err
		}
	}
	return nil
}

func (l *Loader) putLarge(k *largeKey, entries *gob.Decoder) error {
	if k.IsStream {
		return l.putLargeStream(k, entries)
	}
	value, err := rdb.Parse(k.Value)
	if err != nil {
		return fmt.Errorf("key %q: %w", k.Name, err)
	}
	return l.putPieces(k.Database, k.Name, k.Deadline, value)
}

// putLargeStream adds the entries to a staging key first. So consumers, timers and retention never see a part of the stream.
func (l *Loader) putLargeStream(k *largeKey, entries *gob.Decoder) error {
	skip, err := l.keeps(k.Database, k.Name)
	if err != nil {
		return err
	}
	staging := stagingName(k.Name)
	if !skip {
		err = errors.Join(l.do(k.Name, "DEL", staging), l.do(k.Name, "XGROUP", "CREATE", staging, "import", "0", "MKSTREAM"),
			l.do(k.Name, "PEXPIRE", staging, abandonedAfter.Milliseconds()))
	}
	for i := uint64(0); i < k.Entries && err == nil; i++ {
		var args [][]byte
		if err = entries.Decode(&args); err == nil && !skip {
			err = l.do(k.Name, "XADD", append([]any{staging, "NOMKSTREAM"}, toAny(args)...)...)
		}
	}
	if err == nil && !skip {
		err = l.do(k.Name, "XSETID", append([]any{staging}, toAny(k.SetID)...)...)
	}
	if err == nil {
		err = l.wait() // the last step must not run after a rejected entry
	}
	if err != nil || skip {
		return err
	}
	return l.finishStream(k, staging)
}

func (l *Loader) finishStream(k *largeKey, staging string) error {
	var length uint64
	err := l.ask(func(reply any) (err error) {
		length, err = redis.Uint64(reply, nil)
		return err
	}, "XLEN", staging)
	if err != nil {
		return err
	}
	if length != k.Entries {
		return fmt.Errorf("key %q: another client has changed %q during the import", k.Name, staging)
	}
	args := []any{k.Name, staging, k.Value}
	if l.replace {
		args = append(args, "REPLACE")
	}
	if err := l.do(k.Name, "XQ.RESTORE", args...); err != nil {
		return err
	}
	if err := l.wait(); err != nil {
		return err
	}
	return l.finishPieces(k.Name, k.Deadline)
}

// stagingName returns a name that begins with the key's name and has the same hash slot.
func stagingName(name string) string {
	slot := keyspace.Slot([]byte(name))
	for i := 0; ; i++ {
		if staging := name + ".importing-" + strconv.Itoa(i); keyspace.Slot([]byte(staging)) == slot {
			return staging
		}
	}
}

// CommandLimit returns the size of the largest command that the node accepts. If the node does not reveal its settings, it is the
// default of a cluster.
func CommandLimit(conn redis.Conn) int64 {
	settings, err := redis.StringMap(conn.Do("CONFIG", "GET", "cluster-addr", "cluster-max-entry", "proto-max-bulk-len"))
	size := func(name string) int64 {
		n, failed := strconv.ParseInt(settings[name], 10, 64)
		if err != nil || failed != nil {
			return 64 << 20
		}
		return n
	}
	if err == nil && settings["cluster-addr"] == "" {
		return size("proto-max-bulk-len")
	}
	return min(size("cluster-max-entry"), size("proto-max-bulk-len"))
}
