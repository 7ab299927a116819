package history

import (
	"crypto/sha256"
	"encoding/binary"
)

// Metric identifies a measured quantity. The numeric values are stored on disk.
type Metric byte

// The metrics of a node, a stream or a group.
const (
	Added        Metric = 1  // entries per second
	Acknowledged Metric = 2  // entries per second
	Behind       Metric = 3  // lag in seconds; for a node, the maximum over all groups
	Synced       Metric = 4  // 99th percentile of the time until a write is on disk, in seconds
	Memory       Metric = 5  // bytes
	Disk         Metric = 6  // free bytes
	Clients      Metric = 7  // connected clients
	Commands     Metric = 8  // commands per second
	Bytes        Metric = 9  // size of a stream's entries
	Lag          Metric = 10 // entries still to be delivered
)

// Series identifies one metric of the node, a stream or a group.
type Series uint64

// OfNode returns the series for a node metric.
func OfNode(f Metric) Series { return Series(f) }

// OfStream returns the series for a stream metric.
func OfStream(f Metric, db int, stream string) Series { return seriesOf(f, db, stream, nil) }

// OfGroup returns the series for a group metric.
func OfGroup(f Metric, db int, stream, group string) Series { return seriesOf(f, db, stream, &group) }

func seriesOf(f Metric, db int, stream string, group *string) Series {
	h := sha256.New()
	var head [16]byte
	binary.LittleEndian.PutUint64(head[:], uint64(db))
	binary.LittleEndian.PutUint64(head[8:], uint64(len(stream)))
	h.Write(head[:])
	h.Write([]byte(stream))
	if group != nil {
		h.Write([]byte{0})
		h.Write([]byte(*group))
	}
	sum := h.Sum(nil)
	return Series(binary.BigEndian.Uint64(sum)&^0xff | uint64(f))
}

// ofNode reports whether the series belongs to the node, and ofStreams whether it belongs to a stream or group.
func (s Series) ofNode() bool    { return s < 1<<8 }
func (s Series) ofStreams() bool { return !s.ofNode() }
