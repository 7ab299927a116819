package commands

import (
	"cmp"
	"errors"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

var (
	errFullEntries = errors.New("FULL The stream has as many entries as REFUSE allows")
	errFullBytes   = errors.New("FULL The stream has as many bytes as REFUSEBYTES allows")
	errNeedsAcked  = errors.New("ERR MAXLEN 0 needs ACKED")
)

// retainAll has every option turned off.
var retainAll = keyspace.Retention{MaxLen: keyspace.Unlimited, MaxBytes: keyspace.Unlimited, MaxAge: keyspace.Unlimited}

// parseRetention parses the stream options of XQ.SET. Without options, the stream retains all entries.
// An option may lack one that it needs, because the stream may have that already.
func parseRetention(args [][]byte) (*keyspace.Retention, error) {
	if len(args) == 0 || len(args) == 1 && isPerShard(args) {
		return nil, nil
	}
	keep, r := new(retainAll), optionReader{args: args}
	given := r.readSettings(queueopts.Stream, keep)
	independent := given.Where(func(o *queueopts.Option) bool { return o.Needs == nil })
	if err := cmp.Or(r.err(), checkCombination(independent)); err != nil {
		return nil, err
	}
	if keep.MaxLen == 0 && !keep.Acked {
		return nil, errNeedsAcked
	}
	return keep, nil
}

// RetentionArgs returns the options of XQ.SET that set the retention.
func RetentionArgs(r *keyspace.Retention) (args []string) {
	if r == nil {
		return nil
	}
	for _, o := range queueopts.Stream {
		args = appendSetting(args, o, r, &retainAll)
	}
	return args
}

// checkCapacity returns an error if the stream accepts no more entries.
func checkCapacity(s *keyspace.StreamValue) error {
	if s == nil || s.Retention() == nil {
		return nil
	}
	switch r := s.Retention(); {
	case r.Refuse > 0 && s.Len() >= uint64(r.Refuse):
		return errFullEntries
	case r.RefuseBytes > 0 && s.EntryBytes() >= r.RefuseBytes:
		return errFullBytes
	}
	return nil
}

// admit is checkCapacity for a command that adds to the stream of its first key.
func admit(c *Call, s *keyspace.StreamValue) error {
	err := checkCapacity(s)
	if err == nil || c.gaps().overfills(c, c.Args[1]) {
		return nil
	}

	// A stream that was full before feature.TrimAtRefuse has no other reason for a pass.
	if r := s.Retention(); c.Applying && r.Trims() && !r.Acked {
		s.RequestMaintenance(c.Now + retainEvery)
	}
	return err
}

// RefusedBy returns REFUSE or REFUSEBYTES if a stream has reached that limit, and otherwise "".
func RefusedBy(s *keyspace.StreamValue) string {
	switch checkCapacity(s) {
	case errFullEntries:
		return "REFUSE"
	case errFullBytes:
		return "REFUSEBYTES"
	}
	return ""
}

// keepsEntry reports whether an entry added by XADD is guaranteed to be visible to the next command.
func keepsEntry(k *keyspace.Key) bool {
	s, err := k.Stream()
	if err != nil {
		return false
	}
	r := s.Retention()
	return r == nil || r.Refuse == 0 && r.RefuseBytes == 0 && r.MaxBytes < 0 && r.MaxAge < 0 && !r.Keys.Unique
}
