package keyspace

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// TrimmedBelow is zero, unless retention has deleted entries that maintenance has yet to remove from the
// groups. Their IDs are then below it.
func (s *StreamValue) TrimmedBelow() streams.ID { return s.trimmedBelow }

// SetTrimmedBelow sets TrimmedBelow. The stream must have come from StreamForWrite or PutStream.
func (s *StreamValue) SetTrimmedBelow(id streams.ID) {
	s.assertWritable()
	if id != s.trimmedBelow {
		s.trimmedBelow = id
		s.db.state.changed = true
	}
}

func (s *snapshotter) trimmed(v *StreamValue) error {
	id := v.trimmedBelow
	if id.IsZero() {
		return nil
	}
	return s.section(sectionTrimmed, binary.AppendUvarint(binary.AppendUvarint(nil, id.Ms), id.Seq))
}

func (rs *restorer) trimmed(body []byte) error {
	if !rs.inStream() || rs.group != nil || !rs.stream.trimmedBelow.IsZero() {
		return errOrder
	}
	d := decode.Reader{Rest: body}
	id := streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()}
	if !d.Done() || id.IsZero() {
		return errMalformed
	}
	rs.stream.trimmedBelow = id
	return nil
}
