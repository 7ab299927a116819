package offline

import (
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/backup/merged"
)

// census counts the content of a backup, partition by partition. A topic is one key and one stream. The remains of a deleted topic
// are not counted.
type census struct {
	content BackupContent
	topics  map[merged.Identity]*BackupContent // Keys is 0 without a live definition
}

func newCensus(head BackupContent) *census {
	return &census{head, map[merged.Identity]*BackupContent{}}
}

func (c *census) add(state *keyspace.State) {
	now := time.Now().UnixMilli()
	c.content.Users += state.Users()
	for i := range state.Databases() {
		state.DB(i).Each(func(k *keyspace.Key) bool {
			c.countsFor(i, k).count(k, now)
			return true
		})
	}
}

func (c *census) countsFor(database int, k *keyspace.Key) *BackupContent {
	of, ok := merged.IdentityOf(database, k)
	if !ok {
		return &c.content
	}
	if c.topics[of] == nil {
		c.topics[of] = new(BackupContent)
	}
	return c.topics[of]
}

func (c *census) total() *BackupContent {
	total := c.content
	for _, t := range c.topics {
		if t.Keys > 0 {
			total.Keys++
			total.Streams++
			total.Entries += t.Entries
			total.Due += t.Due
			total.Pending += t.Pending
		}
	}
	return &total
}

func (c *BackupContent) count(k *keyspace.Key, now int64) {
	s, _ := k.Stream()
	if d := s.Definition(); !k.IsShard() && (d == nil || !d.Deleting) {
		c.Keys++
	}
	if k.Expired(now) {
		c.Overdue++
	}
	if s != nil {
		c.Streams++
		c.Entries += s.Len()
		c.Due += s.Scheduled().Due(now)
		c.Pending += s.Pending()
	}
}
