package blocking

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// TypeSet is a set of job types, as sorted names that each follow their length. Equal sets compare
// equal. The zero value has every type.
type TypeSet string

const lengthBytes = 4

// NewTypeSet returns the set of some types. Without any, it returns the zero value.
func NewTypeSet(names [][]byte) TypeSet {
	names = slices.Clone(names)
	slices.SortFunc(names, bytes.Compare)

	var b []byte
	for _, name := range slices.CompactFunc(names, bytes.Equal) {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(name))), name...)
	}
	return TypeSet(b)
}

// Accepts reports whether a reader with these types receives a job. An empty jobType stands for none.
func (s TypeSet) Accepts(jobType string) bool {
	for rest := string(s); rest != "" && jobType != ""; {
		end := lengthBytes + int(binary.BigEndian.Uint32([]byte(rest[:lengthBytes])))
		if rest[lengthBytes:end] == jobType {
			return true
		}
		rest = rest[end:]
	}
	return s == "" || jobType == ""
}
