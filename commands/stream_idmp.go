package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// idmpOptions are the options of XADD for idempotent producers:
//
//	IDMPAUTO pid | IDMP pid iid
type idmpOptions struct {
	pid, iid []byte // producer ID (nil without the option) and idempotent ID (nil if it is derived from the fields)
}

func (o *idmpOptions) given() bool { return o.pid != nil }

// parse parses the option at args[i] and returns the index after it. It returns i if args[i] is not such an option, or if its values
// are missing.
func (o *idmpOptions) parse(args [][]byte, i int) (int, error) {
	more := len(args) - 1 - i
	auto := more >= 1 && EqualFold(args[i], "idmpauto")
	if !auto && (more < 2 || !EqualFold(args[i], "idmp")) {
		return i, nil
	}
	switch {
	case o.given():
		return i, errIDMPTwice
	case auto && len(args[i+1]) == 0:
		return i, errIDMPAutoNoPID
	case len(args[i+1]) == 0:
		return i, errIDMPNoPID
	case auto:
		o.pid = args[i+1]
		return i + 2, nil
	case len(args[i+2]) == 0:
		return i, errIDMPNoIID
	}
	o.pid, o.iid = args[i+1], args[i+2]
	return i + 3, nil
}

// check rejects the options in combination with an explicit ID.
func (o *idmpOptions) check(id addID) error {
	if o.given() && id.kind != addAuto {
		return errIDMPWithID
	}
	return nil
}

// pair returns the producer ID and the idempotent ID of an entry with these fields. The options must be given.
func (o *idmpOptions) pair(fields [][]byte) idmp.Pair {
	if o.iid == nil {
		return idmp.NewAutoPair(o.pid, fields)
	}
	return idmp.NewPair(o.pid, o.iid)
}

// forgetWithEach is how many expired deduplication IDs are removed each time one is recorded or found. It is greater than one, so that
// they do not accumulate.
const forgetWithEach = 16

// findDuplicate returns the ID of the entry that was added with the same producer ID and idempotent ID, and counts the duplicate. It
// returns false if the entry is new. s may be nil.
func findDuplicate(c *Call, s *keyspace.StreamValue, pair idmp.Pair) (streams.ID, bool) {
	if s == nil {
		return streams.ID{}, false
	}
	id, known := s.Producers().Find(pair, c.Now)
	if known {
		p := s.ProducersForWrite()
		p.CountDuplicate()
		p.Forget(c.Now, forgetWithEach)
	}
	return id, known
}

// recordProducer records the producer ID and the idempotent ID of an entry in the stream, so that duplicates are detected. The pair
// must be new.
func recordProducer(c *Call, s *keyspace.StreamValue, pair idmp.Pair, id streams.ID) {
	s.ProducersForWrite().Forget(c.Now, forgetWithEach)
	then := id.Ms
	if c.Level >= feature.IDMPByClock {
		then = uint64(c.Now) // expire by the clock, because entry IDs may stay ahead of the clock forever
	}
	s.Record(pair, id, then)
}
