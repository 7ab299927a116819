package commands

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxDeadLetterStreams limits how many dead-letter streams are shown.
const maxDeadLetterStreams = 100

// DeadLetters returns the non-empty dead-letter streams, most recently written first.
func (vs Views) DeadLetters() []stats.DeadLetterStream {
	type dbKey struct {
		db   int
		name string
	}
	deadKeys := make(map[dbKey]bool)
	walkStreams(vs, 0, skipIdle, func(_ *View, db int, _ *keyspace.Key, s *keyspace.StreamValue) {
		s.EachGroup(func(_ string, g *groups.Group) bool {
			if to := g.Policy().DeadLetters; to != "" && !inTopic(s) {
				deadKeys[dbKey{db, to}] = true
			}
			return true
		})
	})
	var all []stats.DeadLetterStream
	for at := range deadKeys {
		k := vs.key(at.db, []byte(at.name))
		if k == nil {
			continue
		}
		if s, err := k.Stream(); err == nil && !inTopic(s) && s.Len() > 0 {
			last, _ := s.LastEntryID()
			all = append(all, stats.DeadLetterStream{Database: at.db, Stream: at.name, Length: s.Len(), Last: last.Ms})
		}
	}
	return newestDeadLetters(all)
}

// DeadLetterTopics is like Views.DeadLetters for the result of WholeTopics.
func DeadLetterTopics(topics []stats.Stream) []stats.DeadLetterStream {
	targets := map[stats.StreamName]bool{}
	for i := range topics {
		for _, name := range topics[i].Topic.DeadLetters {
			targets[stats.StreamName{Database: topics[i].Database, Name: name}] = true
		}
	}
	var all []stats.DeadLetterStream
	for i := range topics {
		if f := &topics[i]; f.Length > 0 && targets[f.FullName()] {
			all = append(all, stats.DeadLetterStream{Database: f.Database, Stream: f.Name, Length: f.Length, Last: f.Last, Partial: f.Topic.Missing() > 0})
		}
	}
	return newestDeadLetters(all)
}

func newestDeadLetters(all []stats.DeadLetterStream) []stats.DeadLetterStream {
	slices.SortFunc(all, func(a, b stats.DeadLetterStream) int {
		return cmp.Or(cmp.Compare(b.Last, a.Last), cmp.Compare(a.Database, b.Database), cmp.Compare(a.Stream, b.Stream))
	})
	return all[:min(len(all), maxDeadLetterStreams)]
}
