package recycle

import "time"

// A buffer of up to alwaysKept bytes is kept. One of up to maxKept is kept until it has been mostly unused for keptFor.
const (
	alwaysKept = 1 << 20
	maxKept    = 16 << 20
	keptFor    = time.Second
)

// Buffer tracks the use of one buffer. The zero value is ready for use.
type Buffer struct{ needed time.Time }

// Keep returns b without its content, or nil if it should be dropped. The length of b is that of its last message.
func (k *Buffer) Keep(b []byte) []byte {
	if cap(b) > alwaysKept && !k.keepsLarge(b) {
		return nil
	}
	return b[:0]
}

func (k *Buffer) keepsLarge(b []byte) bool {
	if len(b) > cap(b)/4 {
		k.needed = time.Now()
	}
	return cap(b) <= maxKept && time.Since(k.needed) <= keptFor
}
