package commands

import (
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

var errTombstoneIsKey = errors.New("ERR TOMBSTONE must name another field than COMPACTBY, or every entry would delete its key")

// retentionFor returns the settings of a stream after the call's XQ.SET, which keeps the sticky
// settings and the safeguards that it omits. old may be nil.
func retentionFor(c *Call, old *keyspace.Retention) (*keyspace.Retention, error) {
	options := c.Args[2:]
	named, err := parseRetention(options)
	if err != nil {
		return nil, err
	}
	given, _ := splitOptions(options, queueopts.Stream)
	var kept []string
	for _, o := range queueopts.Stream {
		isNamed := func(option [][]byte) bool { return queueopts.Stream.Find(string(option[0])) == o }
		if o.Sticky && old != nil && !slices.ContainsFunc(given, isNamed) {
			kept = appendSetting(kept, o, old, &retainAll)
		}
	}
	all := slices.Concat(options, ArgsOf(kept))
	if _, err := parseRetention(all); err != nil {
		return nil, fmt.Errorf("%w: XQ.SET keeps the stream's %s, so remove it with XQ.ALTER and UNSET", err, kept[0])
	}
	r, err := parseCompleteRetention(all)
	if err == nil && named != nil && old != nil {
		keepSafeguards(c, queueopts.Stream, r, old, false)
	}
	return r, err
}

// blameKept adds to an error of XQ.ALTER that the stream already has the other kind of index, if so. old may be nil.
func (a *alteration) blameKept(err error, old *keyspace.Retention) error {
	if !errors.Is(err, errExcludes) || old == nil || !old.Keys.Enabled() {
		return err
	}
	has, other := "UNIQUEBY", "COMPACTBY"
	if old.Keys.Compacts {
		has, other = other, has
	}
	if a.named.Find(has) != nil || a.named.Find(other) == nil || a.unsets(other) {
		return err
	}
	return fmt.Errorf("%w: unset the stream's %s first", err, has)
}

// parseCompleteRetention is like parseRetention for all options that a stream will have.
func parseCompleteRetention(options [][]byte) (*keyspace.Retention, error) {
	r, err := parseRetention(options)
	if r == nil {
		return nil, err
	}
	isSet := func(o *queueopts.Option) bool { return appendSetting(nil, o, r, &retainAll) != nil }
	if err := checkCombination(queueopts.Stream.Where(isSet)); err != nil {
		return nil, err
	}
	if r.Keys.HasTombstone && r.Keys.Tombstone == r.Keys.CompactBy {
		return nil, errTombstoneIsKey
	}
	return r, nil
}

// changeRetention sets the settings of a stream, which came from StreamForWrite.
func changeRetention(c *Call, key []byte, s *keyspace.StreamValue, r *keyspace.Retention) {
	old := s.Retention()
	closeOldJobs(c, s)
	s.SetRetention(r)
	orderQueues(c, key, s, old)
}
