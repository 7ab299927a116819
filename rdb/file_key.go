package rdb

import (
	"encoding/binary"
	"fmt"
)

// FileKey is a key with its value, read from an RDB file. It can also hold the value of a DUMP payload; see KeyOfPayload.
type FileKey struct {
	Database  int
	Name      []byte
	Deadline  int64 // in Unix ms; 0 if none
	kind      byte
	value     []byte
	version   uint64
	valkey    bool
	templates templates
}

// Value types that Millrace does not support.
const (
	typeModule      = 7
	typeArray       = 28
	typeBitmap      = 33
	typeSetPackEx   = 34
	typeSetExpiry   = 35
	typeRateLimiter = 36
)

// Types 22 and 23 have different meanings in Valkey and Redis. This package maps Valkey's to numbers that neither uses.
const (
	valkeyOffset       = 200
	typeValkeyHash     = valkeyOffset + 22 // fields with deadlines
	typeValkeyPathHash = valkeyOffset + 23
)

// unknownType replaces stored types that collide with the remapped Valkey types.
const unknownType = valkeyOffset

// encodingOf maps a stored type byte to this package's Type.
func encodingOf(kind byte, valkey bool) Type {
	switch {
	case kind == typeValkeyHash || kind == typeValkeyPathHash:
		return unknownType
	case valkey && (kind == typeHashExpiryRC || kind == typeHashPackExRC):
		return valkeyOffset + Type(kind)
	}
	return Type(kind)
}

func (k *FileKey) encoding() Type { return encodingOf(k.kind, k.valkey) }

// versionOfValkey is the first Valkey-only RDB version.
const versionOfValkey = 80

// KeyOfPayload returns the value in a DUMP payload as a key without name or deadline. The key aliases the payload. Like FileReader, it
// accepts every version of Redis and Valkey, because a new encoding always has a new type. The error wraps ErrChecksum for a corrupt
// payload, and ErrFormat for an unsupported type. Use Measure to validate the value itself.
func KeyOfPayload(payload []byte) (FileKey, error) {
	if len(payload) <= footer || !checksumValid(payload) {
		return FileKey{}, ErrChecksum
	}
	version := versionOf(payload)
	k := FileKey{kind: payload[0], value: payload[1 : len(payload)-footer], version: version, valkey: version >= versionOfValkey}
	switch {
	case k.Foreign() != "":
		return FileKey{}, fmt.Errorf("%w: Millrace does not support %s", ErrFormat, k.Foreign())
	case k.kind >= firstOp || shapeOf(k.encoding()) == "":
		return FileKey{}, fmt.Errorf("%w: unknown type %d in RDB version %d", ErrFormat, k.kind, version)
	}
	return k, nil
}

// Type returns String, List, Set, SortedSet, Hash or StreamType, regardless of the encoding. For an unsupported value (see Foreign) it
// returns none of these.
func (k *FileKey) Type() Type { return k.encoding().plain() }

// Foreign returns the plural name of the value's type if Millrace does not support it, and "" otherwise.
func (k *FileKey) Foreign() string {
	switch k.encoding() {
	case typeArray:
		return "arrays"
	case typeBitmap:
		return "compressed bitmaps"
	case typeSetPackEx, typeSetExpiry:
		return "sets with expiring members"
	case typeRateLimiter:
		return "GCRA rate limiters"
	case typeValkeyPathHash:
		return "path hashes"
	case typeModule:
		return "values of the module " + moduleName(k.decoder().length())
	}
	return ""
}

// moduleName returns the name in the ID of a module's data type.
func moduleName(id uint64) string {
	// The name has 9 characters of 6 bits each. The remaining 10 bits are a version.
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	name := make([]byte, 9)
	for i := range name {
		name[i] = characters[id>>(64-6*(i+1))&63]
	}
	return string(name)
}

// FieldsExpire reports whether the value is a hash with field deadlines.
func (k *FileKey) FieldsExpire() bool { return k.encoding().hasDeadlines() }

// Size returns the size of the value in the file, in bytes.
func (k *FileKey) Size() int { return len(k.value) }

// AppendPayload appends the value to b, which must be empty, as a DUMP payload that Parse accepts. RESTORE therefore accepts it too,
// since Millrace 0.3.0. Collections in newer encodings, and streams that FileKey.Stream had to correct, are re-encoded without
// compression, so check their size with Measure first. For a malformed or unsupported value it appends a payload that Parse rejects.
func (k *FileKey) AppendPayload(b []byte) []byte {
	if k.encoding().needsConversion() || k.hasShortSizes() {
		return k.appendPlain(b)
	}
	version := uint64(olderVersion) // use the older version where possible, so that nodes at an older feature level accept the payload
	if k.kind >= typeStream4 {
		version = maxVersion
	}
	b = k.appendValue(append(b, k.kind))
	b = binary.LittleEndian.AppendUint16(b, uint16(min(k.version, version)))
	return binary.LittleEndian.AppendUint64(b, Checksum(b))
}

// appendValue appends the value in its own encoding.
func (k *FileKey) appendValue(b []byte) []byte {
	switch {
	case k.Type() == StreamType:
		s, err := k.Stream()
		if err == nil && s.corrected {
			return s.appendCorrected(b, k.kind)
		}
	case k.encoding() == typeValkeyPathHash:
		return b // omit the value, because Redis would misread it as a hash
	}
	return append(b, k.value...)
}

// hasShortSizes reports whether the value is a collection with a listpack whose back lengths use the shorter encoding of Redis 8.8 and
// Valkey 9.1. Such a listpack is well-formed, but Parse rejects it.
func (k *FileKey) hasShortSizes() bool {
	switch k.encoding() {
	case typeListPacks, typeSetPack, typeSortedPack, typeHashPack, typeHashPackEx:
		d := k.decoder()
		_ = d.walk(k.encoding(), func(Element) error { return nil }) // returns only the callback's errors
		return d.short
	}
	return false
}

// appendPlain appends the payload of a collection in the plain encoding, or in that of Redis 7.4 if a field has a deadline.
func (k *FileKey) appendPlain(b []byte) []byte {
	kind, elements, earliest := k.Type(), 0, int64(0)
	err := k.EachElement(func(e Element) error {
		elements++
		if e.Deadline != 0 && (earliest == 0 || e.Deadline < earliest) {
			earliest = e.Deadline
		}
		return nil
	})
	switch {
	case err != nil:
		return Seal(AppendHead(b, kind, 0))
	case earliest == 0:
		b = AppendHead(b, kind, elements)
	default:
		b = AppendExpiryHead(b, earliest, elements)
	}
	_ = k.EachElement(func(e Element) error { // the first pass has checked the value
		if earliest != 0 {
			b = AppendExpiry(b, earliest, e.Deadline)
		}
		b = AppendText(b, e.Name)
		switch kind {
		case Hash:
			b = AppendText(b, e.Value)
		case SortedSet:
			b = AppendScore(b, e.Score)
		}
		return nil
	})
	return Seal(b)
}
