package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// readDifferences is the text in docs/moving/differences.md for XREAD and XREADGROUP.
const readDifferences = "A stream is omitted if none of its entries fit in `MAXSIZE`; Redis may return it with an empty array."

// Arguments that several stream commands have.
var (
	KeyArgument      = Argument{Name: "key", Type: "key", KeySpec: 1}
	CountArgument    = Argument{Name: "count", Type: "integer", Token: "COUNT", Optional: true}
	maxCountArgument = Argument{Name: "maxcount", Type: "integer", Token: "MAXCOUNT", Optional: true, Since: "8.10.0"}
	maxSizeArgument  = Argument{Name: "maxsize", Type: "integer", Token: "MAXSIZE", Optional: true, Since: "8.10.0"}
	groupArgument    = Argument{Name: "group", Type: "string"}
	consumerArgument = Argument{Name: "consumer", Type: "string"}
	groupIDArgument  = Argument{Name: "id-selector", Type: "oneof", Args: []Argument{
		{Name: "id", Type: "string"},
		{Name: "new-id", Type: "pure-token", Token: "$"},
	}}
	entriesReadArgument = Argument{Name: "entries-read", Type: "integer", Token: "ENTRIESREAD", Optional: true, Since: "7.0.0"}
	streamsArgument     = Argument{Name: "streams", Type: "block", Token: "STREAMS", Args: []Argument{
		{Name: "key", Type: "key", KeySpec: 1, Multiple: true},
		{Name: "id", Type: "string", Multiple: true},
	}}
	idsArgument = Argument{Name: "ids", Type: "block", Token: "IDS", Args: []Argument{
		{Name: "numids", Type: "integer"},
		{Name: "id", Type: "string", Multiple: true},
	}}
	refPolicyArgument = Argument{Name: "condition", Type: "oneof", Optional: true, Since: "8.2.0", Args: []Argument{
		{Name: "keepref", Type: "pure-token", Token: "KEEPREF"},
		{Name: "delref", Type: "pure-token", Token: "DELREF"},
		{Name: "acked", Type: "pure-token", Token: "ACKED"},
	}}
	trimArguments = []Argument{
		{Name: "strategy", Type: "oneof", Args: []Argument{
			{Name: "maxlen", Type: "pure-token", Token: "MAXLEN"},
			{Name: "minid", Type: "pure-token", Token: "MINID", Since: "6.2.0"},
		}},
		{Name: "operator", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "equal", Type: "pure-token", Token: "="},
			{Name: "approximately", Type: "pure-token", Token: "~"},
		}},
		{Name: "threshold", Type: "string"},
		{Name: "count", Type: "integer", Token: "LIMIT", Optional: true, Since: "6.2.0"},
	}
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
