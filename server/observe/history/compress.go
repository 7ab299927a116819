package history

import (
	"bytes"
	"compress/flate"
	"io"
)

// maxRow limits the size of a decompressed row.
const maxRow = 16 << 20

func compress(row []byte) []byte {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.DefaultCompression) // the level is valid, and writes to a buffer cannot fail
	_, _ = w.Write(row)
	_ = w.Close()
	return b.Bytes()
}

// decompressor decompresses rows into a reused buffer.
type decompressor struct {
	from  bytes.Reader
	flate io.ReadCloser
	row   bytes.Buffer
}

// decompress returns a row that is valid until the next call. For a corrupt row it returns the readable prefix.
func (d *decompressor) decompress(packed []byte) []byte {
	d.from.Reset(packed)
	if d.flate == nil {
		d.flate = flate.NewReader(&d.from)
	} else {
		_ = d.flate.(flate.Resetter).Reset(&d.from, nil) // without a dictionary it can't fail
	}
	d.row.Reset()
	_, _ = d.row.ReadFrom(io.LimitReader(d.flate, maxRow))
	return d.row.Bytes()
}
