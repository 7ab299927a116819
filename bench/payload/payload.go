package payload

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Random returns bytes that cannot be compressed.
func Random(size int) string {
	b := make([]byte, 0, size+8)
	for len(b) < size {
		b = binary.LittleEndian.AppendUint64(b, rand.Uint64())
	}
	return string(b[:size])
}

// JSON returns an order event of exactly size bytes, which must be at least 100. It has a random
// UUID, a time, numbers and enumerations, and as many items as fit. It contains no white space.
func JSON(size int) string {
	const ending = len(`,"ref":""}`)
	b := fmt.Appendf(make([]byte, 0, size), `{"id":"%08x-%04x-4%03x-a%03x-%012x","type":"order.%s"`,
		rand.Uint32(), rand.IntN(1<<16), rand.IntN(1<<12), rand.IntN(1<<12), rand.Int64N(1<<48),
		pick("created", "paid", "shipped", "refunded"))

	details := fmt.Sprintf(`,"time":"%s","source":"checkout-service","customer":{"id":%d,"country":"%s","tier":"%s"},`+
		`"currency":"%s","payment":{"method":"%s","status":"authorized"},"version":3,"items":[%s`,
		time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), rand.IntN(1e6), pick("DE", "FR", "US", "GB", "JP"),
		pick("free", "standard", "premium"), pick("EUR", "USD", "GBP"), pick("card", "invoice", "wallet"), item())
	if len(b)+len(details)+ending < size {
		for next := details; len(b)+len(next)+ending < size; next = "," + item() {
			b = append(b, next...)
		}
		b = append(b, ']')
	}

	b = append(b, `,"ref":"`...)
	for len(b) < size-len(`"}`) {
		b = append(b, byte('0'+rand.IntN(10)))
	}
	return string(append(b, `"}`...))
}

func item() string {
	return fmt.Sprintf(`{"sku":"SKU-%05d","quantity":%d,"cents":%d}`, rand.IntN(1e4), 1+rand.IntN(5), rand.IntN(2e4))
}

func pick(of ...string) string { return of[rand.IntN(len(of))] }

// poolBytes is the distance at which a Pool repeats itself. It exceeds the window of any compression
// that the servers use.
const poolBytes = 8 << 20

// Pool holds values that were generated in advance, so that a client spends no CPU time on them while
// it is timed. It is safe for concurrent use.
type Pool[T any] struct {
	all  []T
	next atomic.Uint64
}

// NewPool returns a pool of values that generate creates for a size.
func NewPool[T any](size int, generate func(size int) T) *Pool[T] {
	p := &Pool[T]{all: make([]T, poolBytes/size+1)}
	for i := range p.all {
		p.all[i] = generate(size)
	}
	return p
}

// Next returns the values in turn.
func (p *Pool[T]) Next() T { return p.all[p.next.Add(1)%uint64(len(p.all))] }

// SmallBytes is the size of the values of most cases.
const SmallBytes = 100

var small = NewPool(SmallBytes, JSON)

// Small returns a JSON event of SmallBytes.
func Small() string { return small.Next() }
