package idmp

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// token identifies the copy-on-write owner of a producer: only the tracked struct that holds the same token may modify the producer in
// place. Clone gives both copies a new token.
type token struct{ _ byte }

// producer is the queue of one producer's records: full (sealed) blocks, followed by the tail block, which receives new records.
type producer struct {
	owner  *token
	pid    string
	number uint64 // identifies its sealed blocks in the tree
	live   int
	oldest uint64 // time of the first record
	skip   int    // bytes of dropped records at the start of the first block
	sealed int    // number of sealed blocks
	tail   block
}

// The items that index a producer by ID and by the time of its oldest record.
type (
	byPID struct {
		pid string
		*producer
	}
	byAge struct {
		oldest uint64
		pid    string // not a pointer, which would have to be updated whenever the producer is copied
	}
)

// row maps the hash of an idempotent ID to the sequence number of its record.
type row struct{ hash, seq uint64 }

// Memory overheads, excluding buffers, as measured by TestMemoryPerIID: tree nodes are between half full and full, and pids arrive in
// any order.
const (
	producerOverhead = int64(unsafe.Sizeof(producer{}) + (unsafe.Sizeof(byPID{})+unsafe.Sizeof(byAge{}))*2)
	rowBytes         = 26
	trackedOverhead  = int64(unsafe.Sizeof(tracked{})) + 4*128
)

// tracked holds all producers of a stream that have records.
type tracked struct {
	token    *token
	byPID    *trees.Tree[byPID]
	byAge    *trees.Tree[byAge]
	byIID    *trees.Tree[row]
	sealed   *trees.Tree[sealedBlock]
	seq      uint64 // sequence number of the next record
	number   uint64 // number of the next producer
	records  int    // number of records, including superseded (dead) ones
	ahead    int    // records whose time differs from that of their ID
	late     int    // those of them that are late
	producer int64  // memory used by the producers, including their blocks
}

func newTracked() *tracked {
	return &tracked{
		token: new(token),
		byPID: trees.New(func(a, b byPID) bool { return a.pid < b.pid }),
		byAge: trees.New(func(a, b byAge) bool {
			return a.oldest < b.oldest || a.oldest == b.oldest && a.pid < b.pid
		}),
		byIID: trees.New(func(a, b row) bool {
			return a.hash < b.hash || a.hash == b.hash && a.seq < b.seq
		}),
		sealed: trees.New(func(a, b sealedBlock) bool {
			return a.producer < b.producer || a.producer == b.producer && a.low < b.low
		}),
	}
}

// clone returns a copy that shares all blocks and producers with t. It also writes to t.
func (t *tracked) clone() *tracked {
	c := *t
	c.byPID, c.byAge, c.byIID, c.sealed = trees.Copy(t.byPID), trees.Copy(t.byAge), trees.Copy(t.byIID), trees.Copy(t.sealed)
	t.token, c.token = new(token), new(token)
	return &c
}

func (t *tracked) bytes() int64 {
	return trackedOverhead + t.producer + rowBytes*int64(trees.Of(t.byIID).Len())
}

// get returns a producer for reading, or nil if it does not exist.
func (t *tracked) get(pid []byte) *producer {
	// The tree only compares the string and does not retain it, so the ID need not be copied.
	p, _ := trees.Of(t.byPID).Get(byPID{pid: unsafe.String(unsafe.SliceData(pid), len(pid))})
	return p.producer
}

// own returns the producer for writing, copying it first if it is shared.
func (t *tracked) own(p *producer) *producer {
	if p.owner == t.token {
		return p
	}
	c := *p
	c.owner = t.token
	c.tail.buf = slices.Clip(c.tail.buf) // a clone may own the spare capacity
	t.producer += c.size() - p.size()
	trees.Of(t.byPID).Set(byPID{c.pid, &c})
	return &c
}

// create adds a producer. The caller must add a record to it next.
func (t *tracked) create(pid []byte) *producer {
	p := &producer{owner: t.token, pid: string(pid), number: t.number}
	t.number++
	trees.Of(t.byPID).Set(byPID{p.pid, p})
	t.producer += p.size()
	return p
}

// size returns the memory used by the producer, excluding its sealed blocks.
func (p *producer) size() int64 {
	return producerOverhead + int64(len(p.pid)+cap(p.tail.buf))
}

// hash returns the key of an idempotent ID in the index byIID. The same ID has different hashes for different producers.
func (p *producer) hash(pair Pair) uint64 {
	return pair.hash ^ p.number*0x9E3779B97F4A7C15 // the multiplication spreads the producer number over all bits
}
