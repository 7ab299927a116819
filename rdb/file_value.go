package rdb

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
)

// decoder returns a decoder at the start of the value. It has no decompression limit, because the input comes from a source that the
// caller chose.
func (k *FileKey) decoder() *decoder {
	d := newDecoder(k.value, math.MaxInt)
	d.templates = k.templates
	return d
}

// stringPiece is the size of the pieces in which EachElement yields a string.
const stringPiece = 1 << 20

// EachElement calls f with each element of a collection in the stored order, and returns the first error of f. For a string
// it calls f with consecutive pieces of at most 1 MiB, at least once. The slices are valid only during the call.
//
// It holds one element in memory at a time. It returns ErrFormat for a stream, and for a malformed value, possibly after some calls of
// f. Use Measure to validate a value beforehand.
func (k *FileKey) EachElement(f func(Element) error) error {
	d := k.decoder()
	if k.Type() != String {
		if err := d.walk(k.encoding(), f); err != nil {
			return err
		}
		return d.finish()
	}
	text := decoder{window: d.blob().open()}
	err := d.finish()
	for more := true; more && err == nil; more = text.left() > 0 {
		err = f(Element{Value: text.read(uint64(min(text.left(), stringPiece)))})
	}
	return err
}

// Stream reads and checks a stream. Its entries stay compressed, and EachEntry decodes them one at a time. The Stream aliases
// the key.
//
// Counters and IDs that contradict the entries are corrected, since Redis writes and loads such streams (redis/redis#15364).
// EachEntry omits the deleted entries of a corrected stream.
func (k *FileKey) Stream() (*Stream, error) {
	if k.Type() != StreamType {
		return nil, fmt.Errorf("%w: the value is not a stream", ErrFormat)
	}
	d := k.decoder()
	s := d.stream(k.kind)
	d.expect(!d.failed && s.correct())
	if err := d.finish(); err != nil {
		return nil, err
	}
	return s, nil
}

// Measure is the uncompressed size of a value. An element is a whole string, a list element, a member without its score, a field with
// its value, or a stream entry with its field names and values.
type Measure struct {
	Elements int64
	Bytes    int64 // total size of all elements
	Largest  int64 // bytes of the largest element
}

func (m *Measure) add(size int) {
	m.Elements++
	m.Bytes += int64(size)
	m.Largest = max(m.Largest, int64(size))
}

func (m *Measure) merge(other Measure) {
	m.Elements += other.Elements
	m.Bytes += other.Bytes
	m.Largest = max(m.Largest, other.Largest)
}

// Measure validates the whole value and returns its size. It needs memory for one element, plus 8 bytes per member or field, plus the
// groups of a stream.
func (k *FileKey) Measure() (m Measure, err error) {
	switch k.Type() {
	case String:
		d := k.decoder()
		m.add(d.blob().size)
		return m, d.finish()
	case StreamType:
		s, err := k.Stream()
		if err != nil {
			return m, err
		}
		return s.measure, nil
	}
	// Duplicates are detected by hash. Two distinct names can collide under one seed, but in practice not under three.
	for seed := range byte(3) {
		m, err = k.measureCollection([]byte{seed})
		if err != errRepeated {
			break
		}
	}
	return m, err
}

var (
	errRepeated = fmt.Errorf("%w: a member or field occurs twice", ErrFormat)
	errEmpty    = fmt.Errorf("%w: the collection has no elements", ErrFormat)
	errStop     = errors.New("stop at the first element")
)

// measureCollection returns errRepeated if two members or fields have the same hash.
func (k *FileKey) measureCollection(seed []byte) (m Measure, err error) {
	unique := k.Type() != List
	hash := fnv.New64a()
	var hashes []uint64
	checkAt := 1 << 16 // duplicates compress well, so check periodically, before their hashes exhaust memory
	err = k.EachElement(func(e Element) error {
		m.add(len(e.Name) + len(e.Value))
		if unique {
			hash.Reset()
			hash.Write(seed)
			hash.Write(e.Name)
			hashes = append(hashes, hash.Sum64())
		}
		if len(hashes) < checkAt {
			return nil
		}
		checkAt *= 4
		return checkDistinct(hashes)
	})
	switch {
	case err != nil:
		return m, err
	case m.Elements == 0:
		return m, errEmpty
	}
	return m, checkDistinct(hashes)
}

// checkDistinct returns errRepeated if a hash occurs twice. It reorders the hashes.
func checkDistinct(hashes []uint64) error {
	slices.Sort(hashes)
	if len(slices.Compact(hashes)) < len(hashes) {
		return errRepeated
	}
	return nil
}

// isEmpty reports whether the value is a collection without elements. Old versions of Redis wrote these by mistake.
func (k *FileKey) isEmpty() bool {
	const largest = 256 // enough for a few empty list nodes; avoids decoding larger values twice
	return k.Size() <= largest && k.Type() != String && k.EachElement(func(Element) error { return errStop }) == nil
}
