package eventstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"

	"github.com/millrace-io/millrace/messaging/millrace"
)

// snapshot is the state of an aggregate at a version. It is stored as a CRC-32 followed by JSON, in a hash with one field per snapshot
// name, because programs may build different states from the same events.
type snapshot[S any] struct {
	Version int64
	Event   string // the ID of the event with this version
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

// saveSnapshot stores a snapshot. Nothing depends on it, so errors are ignored. A state that does not survive a JSON round trip, for
// example because it has unexported fields, gets no snapshot.
func (a Aggregate[S]) saveSnapshot(ctx context.Context, id string, s snapshot[S]) {
	data, err := json.Marshal(s)
	if err != nil {
		return
	}
	text := checksum(data) + string(data)
	if again, err := decode[S](text); err != nil || !reflect.DeepEqual(again, s) {
		return
	}
	a.Store.Broker.Client().HSet(ctx, a.Store.snapshots(id), a.Snapshots, text)
}

const checksumLen = 8

func checksum(data []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(data)) }

func decode[S any](text string) (s snapshot[S], err error) {
	if len(text) < checksumLen || checksum([]byte(text[checksumLen:])) != text[:checksumLen] {
		return s, errors.New("snapshot checksum mismatch")
	}
	return s, json.Unmarshal([]byte(text[checksumLen:]), &s)
}
