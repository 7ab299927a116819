package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// streamToChange looks up a stream for a write command. A write that is known to be a no-op runs as a read (see Command.Quiet), so the
// stream may be modified only if c.Applying is set.
func (c *Call) streamToChange(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	if c.Applying {
		return c.StreamForWrite(name)
	}
	k, err := c.KeyToChange(c.DB, name)
	if err != nil || k == nil {
		return nil, nil, err
	}
	s, err := c.watched(k).Stream()
	return k, s, err
}

// streamOrMiss is like streamToChange for a command that modifies groups but counts as a read in Redis. The lookup counts as a hit or
// a miss.
func (c *Call) streamOrMiss(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	k, s, err := c.streamToChange(name)
	if err == nil || k != nil {
		c.count(k)
	}
	if s == nil && err == nil {
		c.miss(name)
	}
	return k, s, err
}

// groupToChange looks up a group of s. The group may be modified only if c.Applying is set. It returns nil if the stream or the group
// is missing.
func (c *Call) groupToChange(s *keyspace.StreamValue, name []byte) *groups.Group {
	switch {
	case s == nil:
		return nil
	case c.Applying:
		return s.GroupForWrite(name)
	}
	return s.Group(name)
}

// quietStream looks up a stream for a no-op check (Command.Quiet). known is false if the key has expired, because the deletion must be
// logged first. A key of another type is treated as missing: the command then fails, which is also a no-op.
func (c *Call) quietStream(name []byte) (s *keyspace.StreamValue, known bool) {
	k, expired := c.DB.Get(name, c.Now)
	if expired {
		return nil, false
	}
	if k == nil {
		return nil, true
	}
	s, err := c.watched(k).Stream()
	if err != nil {
		return nil, true
	}
	return s, true
}

// quietGroup looks up a stream and one of its consumer groups for a no-op check; see quietStream.
func (c *Call) quietGroup(key, group []byte) (s *keyspace.StreamValue, g *groups.Group, known bool) {
	s, known = c.quietStream(key)
	if s == nil {
		return nil, nil, known
	}
	return s, s.Group(group), known
}

// SignalKey is like Signal for a key that was already looked up. It reuses the name stored in the key, which saves a copy.
func (c *Call) SignalKey(k *keyspace.Key, name []byte) {
	switch {
	case c.effects == nil:
	case k == nil: // the command has just created the key
		c.Signal(name)
	default:
		c.effects.Ready = append(c.effects.Ready, blocking.Signal{Key: blocking.Key{DB: c.DBIndex, Name: k.Name()}})
	}
}
