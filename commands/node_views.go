package commands

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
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

// Key returns a key, or nil if it is missing or expired.
func (vs Views) Key(db int, name []byte) *keyspace.Key {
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

// DigestValue returns a hash of the value at a key.
func (vs Views) DigestValue(db int, name []byte) (digest string, err error) {
	defer streams.Catch(&err)
	var d valueDigest
	if k := vs.Key(db, name); k != nil {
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
	k := vs.Key(db, name)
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
