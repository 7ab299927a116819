package chain

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/server/backup"
)

const (
	family = "MILLRACE LOG "
	magic  = family + "1 "
	// maxBytes bounds the total size of a file's entries. A single entry can be a gigabyte.
	maxBytes = 1 << 31
)

// Compression formats of the body. Fast needs half the CPU time and 50% more space.
const (
	Small = "zstd"
	Fast  = "s2"
)

// ErrDamaged is returned for a corrupt file.
var ErrDamaged = errors.New("the file is damaged")

// Entry is a log entry. It has the fields of a replication.LogEntry.
type Entry struct {
	Index, Term uint64
	Type        uint8
	Data        []byte
}

// Append appends the body encoding of e to b.
func (e *Entry) Append(b []byte) []byte {
	b = append(binary.AppendUvarint(b, e.Term), e.Type)
	return append(binary.AppendUvarint(b, uint64(len(e.Data))), e.Data...)
}

// Entries decodes count entries that Append encoded, starting at index after+1. The entries alias b.
func Entries(b []byte, after, count uint64) (all []Entry, rest []byte, err error) {
	r := decode.Reader{Rest: b}
	for i := range count {
		term, kind := r.Uvarint(), r.Take(1)
		data := r.Take(r.Uvarint())
		if r.Failed {
			return nil, nil, fmt.Errorf("%w: entry %d is truncated", ErrDamaged, after+1+i)
		}
		all = append(all, Entry{after + 1 + i, term, kind[0], data})
	}
	return all, r.Rest, nil
}

// File is a decoded file of the archived log.
type File struct {
	Head
	Entries map[uint32][]Entry // by partition
}

// Encode encodes a file. entries holds the output of Append for each partition. Encode fills in the size and the hashes of h.
func Encode(h *Head, entries map[uint32][]byte) ([]byte, error) {
	var body bytes.Buffer
	encrypted, err := backup.Encrypt(&body, h.Key)
	if err != nil {
		return nil, err
	}
	var packed io.WriteCloser
	if h.Packing == Fast {
		packed = s2.NewWriter(encrypted, s2.WriterConcurrency(1))
	} else if packed, err = zstd.NewWriter(encrypted, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20)); err != nil {
		return nil, err
	}
	h.Bytes = 0
	for _, s := range h.Partitions {
		if _, err := packed.Write(entries[s.Number]); err != nil {
			return nil, err
		}
		h.Bytes += int64(len(entries[s.Number]))
	}
	if err := errors.Join(packed.Close(), encrypted.Close()); err != nil {
		return nil, err
	}
	h.Sum = hashOf(body.Bytes())
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	line := fmt.Appendf(nil, "%s%s %s\n", magic, checksumOf(text), text)
	h.Hash = hashOf(line)
	return append(line, body.Bytes()...), nil
}

func hashOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func checksumOf(b []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// ParseHead parses the first line of a file, including its line feed.
func ParseHead(line []byte) (*Head, error) {
	rest, known := strings.CutPrefix(string(line), magic)
	sum, text, _ := strings.Cut(rest, " ")
	text, whole := strings.CutSuffix(text, "\n")
	var format int
	if _, err := fmt.Sscanf(string(line[:min(len(line), 32)]), family+"%d ", &format); err == nil && format > 1 {
		return nil, backup.ErrNewer
	}
	if !known || !whole || sum != checksumOf([]byte(text)) {
		return nil, fmt.Errorf("%w: header checksum mismatch", ErrDamaged)
	}
	h := &Head{Hash: hashOf(line)}
	if err := json.Unmarshal([]byte(text), h); err != nil {
		return nil, fmt.Errorf("%w: invalid header: %w", ErrDamaged, err)
	}
	return h, nil
}

// Verify checks all checksums of a file, and returns its header and its body.
func Verify(file []byte) (h *Head, body []byte, err error) {
	end := bytes.IndexByte(file, '\n') + 1
	if h, err = ParseHead(file[:end]); err != nil {
		return nil, nil, err
	}
	if hashOf(file[end:]) != h.Sum || h.Bytes < 0 || h.Bytes > maxBytes {
		return nil, nil, fmt.Errorf("%w: checksum mismatch in its entries", ErrDamaged)
	}
	return h, file[end:], nil
}

// Decode verifies, decrypts and decodes a file.
func Decode(file []byte, keys backup.Keys) (*File, error) {
	h, body, err := Verify(file)
	if err != nil {
		return nil, err
	}
	plain, err := unpack(h, body, keys)
	if errors.Is(err, backup.ErrKey) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	f := &File{Head: *h, Entries: make(map[uint32][]Entry, len(h.Partitions))}
	for _, s := range h.Partitions {
		if f.Entries[s.Number], plain, err = Entries(plain, s.After, s.Last-s.After); err != nil {
			return nil, err
		}
	}
	if len(plain) > 0 {
		return nil, fmt.Errorf("%w: it has more entries than its header declares", ErrDamaged)
	}
	return f, nil
}

func unpack(h *Head, body []byte, keys backup.Keys) ([]byte, error) {
	from, err := keys.Decrypt(bytes.NewReader(body), h.Key)
	if err != nil {
		return nil, err
	}
	if h.Packing == Fast {
		from = s2.NewReader(from)
	} else {
		frames, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		defer frames.Close()
		from = frames
	}
	plain := make([]byte, h.Bytes)
	_, err = io.ReadFull(from, plain)
	return plain, err
}
