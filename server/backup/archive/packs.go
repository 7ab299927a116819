package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/s2"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

const (
	// nameBytes is the size of a pack's name, the first field of its record.
	nameBytes = 32
	// maxInFlight is the number of concurrent pack transfers. Packs are small, and request latency is high.
	maxInFlight = 16
	// listPrefix is the name prefix of the file that lists a backup's packs.
	listPrefix = "of-"
)

// fileOf returns the file name of a pack. The name depends on backup-key.
func fileOf(name []byte, key string) string {
	if key == "" {
		return hex.EncodeToString(name)
	}
	keyHash := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%x-%x", name, keyHash[:4])
}

// Writer writes a backup whose packs are separate files, and uploads the packs that the store lacks.
type Writer struct {
	*backup.Writer
	ctx       context.Context // stored because the methods of backup.Writer have no context
	to        store.Store
	name, key string
	has       map[string]bool
	names     []byte // pack names not yet written to a record
	list      strings.Builder
	uploaded  func()

	uploadSlots chan struct{} // semaphore that limits concurrent uploads
	running     sync.WaitGroup
	mu          sync.Mutex // guards err
	err         error
}

// NewWriter starts the backup with the given name. uploaded is called after each pack upload.
func (a *Archive) NewWriter(ctx context.Context, to io.Writer, name string, h backup.Head, uploaded func()) (*Writer, error) {
	w := &Writer{ctx: ctx, to: a.packs, name: name, key: h.Key, has: map[string]bool{}, uploaded: uploaded, uploadSlots: make(chan struct{}, maxInFlight)}
	files, err := a.packs.List(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		w.has[f.Name] = true
	}
	h.PacksIn = packsPrefix + a.ID
	w.Writer, err = backup.NewWriter(to, h)
	return w, err
}

// AddReference adds a reference to a pack that is already in the store. It returns false if the store lacks the pack, which the caller must
// then pass to Section.
func (w *Writer) AddReference(pack []byte) bool {
	file := fileOf(pack, w.key)
	if w.has[file] {
		w.names = append(w.names, pack...)
		w.list.WriteString(file + "\n")
	}
	return w.has[file]
}

