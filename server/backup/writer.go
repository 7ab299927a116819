package backup

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"
)

const (
	magic          = "MILLRACE BACKUP 1 "
	magicWithPacks = "MILLRACE BACKUP 2 "
	magicNeedsMore = "MILLRACE BACKUP 3 "
	// KindPack is the record kind for a pack of cold entries.
	KindPack = 0xE3
	// KindPackNames is the record kind for the names of packs that are stored as separate files.
	KindPackNames = 0xE4
	kindPartition = 0xE1
	kindEnd       = 0xE2
)

// Head is the header of a backup, stored as its first line.
type Head struct {
	Version    string    `json:"version"` // Millrace version
	Level      uint32    `json:"level"`   // the feature level that a reader must support to load the backup
	Cluster    string    `json:"cluster"` // cluster ID; empty for a standalone node
	Node       string    `json:"node"`
	Partitions int       `json:"partitions"`
	Databases  int       `json:"databases"`
	Applied    uint64    `json:"applied"` // total of applied log entries over all partitions
	Moment     time.Time `json:"moment"`
	// Arranged is the number of partitions that own slots, or 0 if the slots still have their initial assignment.
	Arranged int   `json:"arranged,omitempty"`
	Packs    bool  `json:"-"` // the file may contain packs (format 2 or later)
	Log      *Link `json:"log,omitempty"`
	// Key is the public key to which everything after the first line is encrypted. PacksIn names the directory, next to the file, that
	// holds the backup's packs.
	Key     string `json:"key,omitempty"`
	PacksIn string `json:"packs_in,omitempty"`
}

// SelfContained reports whether the backup is self-contained: it needs neither a key nor external packs.
func (h *Head) SelfContained() bool { return h.Key == "" && h.PacksIn == "" }

// blockBytes are compressed at once. Larger blocks would occupy a core for milliseconds.
const blockBytes = 128 << 10

// Writer writes a backup. After an error every call returns that error.
type Writer struct {
	w         *s2.Writer
	encrypted io.Closer // the encrypting writer
	digest    *xxhash.Digest
	records   uint64
	scratch   []byte
	err       error
}

// NewWriter writes the header and returns a Writer for the records.
func NewWriter(w io.Writer, h Head) (*Writer, error) {
	head, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	begin := magic
	switch {
	case !h.SelfContained():
		begin = magicNeedsMore
	case h.Packs:
		begin = magicWithPacks
	}
	if _, err := io.WriteString(w, withChecksum(begin+string(head))); err != nil {
		return nil, err
	}
	encrypted, err := Encrypt(w, h.Key)
	if err != nil {
		return nil, err
	}
	return &Writer{w: s2.NewWriter(encrypted, s2.WriterConcurrency(1), s2.WriterBlockSize(blockBytes)), encrypted: encrypted, digest: xxhash.New()}, nil
}

// Partition begins the next partition. Its sections follow.
func (w *Writer) Partition(number int, index uint64) error {
	b := binary.AppendUvarint(nil, uint64(number))
	return w.Section(kindPartition, binary.AppendUvarint(b, index))
}

// Section writes a section of the current partition. The caller may reuse body afterwards.
func (w *Writer) Section(kind uint8, body []byte) error {
	w.scratch = binary.AppendUvarint(append(w.scratch[:0], kind), uint64(len(body)))
	w.write(w.scratch)
	w.write(body)
	w.records++
	return w.err
}

func (w *Writer) write(b []byte) {
	if w.err == nil {
		_, _ = w.digest.Write(b) // never fails
		_, w.err = w.w.Write(b)
	}
}

// Close writes the end record. It does not close the underlying writer.
func (w *Writer) Close() error {
	b := binary.AppendUvarint(nil, w.records)
	b = binary.LittleEndian.AppendUint64(b, w.digest.Sum64())
	if err := w.Section(kindEnd, b); err != nil {
		return err
	}
	w.err = w.w.Close()
	if w.err == nil {
		w.err = w.encrypted.Close()
	}
	return w.err
}

// Piped returns a reader that streams a backup with the header h. It calls fill to write the partitions, at the pace of the reader,
// and Read returns fill's error. Close blocks until fill has returned.
func Piped(h Head, fill func(*Writer) error) io.ReadCloser {
	from, to := io.Pipe()
	p := piped{from, make(chan struct{})}
	go func() {
		defer close(p.done)
		w, err := NewWriter(to, h)
		if err == nil {
			err = fill(w)
		}
		if err == nil {
			err = w.Close()
		}
		_ = to.CloseWithError(err) // never fails
	}()
	return p
}

type piped struct {
	*io.PipeReader
	done chan struct{}
}

func (p piped) Close() error {
	defer func() { <-p.done }()
	return p.PipeReader.Close()
}
