package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// parseID parses the ID argument of most commands. A missing sequence number defaults to 0. It rejects '-', '+' and '$'.
func parseID(b []byte) (streams.ID, error) {
	id, ok := streams.ParseID(b, 0)
	if !ok {
		return id, errInvalidID
	}
	return id, nil
}

// checkIDs validates all IDs in args up front, so that the command cannot fail halfway.
func checkIDs(args [][]byte) error {
	for _, a := range args {
		if _, err := parseID(a); err != nil {
			return err
		}
	}
	return nil
}

// ParseRangeStart parses the lower end of an interval, which may also be '-', '+' or '(id'.
func ParseRangeStart(b []byte) (streams.ID, error) {
	id, err := streams.ParseRangeStart(b)
	return id, rangeError(err)
}

// ParseRangeEnd parses the upper end of an interval. A missing sequence number counts as
// the highest one.
func ParseRangeEnd(b []byte) (streams.ID, error) {
	id, err := streams.ParseRangeEnd(b)
	return id, rangeError(err)
}

func rangeError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, streams.ErrStartOverflow):
		return errStartID
	case errors.Is(err, streams.ErrEndUnderflow):
		return errEndID
	}
	return errInvalidID
}

// addID is the ID argument of XADD.
type addID struct {
	kind addIDKind
	id   streams.ID // for addSeq, only Ms is used
}

type addIDKind uint8

const (
	addAuto     addIDKind = iota // "*"
	addSeq                       // "ms-*"
	addExplicit                  // "ms-seq" or "ms"
)

func parseAddID(b []byte) (addID, error) {
	if len(b) == 1 && b[0] == '*' {
		return addID{}, nil
	}
	if n := len(b); n > 2 && b[n-1] == '*' && b[n-2] == '-' {
		// The text before "-*" must be a single number, so "1-2-*" is rejected.
		id, ok := streams.ParseID(b[:n-2], 0)
		if !ok || hasDash(b[:n-2]) {
			return addID{}, errInvalidID
		}
		return addID{addSeq, id}, nil
	}
	id, err := parseID(b)
	return addID{addExplicit, id}, err
}

func hasDash(b []byte) bool {
	for _, ch := range b {
		if ch == '-' {
			return true
		}
	}
	return false
}

// next returns the ID of the next entry in a stream, which may be nil. IDs never go backwards, even if the clock does.
func (a addID) next(s *keyspace.StreamValue, nowMs int64) (streams.ID, error) {
	var last streams.ID
	if s != nil {
		last = s.LastID()
	}
	if shard := s.Shard(); shard != nil {
		if a.kind != addAuto {
			return streams.ID{}, errIDInTopic
		}
		return shard.NextID(last, nowMs), nil
	}
	if last == streams.MaxID {
		return streams.ID{}, errLastIDUsed
	}
	id := a.id
	switch a.kind {
	case addAuto:
		if uint64(nowMs) > last.Ms {
			return streams.ID{Ms: uint64(nowMs)}, nil
		}
		id, _ = last.Next()
		return id, nil
	case addSeq:
		if id.Ms == last.Ms {
			id.Seq = last.Seq + 1 // wraps to 0 on overflow, which is rejected below
		}
	}
	if !last.Less(id) {
		return streams.ID{}, errIDTooSmall
	}
	return id, nil
}
