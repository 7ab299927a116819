package eventstore

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// snapshot is the state of an aggregate at a version. It is stored as a CRC-32 followed by JSON, in a hash with one field per snapshot
// name, because programs may build different states from the same events.
type snapshot[S any] struct {
	Version int64
	Event   string // the ID of the event with this version
	Time    int64  // its time in Unix ns, as a new aggregate may reuse the ID; version 0.8.0 omits it
	State   S
}

// snapshotEvery is the number of events between two snapshots of an aggregate.
const snapshotEvery = 100

func (s *Store) snapshots(id string) string {
	return millrace.Tagged(s.TopicOf(id)) + ".snapshots." + id
}

// loadSnapshot returns the snapshot of an aggregate. On any error it returns an empty one, so that all events are read.
func (a Aggregate[S]) loadSnapshot(ctx context.Context, id string) snapshot[S] {
	if a.Snapshots == "" {
		return snapshot[S]{}
	}
	text, err := a.Store.Broker.Client().HGet(ctx, a.Store.snapshots(id), a.Snapshots).Result()
	if err != nil {
		return snapshot[S]{}
	}
	s, err := decode[S](text)
	if err != nil {
		return snapshot[S]{}
	}
	return s
}

// saveSnapshot stores a snapshot, which expires with its events. Nothing depends on it, so errors are ignored. A state that does not survive a JSON round trip, for
// example because it has unexported fields, gets no snapshot.
func (a Aggregate[S]) saveSnapshot(ctx context.Context, id string, s snapshot[S]) {
	data, err := messaging.EncodeJSON(s)
	if err != nil {
		return
	}
	text := checksum(data) + string(data)
	if again, err := decode[S](text); err != nil || !reflect.DeepEqual(again, s) {
		return
	}
	client, key := a.Store.Broker.Client(), a.Store.snapshots(id)
	p := client.Pipeline()
	p.HSet(ctx, key, a.Snapshots, text)
	left := p.PTTL(ctx, a.Store.stream(id)) // a later Expire covers the snapshot itself
	_, _ = p.Exec(ctx)
	const noExpiry = -1
	if left.Err() == nil && left.Val() != noExpiry {
		client.PExpire(context.WithoutCancel(ctx), key, max(left.Val(), 0))
	}
}

const checksumLen = 8

func checksum(data []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(data)) }

func decode[S any](text string) (s snapshot[S], err error) {
	if len(text) < checksumLen || checksum([]byte(text[checksumLen:])) != text[:checksumLen] {
		return s, errors.New("snapshot checksum mismatch")
	}
	return s, messaging.DecodeJSON([]byte(text[checksumLen:]), &s)
}
