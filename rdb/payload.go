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

// maxVersion is the newest version of the format that Parse reads.
const maxVersion = 14

// version15 is that of Redis 8.10, the newest that ParseVersion15 reads.
const version15 = 15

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

// unseal returns the payload without its version and checksum, if the checksum is right and the version is at most newest.
func unseal(b []byte, newest uint64) ([]byte, error) {
	if !checksumHolds(b) || versionOf(b) > newest {
		return nil, ErrChecksum
	}
	return b[:len(b)-footer], nil
}

func checksumHolds(payload []byte) bool {
	end := len(payload) - 8
	return len(payload) >= footer && Checksum(payload[:end]) == binary.LittleEndian.Uint64(payload[end:])
}

// versionOf returns the version of a payload, or 0 if it is too short to have one.
func versionOf(payload []byte) uint64 {
	if len(payload) < footer {
		return 0
	}
	return uint64(binary.LittleEndian.Uint16(payload[len(payload)-footer:]))
}

// IsNew reports whether a payload is of Redis 8.6 or later, whose version of the format Millrace reads since 0.3.0.
func IsNew(payload []byte) bool {
	return len(payload) > footer && shapes[payload[0]] != "" && versionOf(payload) > olderVersion
}

// Parse reads a payload of up to version 14. The Value may alias b. ParseVersion15 and KeyOfPayload also read later versions.
func Parse(b []byte) (Value, error) {
	isNew := IsNew(b)
	b, err := unseal(b, maxVersion)
	if err != nil || len(b) == 0 {
		return Value{}, ErrChecksum
	}
	if b[0] >= typeStream4 && !isNew {
		return Value{}, ErrFormat // as older programs say
	}
	return parseValue(b, maxVersion)
}

// NeedsVersion15 reports whether an undamaged payload is of Redis 8.10, or has a type of hash that only ParseVersion15 reads.
func NeedsVersion15(payload []byte) bool {
	if len(payload) < footer {
		return false
	}
	newHash := len(payload) > footer && encodingOf(payload[0], false).needsConversion()
	version := versionOf(payload)
	return (version == version15 || version < version15 && newHash) && checksumHolds(payload)
}

// ParseVersion15 is Parse that also reads version 15, hash templates, the hashes of the release candidates of Redis 7.4, and
// the sizes in listpacks that Redis 8.8 and Valkey 9.1 write one byte shorter.
func ParseVersion15(b []byte) (Value, error) {
	b, err := unseal(b, version15)
	if err != nil || len(b) == 0 {
		return Value{}, ErrChecksum
	}
	return parseValue(b, version15)
}

// parseValue reads a type and a value that are all of b, in the encodings that are known at that version.
func parseValue(b []byte, version uint64) (v Value, err error) {
	kind, d := encodingOf(b[0], false), newDecoder(b[1:], maxUnpacked)
	switch {
	case kind == String:
		v.Text = d.string()
	case kind.plain() == StreamType:
		v.Stream = d.stream(byte(kind))
		entries := v.Stream.survey()
		d.expect(v.Stream.agrees(entries))
		d.short = entries.short
	case IsCollection(b), kind.needsConversion() && version >= version15:
		v.Collection = d.collection(kind)
	default:
		d.fail()
	}
	d.expect(!d.short || version >= version15)
	if err := d.finish(); err != nil {
		return Value{}, err
	}
	return v, nil
}
