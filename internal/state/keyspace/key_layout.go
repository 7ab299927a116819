package keyspace

import (
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/collections"
)

// A Key is only the header of its allocation. The rest has one of two layouts:
//
//	short  the bytes of the name, then those of a string
//	wide   the fields of wideKey, which point to a name and to a value of any kind
//
// Most keys of a large database are short strings. As a single pointer-free allocation, such a key uses 64 bytes instead of the 160 of
// a struct with a name and a value, a GET incurs one cache miss instead of three, and the garbage collector does not scan it. Go has
// no variable-size structs, so this file casts pointers. No other file depends on the layout.

const (
	headBytes = int(unsafe.Sizeof(Key{}))
	// maxShort is the maximum combined length of name and string value for the short layout, which stores both inline.
	maxShort = 256 - headBytes
	// isWide is stored instead of the name length to mark a key that has the wideKey layout.
	isWide = 255
)

type wideKey struct {
	Key
	name   string
	stream *StreamValue
	value  collections.Value // a string uses only Bytes
	idle   *idleStream       // replaces stream
}

// shared reports whether a view or another key may share the string's bytes. A wide key has no other use for textBytes.
func (k *wideKey) shared() bool { return k.textBytes != 0 }

func (k *wideKey) setShared(shared bool) {
	k.textBytes = 0
	if shared {
		k.textBytes = 1
	}
}

// newWide returns a wide key without a value. Its header is a copy of head.
func newWide(head Key, name string) *wideKey {
	head.nameBytes, head.textBytes = isWide, 0
	return &wideKey{Key: head, name: name}
}

// fitsShort reports whether a name and a string value are small enough to be stored inline in a Key.
func fitsShort(name string, text []byte) bool { return len(name)+len(text) <= maxShort }

// shortSize returns the allocation size of a short key whose name and string have the given total length. Go's size classes are 16
// bytes apart in this range.
func shortSize(bytes int) int { return (headBytes + max(bytes, 1) + 15) &^ 15 }

// newShort returns a short key with a copy of head, name and text, which must fit.
func newShort(head Key, name string, text []byte) *Key {
	words := make([]uint64, shortSize(len(name)+len(text))/8)
	k := (*Key)(unsafe.Pointer(unsafe.SliceData(words)))
	*k = head
	k.nameBytes, k.textBytes = uint8(len(name)), uint8(len(text))
	copy(k.inline(), name)
	copy(k.inline()[len(name):], text)
	return k
}

func (k *Key) short() bool { return k.nameBytes != isWide }

// inline returns the name and the string of a short key.
func (k *Key) inline() []byte {
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(k), headBytes)), int(k.nameBytes)+int(k.textBytes))
}

// overwrite replaces the string of a short key in place. It returns false if that would change the allocation size.
func (k *Key) overwrite(text []byte) bool {
	if shortSize(int(k.nameBytes)+len(text)) != shortSize(len(k.inline())) {
		return false
	}
	k.textBytes = uint8(len(text))
	copy(k.inline()[k.nameBytes:], text)
	return true
}

// wide returns the key as a wideKey. It panics if the key has the short (inline) layout, which only strings can have.
func (k *Key) wide() *wideKey {
	if k.short() {
		panic("keyspace: a short key is taken for a wide one")
	}
	return (*wideKey)(unsafe.Pointer(k))
}

// Name returns the key's name.
func (k *Key) Name() string {
	if k.short() {
		return asString(k.inline()[:k.nameBytes]) // safe without a copy: Key.overwrite never modifies the name
	}
	return (*wideKey)(unsafe.Pointer(k)).name
}

// text returns the bytes of a string, never nil.
func (k *Key) text() []byte {
	if k.short() {
		return k.inline()[k.nameBytes:]
	}
	return k.wide().value.Bytes
}

// asString returns b as a string without a copy. b must not change while the string is used.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns s as bytes without a copy. They must not be written to.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
