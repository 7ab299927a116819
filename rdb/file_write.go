package rdb

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// FileWriter writes an RDB file that Redis can load at startup, key by key. Call Close to finish the file.
type FileWriter struct {
	to       *bufio.Writer
	version  Version
	sum      uint64
	database int
	err      error // the first error

	shortBackLengths bool // see shortenBackLength
	unreadableIn88   int
}

// Version is an RDB version. Redis loads files of its own version and of older ones.
type Version int

// The versions that FileWriter supports, named after the first Redis release that loads them. The comments list what each version
// adds.
const (
	For50 Version = 9  // streams
	For70 Version = 10 // functions; the counters of streams and groups
	For72 Version = 11 // the active time of consumers; every Valkey release loads this version
	For74 Version = 12 // hash field deadlines
	For86 Version = 13 // idempotent producer state of streams
	For88 Version = 14 // pending entries without a consumer
)

// NewFileWriter starts a file of the given version.
func NewFileWriter(to io.Writer, version Version) *FileWriter {
	f := &FileWriter{to: bufio.NewWriterSize(to, 1<<20), version: version, database: -1, shortBackLengths: version >= For88}
	f.write(fmt.Appendf(nil, "REDIS%04d", version))
	return f
}

func (f *FileWriter) write(b []byte) {
	if f.err == nil {
		f.sum = checksum(f.sum, b)
		_, f.err = f.to.Write(b)
	}
}

// Library writes the source of a function library.
func (f *FileWriter) Library(source string) { f.write(AppendText([]byte{typeLibrary}, []byte(source))) }

// Key writes a key that is not a stream. payload is its value as Seal returns it. deadline is in Unix ms, 0 for none.
func (f *FileWriter) Key(database int, name []byte, deadline int64, payload []byte) error {
	f.beginKey(database, name, deadline, payload[0])
	f.write(payload[1 : len(payload)-footer])
	return f.err
}

// beginKey writes the opcodes, type and name that precede a value.
func (f *FileWriter) beginKey(database int, name []byte, deadline int64, kind byte) {
	var head []byte
	if database != f.database {
		head = appendLength(append(head, opDatabase), uint64(database))
		f.database = database
	}
	if deadline != 0 {
		head = binary.LittleEndian.AppendUint64(append(head, opMillis), uint64(deadline))
	}
	f.write(AppendText(append(head, kind), name))
}

// UnreadableIn88 returns how many of the stream fields written so far crash Redis 8.8 and Valkey 9.1 when they are read. These
// versions changed the encoding of a few sizes, such as 16,378 bytes. A file for For88 has no such fields.
func (f *FileWriter) UnreadableIn88() int { return f.unreadableIn88 }

// ForValkey91 selects the encoding of Valkey 9.1 for the fields that UnreadableIn88 would count. Older servers cannot read them.
func (f *FileWriter) ForValkey91() { f.shortBackLengths = true }

// Close finishes the file. It does not close the underlying writer.
func (f *FileWriter) Close() error {
	f.write([]byte{opEnd})
	f.write(binary.LittleEndian.AppendUint64(nil, f.sum))
	if f.err != nil {
		return f.err
	}
	return f.to.Flush()
}
