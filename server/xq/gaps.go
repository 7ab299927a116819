package xq

import (
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/streams"
)

// trimDelay is how long an entry that no group holds may outlast MAXAGE.
const trimDelay = 5 * time.Second

// GapAfter reports whether retention may have deleted entries after a position, although older ones
// remain. It does so while groups hold a stream beyond its limits, and records that as XDEL does. The
// result is false if the user may not ask.
func (c Client) GapAfter(stream string, position streams.ID) bool {
	reply, err := c.Do("XINFO", "STREAM", stream).Result()
	f := redisconn.FieldsOf(reply)
	deleted, _ := streams.ParseID([]byte(f.Text("max-deleted-entry-id")), 0) // Redis 6 lacks the field
	if err != nil || !position.Less(deleted) {
		return false
	}
	info, err := c.Info(stream)
	_, acked := queueopts.Get(info.Settings, "ACKED")
	_, compacted := queueopts.Get(info.Settings, "COMPACTBY")
	if err != nil || acked || compacted {
		return false
	}
	first, _ := streams.ParseID([]byte(f.Text("recorded-first-entry-id")), 0)
	age := time.Now().Add(-trimDelay).UnixMilli() - int64(min(first.Ms, math.MaxInt64))
	exceeds := func(limit string, value int64) bool {
		return value > queueopts.Number(info.Settings, limit, math.MaxInt64)
	}
	return exceeds("MAXLEN", f.Int("length")) || exceeds("MAXBYTES", info.Bytes) || exceeds("MAXAGE", age)
}
