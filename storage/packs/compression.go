package packs

import (
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// Compression is a compression algorithm. The values are stored in pack files.
type Compression uint8

// The algorithms, from the fastest to the most effective.
const (
	Uncompressed Compression = iota
	S2
	Zstd // only for packs with Blocks; others get S2
)

// decodeSlack is the spare capacity with which the zstd decoder uses its fastest copy loop.
const decodeSlack = 16

// zstdDecoder is safe for concurrent use, and has no goroutines. Only invalid options cause an error.
var zstdDecoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true))

// compressor compresses frames. The zero value is ready for use.
type compressor struct {
	zstd *zstd.Encoder
	buf  []byte
}

// compress returns the stored form of a frame, which is valid until the next call. It compresses only if that saves an eighth,
// because every read pays for decompression.
func (c *compressor) compress(plain []byte, how Compression) ([]byte, Compression) {
	switch how {
	case Uncompressed:
		return plain, Uncompressed
	case S2:
		//lint:ignore SA1019 S2 is a stored format
		c.buf = s2.Encode(c.buf[:cap(c.buf)], plain)
	case Zstd:
		c.buf = c.zstdEncoder().EncodeAll(plain, c.buf[:0])
	}
	if len(c.buf) >= len(plain)-len(plain)/8 {
		return plain, Uncompressed
	}
	return c.buf, how
}

func (c *compressor) zstdEncoder() *zstd.Encoder {
	if c.zstd == nil {
		c.zstd, _ = zstd.NewWriter(nil, // only invalid options cause an error
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	}
	return c.zstd
}

// decompress fills plain, and reports whether stored had exactly that much content. It may overwrite the spare capacity of plain.
func decompress(plain, stored []byte, how Compression) bool {
	var b []byte
	var err error
	switch how {
	case Uncompressed:
		b = append(plain[:0], stored...)
	case S2:
		b, err = s2.Decode(plain, stored)
	case Zstd:
		b, err = zstdDecoder.DecodeAll(stored, plain[:0])
	}
	if err != nil || len(b) != len(plain) {
		return false
	}
	copy(plain, b) // does nothing unless the decoder has used another buffer
	return true
}
