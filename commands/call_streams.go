package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// streamToChange looks up a stream for a Log command. Such a command may also run as a
// read, when Quiet has found that it will change nothing. The stream may be changed only if
// c.Applying.
func (c *Call) streamToChange(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	if c.Applying {
		return c.StreamForWrite(name)
	}
	k, err := c.keyToChange(c.DB, name)
	if err != nil || k == nil {
		return nil, nil, err
	}
	s, err := c.watched(k).Stream()
	return k, s, err
}

// streamOrMiss is streamToChange for a command that changes groups but counts as a read in
// Redis. So the look-up is counted, and a missing key is a miss.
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

// groupToChange looks up a group of s, which may be changed only if c.Applying. It returns
// nil when the stream or the group is missing.
func (c *Call) groupToChange(s *keyspace.StreamValue, name []byte) *groups.Group {
	switch {
	case s == nil:
		return nil
	case c.Applying:
		return s.GroupForWrite(name)
	}
	return s.Group(name)
}

// quietStream looks up a stream for Quiet. known is false when the key is past its
// deadline, as the log must delete it first. A key of another type counts as missing: the
// command then returns an error, which changes nothing either.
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

// quietGroup is quietStream for a group.
func (c *Call) quietGroup(key, group []byte) (s *keyspace.StreamValue, g *groups.Group, known bool) {
	s, known = c.quietStream(key)
	if s == nil {
		return nil, nil, known
	}
	return s, s.Group(group), known
}

// signalKey is Signal for a key that was looked up. It uses the name in the key, which
// Signal would have to copy.
func (c *Call) signalKey(k *keyspace.Key, name []byte) {
	switch {
	case c.effects == nil:
	case k == nil: // the command has just created it
		c.Signal(name)
	default:
		c.effects.Ready = append(c.effects.Ready, blocking.Key{DB: c.DBIndex, Name: k.Name()})
	}
}
