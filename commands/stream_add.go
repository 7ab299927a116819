package commands

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// addEntry appends an entry to a stream, trims the stream, emits the events and wakes blocked commands. k and s are nil if the key is
// missing, in which case addEntry creates the stream. It returns the stream.
func addEntry(c *Call, name []byte, k *keyspace.Key, s *keyspace.StreamValue, id streams.ID, fields [][]byte, trim *trimOptions, job newJob) *keyspace.StreamValue {
	if s == nil {
		s = c.DB.PutStream(name)
	}
	s.Append(id, fields, c.Limits)
	if x := s.Index(); job.opens {
		x.Open(job.key, id)
	} else if x != nil {
		x.Add(id, fields, c.Level)
	}
	c.added++
	c.Notify(EventStream, "xadd", name)
	if trimsNow(s, trim) && trimStream(c, s, trim) > 0 {
		c.Notify(EventStream, "xtrim", name)
	}
	retainAdded(c, name, s)
	c.DB.Touch(k)
	if s.HasRules() {
		keepUp(c, s)
		signalEntry(c, k, s, fields)
	} else {
		c.SignalKey(k, name)
	}
	return s
}
