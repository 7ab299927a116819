package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"

	"github.com/millrace-io/millrace/internal/state/decode"
)

var (
	// ErrNotABackup is returned for a file that is not a Millrace backup.
	ErrNotABackup = errors.New("not a Millrace backup")
	// ErrNewer is returned for a format that this version does not support.
	ErrNewer = errors.New("the file was written by a newer version of Millrace: use that version")
	// ErrDamaged is returned for a truncated or corrupt file.
	ErrDamaged = errors.New("the backup is damaged (copy it again or use an earlier one)")
)

const (
	maxHead = 4 << 20
	// bodyChunk is the initial allocation for a record body. The buffer grows as data arrives.
	bodyChunk = 1 << 20
)

// Reader reads a backup sequentially, one partition after another.
type Reader struct {
	head    Head
	from    *source
	r       *bufio.Reader // decompressed records
	digest  *xxhash.Digest
	records uint64
	body    []byte
	next    *partition // partition whose start record was read but not yet returned
	ended   bool
}

type partition struct {
	number int
	index  uint64
}

// Peek returns the header of a backup, and a reader that still returns the whole file.
func Peek(r io.Reader) (Head, io.Reader, error) {
	plain := bufio.NewReader(r)
	line, err := FirstLine(plain)
	if err != nil {
		return Head{}, nil, err
	}
	h, err := parseHead(line)
	return h, io.MultiReader(bytes.NewReader(line), plain), err
}

// NeedsMore reports whether a file is a backup that is encrypted or stores its packs externally. It consumes nothing from r.
func NeedsMore(r *bufio.Reader) bool {
	begin, _ := r.Peek(len(magicNeedsMore)) // ignore the error: the next read returns it again
	return string(begin) == magicNeedsMore
}

// FirstLine returns the first line of a file, including the line feed. The line is incomplete if the file ends first or the line
// exceeds the maximum header size.
func FirstLine(r *bufio.Reader) (line []byte, err error) {
	for err = bufio.ErrBufferFull; err == bufio.ErrBufferFull && len(line) < maxHead; {
		var part []byte
		part, err = r.ReadSlice('\n')
		line = append(line, part...)
	}
	if err == io.EOF || err == bufio.ErrBufferFull {
		err = nil
	}
	return line, err
}

// NewReader reads the header of an unencrypted backup, and returns a Reader for its records.
func NewReader(r io.Reader) (*Reader, error) { return Keys{}.NewReader(r) }

// NewReader reads the header of a backup, and returns a Reader that decrypts with one of the keys if necessary.
func (k Keys) NewReader(r io.Reader) (*Reader, error) {
	plain := bufio.NewReaderSize(r, 64<<10)
	line, err := FirstLine(plain)
	if err != nil {
		return nil, err
	}
	h, err := parseHead(line)
	if err != nil {
		return nil, err
	}
	from := &source{r: plain, bytes: len(line)}
	records, err := k.Decrypt(from, h.Key)
	if errors.Is(err, ErrKey) {
		return nil, err
	} else if err != nil {
		return nil, from.explain(err)
	}
	return &Reader{head: h, from: from, digest: xxhash.New(), r: bufio.NewReaderSize(s2.NewReader(records, s2.ReaderMaxBlockSize(1<<20)), bodyChunk)}, nil
}

func parseHead(line []byte) (h Head, err error) {
	text, found := strings.CutPrefix(string(line), magic)
	for _, later := range []string{magicWithPacks, magicNeedsMore} {
		if !found {
			text, found = strings.CutPrefix(string(line), later)
			h.Packs = found
		}
	}
	switch {
	case !found && strings.HasPrefix(string(line), strings.TrimSuffix(magic, "1 ")):
		return h, ErrNewer
	case strings.HasPrefix(string(line), "REDIS"):
		return h, fmt.Errorf("%w but a Redis RDB file: use millrace import to load it into a running node", ErrNotABackup)
	case !found:
		return h, fmt.Errorf("%w: if the file is compressed or encrypted, decompress or decrypt it first", ErrNotABackup)
	case !strings.HasSuffix(text, "\n"):
		return h, fmt.Errorf("%w: truncated header", ErrDamaged)
	case !checksumMatches(string(line)):
		return h, fmt.Errorf("%w: header checksum mismatch", ErrDamaged)
	}
	if err := json.Unmarshal([]byte(text), &h); err != nil {
		return h, fmt.Errorf("%w: invalid header: %w", ErrDamaged, err)
	}
	return h, nil
}

