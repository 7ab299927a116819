package commands

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"

	"github.com/millrace-io/millrace/streams"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// valueDigest is a hash of a value, including the groups of a stream. Equal values have equal hashes, regardless of their history. The
// digest of a missing value is all zeros.
type valueDigest [sha1.Size]byte

func valueDigestOf(k *keyspace.Key) (d valueDigest) {
	h := sha1.New()
	k.WriteLive(h)
	h.Sum(d[:0])
	return d
}

func (d valueDigest) String() string { return hex.EncodeToString(d[:]) }

// Views holds a view of each partition on a node.
type Views []*View

// Digest returns a hash of all keys with their values and expiration times. It is independent of key order and partitioning.
func (vs Views) Digest() (digest string, err error) {
	defer streams.Catch(&err)
	var sum valueDigest
	for _, v := range vs {
		v.addDigest(&sum)
	}
	return sum.String(), nil
}

func (v *View) addDigest(sum *valueDigest) {
	for i := range v.state.Databases() {
		v.state.DB(i).Each(func(k *keyspace.Key) bool {
			value := valueDigestOf(k)
			one := sha1.Sum(fmt.Appendf(value[:], " %d %d %q", i, k.Deadline(), k.Name()))
			for j := range sum {
				sum[j] ^= one[j]
			}
			return true
		})
	}
}

// key returns a key, or nil if it is missing or expired.
func (vs Views) key(db int, name []byte) *keyspace.Key {
	for _, v := range vs {
		d := v.state.DB(db)
		if d == nil {
			continue
		}
		if k, _ := d.Get(name, v.now); k != nil {
			return k
		}
	}
	return nil
}

// StreamStats returns the statistics of one plain stream, or false if there is no such stream. It uses only o.Now and o.MayLag.
func (vs Views) StreamStats(db int, name []byte, o StreamOptions) (f stats.Stream, ok bool) {
	for _, v := range vs {
		k := Views{v}.key(db, name)
		if k == nil {
			continue
		}
		s, err := k.Stream()
		if err != nil || inTopic(s) {
			return f, false
		}
		r := streamReporter{o, maxShownSingleStream, maxShownSingleStream, maxShownSingleStream}
		f = r.stream(chosenStream{view: v, db: db, key: k, added: addedRecently(s, o.Now)})
		addRuleDetails(&f, s)
		return f, true
	}
	return f, false
}

// DigestValue returns a hash of the value at a key.
func (vs Views) DigestValue(db int, name []byte) (digest string, err error) {
	defer streams.Catch(&err)
	var d valueDigest
	if k := vs.key(db, name); k != nil {
		d = valueDigestOf(k)
	}
	return d.String(), nil
}

// Object describes how a value is stored, for DEBUG OBJECT.
type Object struct {
	References int64
	Encoding   string
	Size       int // size of the DUMP payload
}

// Object describes how the value at a key is stored, or returns ErrNoSuchKey.
func (vs Views) Object(db int, name []byte) (o Object, err error) {
	defer streams.Catch(&err)
	k := vs.key(db, name)
	if k == nil {
		return o, ErrNoSuchKey
	}
	var size byteCount
	k.WriteDump(&size)
	return Object{references(k), encodingOf(k), int(size)}, nil
}

// byteCount is a writer that only counts.
type byteCount int

func (c *byteCount) Write(b []byte) (int, error) {
	*c += byteCount(len(b))
	return len(b), nil
}

// Count returns the number of keys in a database, and how many of them have a TTL. found reports whether the database exists.
func (vs Views) Count(db int) (keys, expires int, found bool) {
	for _, v := range vs {
		if d := v.state.DB(db); d != nil {
			keys, expires, found = keys+d.Visible(), expires+d.Expires(), true
		}
	}
	return keys, expires, found
}

// CountEntries returns how many entries the stream at a key has from start to end, 0 if there is no such key.
func (vs Views) CountEntries(db int, name []byte, start, end streams.ID) (n uint64, err error) {
	defer streams.Catch(&err)
	k := vs.key(db, name)
	if k == nil || k.IsShard() {
		return 0, nil
	}
	s, err := k.Stream()
	if err != nil {
		return 0, errWrongType
	}
	return countBetween(s.Stream, start, end), nil
}

func countBetween(s *streams.Stream, start, end streams.ID) uint64 {
	if end.Less(start) {
		return 0
	}
	from := s.Len()
	if below, ok := start.Prev(); ok {
		from = s.CountAfter(below)
	}
	return from - s.CountAfter(end)
}
