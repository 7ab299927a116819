package rdb

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// A file in which Redis or Valkey keeps its data, mostly dump.rdb, begins with one of these words. The version of the format
// follows, which makes 9 bytes in all.
const (
	magicRedis  = "REDIS"
	magicValkey = "VALKEY"
	fileHead    = 9
)

// ErrNoFile is returned by NewFileReader for bytes that are not a file of Redis.
var ErrNoFile = errors.New("not a file of Redis")

// IsFile reports whether a file that begins with these bytes is one of Redis or Valkey.
func IsFile(begin []byte) bool {
	return bytes.HasPrefix(begin, []byte(magicRedis)) || bytes.HasPrefix(begin, []byte(magicValkey))
}

// FileReader reads a file of Redis key by key. It has one value in memory at a time.
type FileReader struct {
	from    *bufio.Reader
	item    []byte // the bytes since the last key, or since the last code between keys
	sum     uint64 // checksum of the bytes before item
	version uint64
	valkey  bool
	err     error // the first one; all further reads return zeros

	key       FileKey
	written   int64
	libraries []string
	scripts   []string
	templates templates
	skipped   []string
}

// NewFileReader reads the head of a file. After the file's end, from has what follows.
func NewFileReader(from *bufio.Reader) (*FileReader, error) {
	f := &FileReader{from: from, templates: templates{}}
	head := f.take(fileHead)
	if !IsFile(head) {
		if f.err != nil && f.err != io.ErrUnexpectedEOF {
			return nil, f.err
		}
		return nil, ErrNoFile
	}
	f.valkey = !bytes.HasPrefix(head, []byte(magicRedis))
	digits := head[len(magicRedis):]
	if f.valkey {
		digits = head[len(magicValkey):]
	}
	version, err := strconv.ParseUint(string(digits), 10, 16)
	if err != nil {
		return nil, ErrNoFile
	}
	f.version = version
	return f, nil
}

// Written returns when the file was written, in Unix seconds, or 0 if it did not say so before the last key.
func (f *FileReader) Written() int64 { return f.written }

// Libraries returns the sources of the libraries of functions that came before the last key.
func (f *FileReader) Libraries() []string { return f.libraries }

// Scripts returns the scripts that came before the last key. Redis before version 7 wrote those that EVALSHA finds.
func (f *FileReader) Scripts() []string { return f.scripts }

// Skipped describes what came before the last key and was dropped, each kind once: the data that modules store outside
// their values, and collections without elements, which Redis drops as well.
func (f *FileReader) Skipped() []string { return f.skipped }

func (f *FileReader) noteSkipped(what string) {
	const most = 100 // so that a file cannot make the list grow without bound
	if len(f.skipped) < most && !slices.Contains(f.skipped, what) {
		f.skipped = append(f.skipped, what)
	}
}

// Next returns the next key, which is valid until the next call, and io.EOF after the last one if the file is whole.
func (f *FileReader) Next() (*FileKey, error) {
	for {
		k, err := f.next()
		if err != nil || !k.isEmpty() {
			return k, err
		}
		f.noteSkipped("empty lists, sets, sorted sets or hashes")
	}
}

func (f *FileReader) next() (*FileKey, error) {
	f.key = FileKey{Database: f.key.Database, version: f.version, valkey: f.valkey, templates: f.templates}
	for f.err == nil {
		f.sum, f.item = checksum(f.sum, f.item), f.item[:0]
		code := f.byte()
		switch shape := shapeOf(encodingOf(code, f.valkey)); {
		case f.err != nil:
		case code == opEnd:
			f.end()
		case shape == "":
			f.err = fmt.Errorf("%w: Millrace does not know the type %d, and can't read on", ErrFormat, code)
		case code < firstOp:
			f.skip("s")
			value := len(f.item)
			f.skip(shape)
			if f.err == nil {
				f.key.kind, f.key.value = code, f.item[value:]
				f.key.Name = f.decoder(1).string()
				return &f.key, nil
			}
		default:
			f.skip(shape)
			f.note(code)
		}
	}
	if f.err == io.ErrUnexpectedEOF {
		f.err = fmt.Errorf("%w: it is cut off", ErrFormat)
	}
	return nil, f.err
}

// decoder returns a decoder for the item from that byte on.
func (f *FileReader) decoder(at int) *decoder {
	return newDecoder(f.item[at:], maxUnpacked)
}

// note takes what stands between keys.
func (f *FileReader) note(code byte) {
	if f.err != nil {
		return
	}
	switch d := f.decoder(1); code {
	case opAux:
		switch name, value := d.string(), d.string(); string(name) {
		case "ctime":
			f.written, _ = strconv.ParseInt(string(value), 10, 64)
		case "lua":
			f.scripts = append(f.scripts, string(value))
		}
	case typeLibrary:
		f.libraries = append(f.libraries, string(d.string()))
	case opTemplate:
		f.templates.add(d)
	case opModuleAux:
		f.noteSkipped("auxiliary data of the module " + moduleName(d.length()))
	case opKeyMeta:
		f.noteSkipped("metadata that modules attach to keys")
	case opMillis:
		f.key.Deadline = d.time()
	case opSeconds:
		f.key.Deadline = 1000 * littleEndian(d.take(4))
	case opDatabase:
		f.key.Database = int(d.length())
	}
}

// end checks the checksum. Files have one since version 5; it is 0 if the Redis was set not to compute one.
func (f *FileReader) end() {
	if f.version >= 5 {
		sum := checksum(f.sum, f.item)
		if want := uint64(littleEndian(f.take(8))); f.err == nil && want != 0 && want != sum {
			f.err = ErrChecksum
		}
	}
	if f.err == nil {
		f.err = io.EOF
	}
}

// take reads n bytes into the item, and returns them. A wrong n takes no memory beyond the bytes that are there.
func (f *FileReader) take(n uint64) []byte {
	const step = 1 << 20
	at := len(f.item)
	for n > 0 && f.err == nil {
		part := int(min(n, step))
		f.item = slices.Grow(f.item, part)
		end := len(f.item)
		f.item = f.item[:end+part]
		if _, err := io.ReadFull(f.from, f.item[end:]); err != nil {
			f.item = f.item[:end]
			f.fail(err)
		}
		n -= uint64(part)
	}
	if f.err != nil {
		return nil
	}
	return f.item[at:]
}

func (f *FileReader) byte() byte {
	b, err := f.from.ReadByte()
	if err != nil {
		f.fail(err)
		return 0
	}
	f.item = append(f.item, b)
	return b
}

func (f *FileReader) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if f.err == nil {
		f.err = err
	}
}
