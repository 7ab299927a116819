package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// maxValues is the number of deliverable values at which ORDERBY stops looking ahead. That takes about 20 MB.
// The number is part of the replicated behavior.
const maxValues = 1 << 16

// valueLimit is the number of deliverable ORDERBY values of a stream or a whole topic, or 0 for no limit.
type valueLimit int

// of returns groups.Step.MaxValues for a stream or a shard.
func (l valueLimit) of(s *keyspace.StreamValue) int {
	if shard := s.Shard(); shard != nil {
		return int(l) / shard.Shards
	}
	return int(l)
}

func (t *Table) valuesAt(level uint32) valueLimit {
	if level < feature.MaxValues {
		return 0
	}
	return t.values
}

// maxValuesOf returns groups.Step.MaxValues for a command on a stream.
func maxValuesOf(c *Call, s *keyspace.StreamValue) int {
	return c.scripts.table.valuesAt(c.Level).of(s)
}

// WithMaxValues returns a copy of the table with another limit for the lookahead of ORDERBY. It is for tests.
func (t *Table) WithMaxValues(n int) *Table {
	limited := *t
	limited.values = valueLimit(n)
	return &limited
}
