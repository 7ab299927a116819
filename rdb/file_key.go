package rdb

import (
	"encoding/binary"
	"math"
)

// FileKey is a key in a file.
type FileKey struct {
	Database int
	Name     []byte
	Deadline int64 // in Unix ms, 0: it has none
	kind     byte
	value    []byte
	version  uint64
	valkey   bool
}

// The types of values that only files have for us.
const (
	typeModule     = 7
	typeArray      = 28
	typeValkeyHash = 22 // fields with deadlines, as Valkey writes them. In a file of Redis it is something else.
)

// Foreign names the kind of a value that Parse does not read, in the plural. For all others it returns "".
func (k *FileKey) Foreign() string {
	switch k.kind {
	case typeArray:
		return "arrays"
	case typeModule:
		return "values of the module " + k.module()
	}
	return ""
}

// module returns the name of the module that the value belongs to.
func (k *FileKey) module() string {
	// The name has 9 characters of 6 bits. The 10 bits behind them are a version.
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	d := decoder{rest: k.value}
	id := d.length()
	name := make([]byte, 9)
	for i := range name {
		name[i] = characters[id>>(64-6*(i+1))&63]
	}
	return string(name)
}

// FieldsExpire reports whether the value is a hash some of whose fields have deadlines.
func (k *FileKey) FieldsExpire() bool {
	return k.kind == byte(HashWithExpiry) || k.kind == typeHashPackEx || k.valkey && k.kind == typeValkeyHash
}

// Size returns how many bytes the value has in the file.
func (k *FileKey) Size() int { return len(k.value) }

// Value reads the value. Unlike Parse it unpacks any number of bytes: the caller has chosen the file. The Value may alias the key.
func (k *FileKey) Value() (Value, error) {
	if k.valkey && k.kind == typeValkeyHash {
		return Parse(k.AppendPayload(nil))
	}
	return parseValue(k.kind, k.value, math.MaxInt)
}

// AppendPayload appends to b, which must be empty, the payload that DUMP would return for the key.
func (k *FileKey) AppendPayload(b []byte) []byte {
	if k.valkey && k.kind == typeValkeyHash {
		return k.appendValkeyHash(b)
	}
	version := uint64(olderVersion) // for all that it can hold, as nodes of an older level take it, too
	if k.kind >= typeStream4 {
		version = maxVersion
	}
	b = append(append(b, k.kind), k.value...)
	b = binary.LittleEndian.AppendUint16(b, uint16(min(k.version, version)))
	return binary.LittleEndian.AppendUint64(b, Checksum(b))
}

// versionOfValkey is the first version of the format that only Valkey has.
const versionOfValkey = 80

// OfRedis returns the output of a DUMP in the form of Redis: Valkey has one of its own since version 9.
func OfRedis(payload []byte) []byte {
	end := len(payload) - footer
	if end < 1 || binary.LittleEndian.Uint16(payload[end:]) < versionOfValkey {
		return payload
	}
	k := FileKey{kind: payload[0], value: payload[1:end], version: versionOfValkey, valkey: true}
	return k.AppendPayload(nil)
}

// appendValkeyHash appends a hash of Valkey, in which each field's value is followed by its deadline or -1, in the form of Redis.
func (k *FileKey) appendValkeyHash(b []byte) []byte {
	d := &decoder{rest: k.value, unpack: maxUnpacked}
	var texts [][]byte
	var deadlines []int64
	earliest := int64(0)
	for n := d.length(); n > 0 && !d.failed; n-- {
		texts = append(texts, d.string(), d.string())
		deadline := max(d.time(), 0)
		if deadline != 0 && (earliest == 0 || deadline < earliest) {
			earliest = deadline
		}
		deadlines = append(deadlines, deadline)
	}
	b = AppendExpiryHead(b, earliest, len(deadlines))
	for i, deadline := range deadlines {
		b = AppendText(AppendText(AppendExpiry(b, earliest, deadline), texts[2*i]), texts[2*i+1])
	}
	return Seal(b)
}
