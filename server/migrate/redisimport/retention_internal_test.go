package redisimport

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

// A backup can have a stream that its node had not trimmed yet.
func TestDumpGetsLimitsThatKeepItsEntries(t *testing.T) {
	db := keyspace.New(1).DB(0)
	s := db.PutStream([]byte("v"))
	for ms := range uint64(3) {
		s.Append(streams.ID{Ms: ms + 1}, [][]byte{{'f'}, {'v'}}, streams.DefaultLimits)
	}
	s.SetRetention(&keyspace.Retention{MaxLen: 1, MaxBytes: s.EntryBytes(), MaxAge: keyspace.Unlimited})
	dump, notice := fitDump("v", db.GetForWrite([]byte("v"), 0).AppendDump(nil), exactExtent)
	value, err := keyspace.ParseDump(dump)
	must.OK(t, err)
	if r := value.Stream().Retention(); r.MaxLen != 3 || r.MaxBytes != s.EntryBytes() || value.Stream().Len() != 3 || notice == "" {
		t.Errorf("the retention is %+v, and the notice %q", r, notice)
	}
}

func TestRaisedLimitKeepsTheDeletedKeysOfALargeStream(t *testing.T) {
	db := keyspace.New(1).DB(0)
	s := db.PutStream([]byte("v"))
	r := &keyspace.Retention{MaxLen: 1, MaxBytes: keyspace.Unlimited, MaxAge: keyspace.Unlimited}
	r.Keys = keyed.Settings{Compacts: true, CompactBy: "k"}
	s.SetRetention(r)
	fields := [][]byte{{'k'}, {'a'}}
	for ms := range uint64(3) {
		s.Append(streams.ID{Ms: ms + 1}, fields, streams.DefaultLimits)
		s.Index().Add(streams.ID{Ms: ms + 1}, fields, feature.Newest)
	}
	s.Delete(streams.ID{Ms: 3})
	dump, notice := fitDump("v", s.AppendDumpWithoutEntries(nil), func(*keyspace.StreamValue) extent { return exactExtent(s) })
	value, err := keyspace.ParseDump(dump)
	must.OK(t, err)
	s, err = db.PutDumpedOver([]byte("w"), value, db.GetForWrite([]byte("v"), 0), 0).Stream()
	must.OK(t, err)
	if stats := s.Index().Stats(s.Stream); stats != (keyed.Stats{Replaced: 2}) || s.Retention().MaxLen != 2 {
		t.Errorf("the index has %+v after the notice %q", stats, notice)
	}
}
