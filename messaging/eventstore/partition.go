package eventstore

import (
	"fmt"
	"hash/crc32"

	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// MaxPartitions is the largest value of Store.Partitions.
const MaxPartitions = 256

// Topics returns the topics that together hold the events of all aggregates: one per partition, or
// only Topic if the store is not partitioned. Use them as the Topics of a messaging.Consumer, after
// Check has confirmed the layout.
func (s *Store) Topics() []string {
	if !s.partitioned() {
		return []string{s.Topic}
	}
	topics := make([]string, s.Partitions)
	for i := range topics {
		topics[i] = s.partitionTopic(i)
	}
	return topics
}

// TopicOf returns the one of Topics that holds the events of an aggregate.
func (s *Store) TopicOf(id string) string {
	if !s.partitioned() {
		return s.Topic
	}
	sum := int64(crc32.ChecksumIEEE([]byte(id)))
	return s.partitionTopic(int(sum % int64(s.Partitions)))
}

func (s *Store) partitioned() bool { return s.Partitions > 0 }

// partitionTopic returns the topic of partition i, counted from 0. The slots of the topics are
// evenly spaced, because each partition of a server owns a range of slots: with slots from a hash of
// the names, some would get several topics and others none.
func (s *Store) partitionTopic(i int) string {
	first := int(hashslot.OfTag([]byte(s.Topic)))
	slot := (first + i*hashslot.Slots/s.Partitions) % hashslot.Slots
	return fmt.Sprintf("%s.%dof%d{%s}", s.Topic, i+1, s.Partitions, hashslot.TagOf(uint16(slot)))
}
