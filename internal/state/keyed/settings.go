package keyed

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/filter"
)

// DefaultCompactAfter is the default of COMPACTAFTER, in ms.
const DefaultCompactAfter = 10 * 60_000

// Settings are the options of XQ.SET that concern the index. Each has a boolean that records that
// it is set, because a field name may be empty. The zero value means no index.
type Settings struct {
	Unique, Compacts, HasDelay, HasTombstone bool

	UniqueBy, CompactBy, Tombstone string
	Delay                          int64 // COMPACTAFTER, in ms
}

// Field returns the name of the field whose values are the keys.
func (s *Settings) Field() string {
	if s.Unique {
		return s.UniqueBy
	}
	return s.CompactBy
}

// Enabled reports whether the stream has an index.
func (s *Settings) Enabled() bool { return s.Unique || s.Compacts }

func (s *Settings) delay() int64 {
	if s.HasDelay {
		return s.Delay
	}
	return DefaultCompactAfter
}

// IsKey reports whether a value of the field is a key at a feature level.
func IsKey(value []byte, level uint32) bool {
	return level < feature.FalseAndNull || !filter.IsNull(string(value))
}

// KeyOf returns the key of an entry at a feature level, or false if it has none.
func (s *Settings) KeyOf(fields [][]byte, level uint32) (Key, bool) {
	value, ok := filter.Value(fields, s.Field())
	if !ok || !IsKey(value, level) {
		return Key{}, false
	}
	return Sum(value), true
}

// IsTombstone reports whether an entry deletes its key at a feature level.
func (s *Settings) IsTombstone(fields [][]byte, level uint32) bool {
	if !s.HasTombstone {
		return false
	}
	value, ok := filter.Value(fields, s.Tombstone)
	return ok && (level < feature.FalseAndNull || filter.IsTrue(string(value)))
}

func (s *Settings) stateOf(fields [][]byte, level uint32) state {
	if s.IsTombstone(fields, level) {
		return tombstone
	}
	return latest
}

// AppendTo appends the encoding of the settings; see doc.go.
func (s *Settings) AppendTo(b []byte) []byte {
	b = appendFlags(b, s.Unique, s.Compacts, s.HasDelay, s.HasTombstone)
	b = appendText(b, s.Field())
	b = binary.AppendUvarint(b, uint64(s.Delay))
	return appendText(b, s.Tombstone)
}

// ReadSettings is the inverse of AppendTo. It fails d unless they are valid, and enable an index.
func ReadSettings(d *decode.Reader) (s Settings) {
	readFlags(d, &s.Unique, &s.Compacts, &s.HasDelay, &s.HasTombstone)
	if field := string(d.Bytes()); s.Unique {
		s.UniqueBy = field
	} else {
		s.CompactBy = field
	}
	s.Delay = readCount(d)
	s.Tombstone = string(d.Bytes())
	unused := !s.HasDelay && s.Delay != 0 || !s.HasTombstone && s.Tombstone != ""
	if unused || s.Unique == s.Compacts || s.Unique && (s.HasDelay || s.HasTombstone) {
		d.Fail()
	}
	return s
}

// Key is the first 128 bits of the SHA-256 of a value.
type Key struct{ high, low uint64 }

// Sum returns the key for a value.
func Sum(value []byte) Key {
	sum := sha256.Sum256(value)
	return Key{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}

func (k Key) less(other Key) bool {
	return k.high < other.high || k.high == other.high && k.low < other.low
}

// fingerprint links a replaced entry to the tombstone of its key. A collision only delays a deletion.
func (k Key) fingerprint() uint32 { return uint32(k.low) }
