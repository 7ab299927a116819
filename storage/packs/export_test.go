package packs

import "bytes"

// HeaderOf returns the header of a file of that format.
var HeaderOf = headerOf

// Range returns a copy of what View reads.
func (r *Record) Range(offset, n int64) (b []byte, err error) {
	err = r.View(offset, n, func(read []byte) { b = bytes.Clone(read) })
	return b, err
}
