package redisimport

import (
	"bufio"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

// alwaysFits is the size up to which a key fits into one command under any node settings.
const alwaysFits = 256 << 10

// LargeKeys holds the keys of a backup that are too large for one command. They are buffered in a temporary file until the whole
// backup has been verified.
type LargeKeys struct {
	// Limit returns the size of the largest command that the node accepts. It is called for large keys only.
	Limit func() (int64, error)

	file    *os.File
	buffer  *bufio.Writer
	encoder *gob.Encoder
	count   int
}

// largeKey is the header of a key in the file. A stream's header is followed by its entries, each as the XADD arguments after the key.
type largeKey struct {
	Database   int
	Name       string
	Deadline   int64
	Value      []byte // in XQ.RESTORE format for a stream, otherwise in Redis' format
	IsStream   bool
	Entries    uint64
	EntryBytes int64
	SetID      []string // the arguments of XSETID after the key
	Extent     extent   // set only for a stream with a size limit
}

// Len returns the number of keys.
func (l *LargeKeys) Len() int { return l.count }

// AddIfLarge buffers a key if it is too large for one command, and reports whether it did.
func (l *LargeKeys) AddIfLarge(database int, k *keyspace.Key) (taken bool, err error) {
	stream, _ := k.Stream()
	if k.Memory() < alwaysFits && (stream == nil || stream.EntryBytes() < alwaysFits) {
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
		return false, fmt.Errorf("write key %.200q to a temporary file (set TMPDIR to use another directory): %w", k.Name(), err)
	}
	l.count++
	return true, nil
}

type byteCounter int64

func (c *byteCounter) Write(b []byte) (int, error) {
	*c += byteCounter(len(b))
	return len(b), nil
}

func (l *LargeKeys) write(database int, k *keyspace.Key, s *keyspace.StreamValue) (err error) {
	if l.file == nil {
		l.file, err = os.CreateTemp("", "millrace-import-")
		if err != nil {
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
	head.describeStream(s)
	if trimsBySize(s.Retention()) {
		head.Extent = maxExtent(s)
	}
	if err := l.encoder.Encode(head); err != nil {
		return err
	}
	return eachEntryOf(s, func(args [][]byte) error { return l.encoder.Encode(args) })
}

func (k *largeKey) describeStream(s *keyspace.StreamValue) {
	k.IsStream, k.Entries, k.Value = true, s.Len(), s.AppendDumpWithoutEntries(nil)
	k.EntryBytes = s.EntryBytes()
	k.SetID = []string{s.LastID().String(), "ENTRIESADDED", strconv.FormatUint(s.EntriesAdded(), 10), "MAXDELETEDID", s.MaxDeletedID().String()}
}

// eachEntryOf calls f with the ID and the fields of each entry.
func eachEntryOf(s *keyspace.StreamValue, f func(args [][]byte) error) (err error) {
	var args [][]byte
	for cursor := s.Range(streams.ID{}, streams.MaxID); err == nil && cursor.Next(); {
		args = cursor.AppendFields(append(args[:0], []byte(cursor.ID().String())))
		err = f(args)
	}
	return err
}

// Close removes the temporary file.
func (l *LargeKeys) Close() {
	if l.file != nil {
		l.file.Close()
		_ = os.Remove(l.file.Name()) // usually already unlinked
	}
}

// each calls f for each buffered key. f must read the entries of a stream.
func (l *LargeKeys) each(f func(k *largeKey, entries *gob.Decoder) error) error {
	if l.count == 0 {
		return nil
	}
	if err := l.buffer.Flush(); err != nil {
		return err
	}
	decoder := gob.NewDecoder(bufio.NewReader(io.NewSectionReader(l.file, 0, 1<<62)))
	for range l.count {
		var k largeKey
		if err := decoder.Decode(&k); err != nil {
			return err
		}
		if err := f(&k, decoder); err != nil {
			return err
		}
	}
	return nil
}

func (l *Loader) putLarge(k *largeKey, entries *gob.Decoder) error {
	if k.IsStream {
		return l.putLargeStream(k, entries)
	}
	value, err := k.fileKey()
	if err != nil {
		return err
	}
	return l.putPieces(value, measured{}, k.Deadline)
}

// fileKey parses a key that is not a stream.
func (k *largeKey) fileKey() (*rdb.FileKey, error) {
	value, err := rdb.KeyOfPayload(k.Value)
	if err != nil {
		return nil, fmt.Errorf("key %q: %w", k.Name, err)
	}
	value.Database, value.Name, value.Deadline = k.Database, []byte(k.Name), k.Deadline
	return &value, nil
}

// putLargeStream writes a stream that is too large for one command. It adds the entries to a temporary key first, so that consumers,
// timers and retention never see a partial stream.
func (l *Loader) putLargeStream(k *largeKey, entries *gob.Decoder) error {
	skip, err := l.keepsExisting(k.Database, k.Name)
	if err != nil {
		return err
	}
	if skip {
		return skipEntries(k, entries)
	}
	s, err := l.stage(k.Database, k.Name)
	if err != nil {
		return err
	}
	if err := s.fillStream(k, func(add func([][]byte) error) error { return eachEntry(k, entries, add) }); err != nil {
		return err
	}
	return s.commitStream(k)
}

// fillStream makes the temporary key the source for XQ.RESTORE.
func (s *stagedKey) fillStream(k *largeKey, entries func(add func(args [][]byte) error) error) error {
	if err := s.add(call{"XGROUP", "CREATE", s.staging, "import", "0", "MKSTREAM"}); err != nil {
		return err
	}
	w := newEntryWriter(s, "NOMKSTREAM")
	err := entries(func(args [][]byte) error { return w.add(args[0], args[1:]) })
	if err == nil {
		err = w.flush()
	}
	if err != nil {
		return err
	}
	if err := s.send(append(call{"XSETID", s.staging}, toAny(k.SetID)...)); err != nil {
		return err
	}
	length, err := s.node.do("XLEN", s.staging).Uint64() // also waits for the XADDs: XQ.RESTORE must not run if one was rejected
	if err != nil {
		return err
	}
	if length != k.Entries {
		return fmt.Errorf("key %q: another client has changed %q during the import", k.Name, s.staging)
	}
	return nil
}

func skipEntries(k *largeKey, entries *gob.Decoder) error {
	return eachEntry(k, entries, func([][]byte) error { return nil })
}

func eachEntry(k *largeKey, entries *gob.Decoder, f func(args [][]byte) error) error {
	for range k.Entries {
		var args [][]byte
		if err := entries.Decode(&args); err != nil {
			return err
		}
		if err := f(args); err != nil {
			return err
		}
	}
	return nil
}

func (s *stagedKey) commitStream(k *largeKey) error {
	dump, notice := fitDump(k.Name, k.Value, func(*keyspace.StreamValue) extent { return s.node.narrow(k.Extent, s.staging) })
	restore := call{"XQ.RESTORE", k.Name, s.staging, dump}
	if s.node.replace {
		restore = append(restore, "REPLACE")
	}
	if err := s.node.do(restore...).Err(); err != nil {
		return keyError(k.Name, fmt.Errorf("XQ.RESTORE: %w", err))
	}
	s.release()
	s.node.notify(notice)
	return s.node.send(expiry(k.Name, k.Deadline), s.node.counting(k.Name))
}
