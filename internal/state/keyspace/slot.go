package keyspace

import (
	"bytes"

	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// Slots is the number of hash slots, as in Redis Cluster.
const Slots = 16384

// Slot returns the hash slot of a key, the CRC16-XMODEM of its name. When the name has a
// hash tag, only the tag counts: the text between the first '{' and the next '}', if there
// is any.
// https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/
func Slot(name []byte) uint16 { return hashslot.OfTag(hashTag(name)) }

func hashTag(name []byte) []byte {
	open := bytes.IndexByte(name, '{')
	if open < 0 {
		return name
	}
	if n := bytes.IndexByte(name[open+1:], '}'); n > 0 {
		return name[open+1 : open+1+n]
	}
	return name
}
