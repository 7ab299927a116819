package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
)

// The errors of Parse.
var (
	// ErrChecksum: the bytes are not a payload, are damaged, or have a newer version.
	ErrChecksum = errors.New("version or checksum of the payload is wrong")
	// ErrFormat: the value is malformed, or of a type that this package does not read.
	ErrFormat = errors.New("bad data in the payload")
)

// maxVersion is the newest version of the format that this package reads.
const maxVersion = 14

// olderVersion is the newest version that programs before Millrace 0.3.0 read.
const olderVersion = 12

// footer is the size of the version and the checksum.
const footer = 2 + 8

// jones is the table of Redis' checksum, its polynomial reflected.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// Checksum is Redis' CRC-64. Unlike Go's it begins with 0, and the result is not inverted.
func Checksum(b []byte) uint64 { return checksum(0, b) }

// checksum returns the checksum of the bytes that have the checksum sum, followed by b.
func checksum(sum uint64, b []byte) uint64 { return ^crc64.Update(^sum, jones, b) }

// Value is a string, a stream or a collection.
type Value struct {
	Text       []byte      // of a string, then never nil
	Stream     *Stream     // nil for another value
	Collection *Collection // nil for another value
}

// The types of values that this package reads.
const (
	typeStream1 = 15
	typeStream2 = 19
	typeStream3 = 21
	typeStream4 = 26
	typeStream5 = 27
)

// unseal returns the payload without its version and checksum, if both are right.
func unseal(b []byte) ([]byte, error) {
	end := len(b) - footer
	if end < 0 || binary.LittleEndian.Uint16(b[end:]) > maxVersion ||
		Checksum(b[:end+2]) != binary.LittleEndian.Uint64(b[end+2:]) {
		return nil, ErrChecksum
	}
	return b[:end], nil
}

// IsNew reports whether a payload is of Redis 8.6 or later, whose version of the format Millrace reads since 0.3.0.
func IsNew(payload []byte) bool {
	end := len(payload) - footer
	return end > 0 && shapes[payload[0]] != "" && binary.LittleEndian.Uint16(payload[end:]) > olderVersion
}

// Parse reads a payload. The Value may alias b.
func Parse(b []byte) (Value, error) {
	isNew := IsNew(b)
	b, err := unseal(b)
	if err != nil || len(b) == 0 {
		return Value{}, ErrChecksum
	}
	if b[0] >= typeStream4 && !isNew {
		return Value{}, ErrFormat // as older programs say
	}
	return parseValue(b[0], b[1:], maxUnpacked)
}

// parseValue reads a value that is all of b. LZF may unpack so many bytes.
func parseValue(kind byte, b []byte, unpack int) (Value, error) {
	d := &decoder{rest: b, unpack: unpack}
	v, known := d.value(kind)
	if !known || d.failed || len(d.rest) > 0 {
		return Value{}, ErrFormat
	}
	return v, nil
}

// value reads a value. known is false, and nothing was read, if this package does not read
// the type.
func (d *decoder) value(kind byte) (v Value, known bool) {
	switch kind {
	case byte(String):
		v.Text = d.string()
	case typeStream1, typeStream2, typeStream3, typeStream4, typeStream5:
		v.Stream = d.stream(kind)
	default:
		if !IsCollection([]byte{kind}) {
			return v, false
		}
		v.Collection = d.collection(Type(kind))
	}
	return v, true
}