// Head returns the parsed first line.
func (r *Reader) Head() Head { return r.head }

// Partition advances to the next partition and returns its number and the index of its last log entry. It returns io.EOF once the
// whole file has been read and verified.
func (r *Reader) Partition() (number int, index uint64, err error) {
	for r.next == nil && !r.ended {
		if _, _, err := r.Next(); err != nil && err != io.EOF {
			return 0, 0, err
		}
	}
	if r.ended {
		return 0, 0, io.EOF
	}
	p := r.next
	r.next = nil
	return p.number, p.index, nil
}

// EachPartition advances to each partition of the backup in turn, and calls read with the corresponding element of all. It returns nil
// only if the whole file is intact.
func (r *Reader) EachPartition(all []Linked, read func(Linked) error) error {
	for _, l := range all {
		_, _, err := r.Partition()
		if err == io.EOF {
			err = fmt.Errorf("%w: the partition is missing", ErrDamaged)
		}
		if err == nil {
			err = read(l)
		}
		if err != nil {
			return fmt.Errorf("partition %d: %w", l.Number, err)
		}
	}
	if _, _, err := r.Partition(); err != io.EOF {
		return cmp.Or(err, ErrDamaged)
	}
	return nil
}

// Next returns the next section of the partition, and io.EOF after the last one. body is valid until the next call.
func (r *Reader) Next() (kind uint8, body []byte, err error) {
	if r.next != nil || r.ended {
		return 0, nil, io.EOF
	}
	before := r.digest.Sum64()
	kind, body, err = r.record()
	if err != nil {
		return 0, nil, r.from.explain(err)
	}
	switch kind {
	case kindPartition:
		d := decode.Reader{Rest: body}
		p := &partition{int(min(d.Uvarint(), 1<<20)), d.Uvarint()}
		if !d.Done() {
			return 0, nil, fmt.Errorf("%w: record %d is not a partition", ErrDamaged, r.records)
		}
		r.next = p
	case kindEnd:
		d := decode.Reader{Rest: body}
		records, sum := d.Uvarint(), d.Take(8)
		if !d.Done() || records != r.records || binary.LittleEndian.Uint64(sum) != before {
			return 0, nil, fmt.Errorf("%w: its end record does not match its contents", ErrDamaged)
		}
		if _, err := r.r.ReadByte(); err != io.EOF {
			return 0, nil, fmt.Errorf("%w: unexpected data after its end record", ErrDamaged)
		}
		r.ended = true
	default:
		r.records++
		return kind, body, nil
	}
	r.records++
	return 0, nil, io.EOF
}

// record reads one record into r.body.
func (r *Reader) record() (kind uint8, body []byte, err error) {
	if kind, err = r.r.ReadByte(); err != nil {
		return 0, nil, err
	}
	length, err := binary.ReadUvarint(r.r)
	if err != nil {
		return 0, nil, err
	}
	r.body = r.body[:0]
	for left := length; left > 0; {
		n := int(min(left, uint64(max(bodyChunk, len(r.body)))))
		at := len(r.body)
		r.body = slices.Grow(r.body, n)[:at+n]
		if _, err := io.ReadFull(r.r, r.body[at:]); err != nil {
			return 0, nil, err
		}
		left -= uint64(n)
	}
	_, _ = r.digest.Write(binary.AppendUvarint([]byte{kind}, length)) // never fails
	_, _ = r.digest.Write(r.body)
	return kind, r.body, nil
}
