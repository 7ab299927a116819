package partitions

import (
	"errors"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/storage/log"
)

// archived returns the last archived index of each partition's log. waits reports whether later entries must be retained until they
// are archived. It is false if there is no archive.
func (s *Set) archived() (ends chain.Positions, waits bool) {
	last, waits := s.o.Archived()
	if !waits {
		return nil, false
	}
	if last != nil {
		ends = last.Ends()
	}
	return ends, true
}

// Unarchived reports whether a replica must be kept because no archived recovery point covers its log up to index yet.
func (pt *Partition) Unarchived(index uint64) bool {
	if share := pt.Ownership().Assignment; share.Len() == 0 && share.Version == 0 {
		return false // the partition has never owned a slot, so it has no data to archive
	}
	if _, waits := pt.set.archived(); !waits {
		return false
	}
	last, _ := pt.set.o.Archived()
	return last == nil || last.Reached.At[uint32(pt.ID)] < index
}

// Entries appends the committed log entries in (after, upto] to b, in the format of the archived log, and stops early once b has grown
// by maxBytes. It returns the index and term of the last entry. The error wraps replication.ErrGone if the first entry was compacted.
func (pt *Partition) Entries(b []byte, after, upto uint64, maxBytes int) (_ []byte, last, term uint64, err error) {
	errFull, full := errors.New("enough"), len(b)+maxBytes
	last = after
	err = pt.group.Each(after+1, upto, func(e *log.Entry) error {
		b = (&chain.Entry{Term: e.Term, Type: e.Type, Data: e.Data}).Append(b)
		last, term = e.Index, e.Term
		if len(b) >= full {
			return errFull
		}
		return nil
	})
	switch {
	case last > after:
		err = nil // return the entries read so far; a read error recurs on the next call
	case errors.Is(err, log.ErrNotFound):
		err = replication.ErrGone
	}
	return b, last, term, err
}
