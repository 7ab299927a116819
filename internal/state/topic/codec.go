package topic

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

var errMalformed = errors.New("malformed topic state")

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendIDs(b []byte, ids ...streams.ID) []byte {
	for _, id := range ids {
		b = appendNumbers(b, id.Ms, id.Seq)
	}
	return b
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func appendString(b []byte, s string) []byte { return append(appendNumbers(b, uint64(len(s))), s...) }

func readString(r *decode.Reader) string { return string(r.Bytes()) }

func readInt(r *decode.Reader) int { return int(min(r.Uvarint(), math.MaxInt32)) }

func readID(r *decode.Reader) streams.ID { return streams.ID{Ms: r.Uvarint(), Seq: r.Uvarint()} }

func appendList[T any](b []byte, list []T, appendOne func([]byte, T) []byte) []byte {
	b = appendNumbers(b, uint64(len(list)))
	for _, v := range list {
		b = appendOne(b, v)
	}
	return b
}

func readList[T any](r *decode.Reader, readOne func(*decode.Reader) T) (list []T) {
	for n := r.Uvarint(); n > 0 && !r.Failed; n-- {
		list = append(list, readOne(r))
	}
	return list
}

func parse[T any](b []byte, read func(*decode.Reader) T) (*T, error) {
	r := decode.Reader{Rest: b}
	v := read(&r)
	if !r.Done() {
		return nil, errMalformed
	}
	return &v, nil
}

func appendSpec(b []byte, s Spec) []byte {
	return appendString(appendNumbers(b, uint64(s.ID), uint64(s.Shards)), s.Key)
}

func readSpec(r *decode.Reader) Spec {
	s := Spec{ID(r.Uvarint()), readInt(r), readString(r)}
	if !ValidShards(s.Shards) {
		r.Fail()
	}
	return s
}

// AppendTo appends the encoded definition.
func (d *Definition) AppendTo(b []byte) []byte {
	b = appendNumbers(appendSpec(b, d.Spec), d.Version, d.Settled, bit(d.Deleting))
	return appendList(b, d.Groups, func(b []byte, g GroupVersions) []byte {
		return appendNumbers(appendString(b, g.Name), g.Created, g.Moved)
	})
}

// ParseDefinition is the inverse of Definition.AppendTo.
func ParseDefinition(b []byte) (*Definition, error) { return parse(b, readDefinition) }

func readDefinition(r *decode.Reader) Definition {
	d := Definition{Spec: readSpec(r), Version: r.Uvarint(), Settled: r.Uvarint(), Deleting: r.Uvarint() != 0}
	d.Groups = readList(r, func(r *decode.Reader) GroupVersions { return GroupVersions{readString(r), r.Uvarint(), r.Uvarint()} })
	return d
}

// AppendTo appends the encoded configuration.
func (c *Config) AppendTo(b []byte) []byte {
	b = appendList(c.Definition.AppendTo(b), c.Retention, appendString)
	b = appendNumbers(b, uint64(c.IDMP.Duration), uint64(c.IDMP.MaxSize))
	for _, g := range c.Settings {
		b = appendList(appendNumbers(b, g.Start.Ms, g.Start.Seq), g.Policy, appendString)
		b = binary.AppendVarint(b, g.PausedUntil)
	}
	return b
}

// ParseConfig is the inverse of Config.AppendTo.
func ParseConfig(b []byte) (*Config, error) { return parse(b, readConfig) }

func readConfig(r *decode.Reader) Config {
	c := Config{Definition: readDefinition(r), Retention: readList(r, readString)}
	c.IDMP.Duration, c.IDMP.MaxSize = readInt(r), readInt(r)
	for range c.Groups {
		c.Settings = append(c.Settings, GroupSettings{readID(r), readList(r, readString), r.Varint()})
	}
	return c
}

// AppendTo appends the encoded shard.
func (s *Shard) AppendTo(b []byte) []byte {
	b = appendNumbers(appendSpec(b, s.Spec), uint64(s.Number), s.Version, s.Token, s.Floor.Ms, s.Floor.Seq)
	b = appendList(appendString(b, s.MissingDeadLetters), s.Rosters, appendRoster)
	if s.Trimmed.IsZero() && len(s.Turns) == 0 {
		return b
	}
	return appendList(appendIDs(b, s.Trimmed), s.Turns, func(b []byte, t Turn) []byte {
		return appendNumbers(appendString(b, t.Group), uint64(t.Shard), uint64(t.Left))
	})
}

func appendRoster(b []byte, r Roster) []byte {
	return appendList(appendString(appendString(b, r.Group), r.Assignee), r.Members, func(b []byte, m Member) []byte {
		return binary.AppendVarint(appendString(b, m.Name), m.Seen)
	})
}

// ParseShard is the inverse of Shard.AppendTo.
func ParseShard(b []byte) (*Shard, error) { return parse(b, readShard) }

func readShard(r *decode.Reader) Shard {
	s := Shard{
		Spec: readSpec(r), Number: readInt(r), Version: r.Uvarint(), Token: r.Uvarint(), Floor: readID(r),
		MissingDeadLetters: readString(r), Rosters: readList(r, readRoster),
	}
	if len(r.Rest) > 0 {
		s.Trimmed = readID(r)
		s.Turns = readList(r, func(r *decode.Reader) Turn { return Turn{readString(r), readInt(r), readInt(r)} })
	}
	if s.Number >= s.Shards {
		r.Fail()
	}
	return s
}

func readRoster(r *decode.Reader) Roster {
	return Roster{readString(r), readString(r), readList(r, func(r *decode.Reader) Member { return Member{readString(r), r.Varint()} })}
}

// Note accompanies a request that a router has resolved. It is logged as seven numbers, without trailing zeros.
type Note struct {
	ID     ID         // the topic of the request's keys; 0 for a command that is not for shards
	Second ID         // if not 0, the topic of the second key
	Last   streams.ID // if not 0-0, the last pending entry that XREADGROUP may return
	// Follows means that the client's reply may have entries of another request.
	Follows bool
	// Longest is the length of the longest result in the client's XQ.ACK, so that all shards reject it or none.
	Longest uint64
	Cancel  CancelStep
}

// CancelStep is a round of XQ.CANCEL on a topic with a KEY, from feature level 7 on.
type CancelStep uint64

// The zero value is the ordinary command.
const (
	ItemizeCancel CancelStep = 1 + iota // the reply has 0 or 1 for each name
	ForgetNames                         // instead of canceling schedules, the shard forgets the jobs of the names; in XQ.SCHEDULE, that of EXCEPT
)

// Encode returns the logged form of the note, which is not empty.
func (n Note) Encode() []byte {
	b := appendNumbers(nil, uint64(n.ID), uint64(n.Second), n.Last.Ms, n.Last.Seq, bit(n.Follows), n.Longest, uint64(n.Cancel))
	for len(b) > 1 && b[len(b)-1] == 0 {
		b = b[:len(b)-1]
	}
	return b
}

// ParseNote is the inverse of Note.Encode.
func ParseNote(b []byte) Note {
	r := decode.Reader{Rest: b}
	return Note{ID(r.Uvarint()), ID(r.Uvarint()), readID(&r), r.Uvarint() != 0, r.Uvarint(), CancelStep(r.Uvarint())}
}

// Status is what a router learns about a shard. It is sent between nodes as seven numbers.
type Status struct {
	ID              ID
	Token, Length   uint64
	Last, Watermark streams.ID
}

// AppendTo appends the encoded status.
func (s Status) AppendTo(b []byte) []byte {
	return appendNumbers(b, uint64(s.ID), s.Token, s.Length, s.Last.Ms, s.Last.Seq, s.Watermark.Ms, s.Watermark.Seq)
}

// ParseStatus is the inverse of Status.AppendTo. It ignores what a later version may append.
func ParseStatus(b []byte) Status {
	r := &decode.Reader{Rest: b}
	return Status{ID(r.Uvarint()), r.Uvarint(), r.Uvarint(), readID(r), readID(r)}
}

// AppendTo appends the encoded bounds.
func (b Bounds) AppendTo(to []byte) []byte { return appendIDs(to, b.Low, b.High, b.Newest, b.Trimmed) }

// ParseBounds is the inverse of Bounds.AppendTo. It ignores what a later version may append.
func ParseBounds(b []byte) Bounds {
	r := &decode.Reader{Rest: b}
	return Bounds{readID(r), readID(r), readID(r), readID(r)}
}

// AppendTo appends the encoded backlog.
func (b Backlog) AppendTo(to []byte) []byte {
	to = appendNumbers(to, uint64(b.Flows), bit(b.Fair), bit(b.Exclusive))
	if b.Prioritized {
		to = appendString(to, b.PriorityBy)
	}
	return to
}

// ParseBacklog is the inverse of Backlog.AppendTo. It ignores what a later version may append.
func ParseBacklog(b []byte) Backlog {
	r := &decode.Reader{Rest: b}
	backlog := Backlog{Flows: readInt(r), Fair: r.Uvarint() != 0, Exclusive: r.Uvarint() != 0}
	if len(r.Rest) > 0 {
		backlog.Prioritized, backlog.PriorityBy = true, readString(r)
	}
	return backlog
}
