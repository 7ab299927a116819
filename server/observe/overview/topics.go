package overview

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Topic describes how a stream is split into shards.
type Topic struct {
	InAll   int          `json:"shards_in_all"`
	Key     display.Text `json:"key"`
	Missing int          `json:"shards_unavailable"` // shards that the totals of the stream and its groups lack
	Shards  []Shard      `json:"shards,omitempty"`   // only if a single stream was requested
}

// Shard is one shard of a topic.
type Shard struct {
	Number      int    `json:"shard"`
	Unavailable bool   `json:"unavailable,omitempty"`
	Length      uint64 `json:"length"`
	Added       uint64 `json:"added"` // entries added in the last minute
	Partition   int    `json:"partition"`
	Node        string `json:"node"` // address of the partition's leader; empty if there is none
}

func topicOf(t *stats.Topic) *Topic {
	if t == nil {
		return nil
	}
	return &Topic{InAll: t.Shards, Key: display.Text(t.Key), Missing: t.Missing()}
}

// ShardsOf lists all shards of a topic. It leaves Partition and Node unset.
func ShardsOf(t *stats.Topic) []Shard {
	all := make([]Shard, t.Shards)
	for i := range all {
		all[i] = Shard{Number: i, Unavailable: true}
	}
	for _, s := range t.Found {
		all[s.Number] = Shard{Number: s.Number, Length: s.Length, Added: s.Added}
	}
	return all
}

// Incomplete returns a text such as "4 of 16 shards unavailable", or "" if the stream's totals are complete.
func (s *Stream) Incomplete() string {
	if s.Topic == nil || s.Topic.Missing == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %s unavailable", s.Topic.Missing, display.Count(s.Topic.InAll, "shard", "shards"))
}

// Total marks a formatted total as a lower bound if it lacks a shard.
func (s *Stream) Total(number string) string {
	if s.Incomplete() == "" {
		return number
	}
	return "≥ " + number
}

// A shard is hot if it has received at least minHotAdded entries in the last minute, and hotFactor times the average of the others.
const (
	minHotAdded = 60
	hotFactor   = 3
)

// HotShard returns the busiest shard of a topic if it is hot, and otherwise nil.
func (s *Stream) HotShard() *Shard {
	if s.Topic == nil || s.Topic.Missing > 0 || len(s.Topic.Shards) < 2 {
		return nil
	}
	shards := s.Topic.Shards
	busiest := &shards[0]
	for i := range shards {
		if shards[i].Added > busiest.Added {
			busiest = &shards[i]
		}
	}
	if busiest.Added < minHotAdded || busiest.Added*uint64(len(shards)-1) < hotFactor*(s.Added-busiest.Added) {
		return nil
	}
	return busiest
}

func (r *Report) checkTopics() {
	for i := range r.Streams {
		if s := &r.Streams[i]; s.Incomplete() != "" {
			r.add(Finding{
				About: s.Name.Short(), Database: s.Database, Stream: s.Name, Says: "has " + s.Incomplete(),
				More: "Its totals cover only the other shards. Check that each partition has a leader.",
			})
		}
	}
}