// Section is like backup.Writer.Section, but uploads packs as separate files.
func (w *Writer) Section(kind uint8, body []byte) error {
	if kind != backup.KindPack || len(body) < nameBytes {
		return errors.Join(w.flush(), w.Writer.Section(kind, body))
	}
	if name := body[:nameBytes]; !w.AddReference(name) {
		file, pack := fileOf(name, w.key), bytes.Clone(body)
		w.has[file] = true
		w.AddReference(name)
		w.uploadSlots <- struct{}{}
		w.running.Go(func() {
			err := w.upload(file, pack)
			<-w.uploadSlots
			w.mu.Lock()
			defer w.mu.Unlock()
			w.err = cmp.Or(w.err, err)
		})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

func (w *Writer) upload(file string, pack []byte) error {
	var b bytes.Buffer
	encrypted, err := backup.Encrypt(&b, w.key)
	if err != nil {
		return err
	}
	packed := s2.NewWriter(encrypted, s2.WriterConcurrency(1), s2.WriterBlockSize(256<<10))
	_, err = packed.Write(pack)
	if err = errors.Join(err, packed.Close(), encrypted.Close()); err != nil {
		return err
	}
	if _, err := w.to.Write(w.ctx, file, &b); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	w.uploaded()
	return nil
}

func (w *Writer) flush() error {
	if len(w.names) == 0 {
		return nil
	}
	defer func() { w.names = w.names[:0] }()
	return w.Writer.Section(backup.KindPackNames, w.names)
}

// Close waits for the pack uploads, stores the pack list, and then finishes the backup.
func (w *Writer) Close() error {
	w.running.Wait()
	if w.err != nil {
		return w.err
	}
	// Two nodes may write a backup of the same name, each with its own packs. Only one backup is stored, but each node writes its own
	// list.
	list := fmt.Sprintf("%s%s.%.4x", listPrefix, w.name, sha256.Sum256([]byte(w.list.String())))
	if _, err := w.to.Write(w.ctx, list, strings.NewReader(w.list.String())); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return w.Writer.Close()
}

// Wait blocks until all uploads have ended. Call it when abandoning a backup.
func (w *Writer) Wait() { w.running.Wait() }

// Reader reads a backup, and replaces pack references with the packs themselves.
type Reader struct {
	*backup.Reader
	ctx   context.Context // stored because the methods of backup.Reader have no context
	from  store.Store
	keys  backup.Keys
	has   func(name []byte) bool
	names [][]byte // names of the packs to fetch once packs is drained
	packs [][]byte
}

// NewReader reads the header of a backup from this location. The Reader skips the packs for which has returns true; has may be nil.
func (l Location) NewReader(ctx context.Context, file io.Reader, has func(name []byte) bool) (*Reader, error) {
	b, err := l.Keys.NewReader(file)
	if err != nil {
		return nil, err
	}
	r := &Reader{Reader: b, ctx: ctx, keys: l.Keys, has: has}
	if dir := b.Head().PacksIn; dir != "" {
		if !strings.HasPrefix(dir, packsPrefix) || strings.ContainsAny(dir, `/\`) {
			return nil, fmt.Errorf("%w: invalid pack directory %.40q in its header", backup.ErrDamaged, dir)
		}
		r.from, err = l.openSubdir(dir, false)
	}
	return r, err
}

// Next is like backup.Reader.Next, but resolves pack references.
func (r *Reader) Next() (kind uint8, body []byte, err error) {
	for len(r.packs) == 0 {
		if len(r.names) > 0 {
			if err := r.fetch(); err != nil {
				return 0, nil, err
			}
			break
		}
		kind, body, err = r.Reader.Next()
		if err != nil || kind != backup.KindPackNames || r.from == nil {
			return kind, body, err
		}
		for name := range slices.Chunk(bytes.Clone(body), nameBytes) {
			if r.has == nil || !r.has(name) {
				r.names = append(r.names, name)
			}
		}
	}
	body, r.packs = r.packs[0], r.packs[1:]
	return backup.KindPack, body, nil
}

// fetch downloads the next batch of packs concurrently.
func (r *Reader) fetch() error {
	names := r.names[:min(len(r.names), maxInFlight)]
	packs, errs := make([][]byte, len(names)), make([]error, len(names))
	var running sync.WaitGroup
	for i, name := range names {
		running.Go(func() { packs[i], errs[i] = r.pack(name) })
	}
	running.Wait()
	r.names, r.packs = r.names[len(names):], packs
	return cmp.Or(errs...)
}

func (r *Reader) pack(name []byte) (pack []byte, err error) {
	h := r.Head()
	pack, err = readPack(r.ctx, r.from, h.PacksIn, name, r.keys, h.Key)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: the pack directory %s, which must be next to the backup and holds its cold entries, is missing %s",
			backup.ErrDamaged, h.PacksIn, fileOf(name, h.Key))
	}
	return pack, err
}

// Pack returns a pack by the name that a backup uses for it. An encrypted pack is found only if Keys has its private key.
func (a *Archive) Pack(ctx context.Context, name []byte) (pack []byte, err error) {
	for _, key := range append(a.Keys.Public(), "") {
		pack, err = readPack(ctx, a.packs, packsPrefix+a.ID, name, a.Keys, key)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return pack, err
}

// readPack reads a pack that is encrypted to the public key key. directory names the store in error messages.
func readPack(ctx context.Context, from store.Store, directory string, name []byte, keys backup.Keys, key string) (pack []byte, err error) {
	file := fileOf(name, key)
	b, err := readAll(ctx, from, file)
	if err != nil {
		return nil, err
	}
	packed, err := keys.Decrypt(bytes.NewReader(b), key)
	if err == nil {
		pack, err = io.ReadAll(s2.NewReader(packed))
	}
	if err != nil || !bytes.HasPrefix(pack, name) {
		return nil, fmt.Errorf("%w: pack %s/%s is corrupt; delete it so that the next backup uploads it again", backup.ErrDamaged, directory, file)
	}
	return pack, nil
}
