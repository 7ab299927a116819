package keyspace

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

func (rs *restorer) newStream(body []byte) error {
	k := rs.key
	if k == nil || k.kind != StreamKind || k.stream() != nil {
		return errOrder
	}
	s, err := streams.NewFromHeader(body)
	if err != nil {
		return err
	}
	k.wide().stream = &StreamValue{Stream: s, db: rs.db, name: k.Name(), epoch: rs.st.epoch, producers: idmp.New(idmp.DefaultLimits)}
	rs.stream, rs.group, rs.index, rs.produced = k.stream(), nil, nil, false
	rs.workflows = workflow.Loader{}
	return nil
}

// inStream reports whether the restorer is reading the value of a stream.
func (rs *restorer) inStream() bool {
	return rs.key != nil && rs.key.stream() != nil && rs.stream.role == nil
}

func (rs *restorer) chunk(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.produced {
		return errOrder
	}
	return rs.stream.AddChunk(body)
}

func (rs *restorer) pack(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.produced || !rs.packs {
		return errOrder
	}
	fresh, err := rs.table.Restore(rs.stream.Stream, body)
	if err == nil {
		rs.stream.NotePacks(fresh)
	}
	return err
}

func (rs *restorer) producers(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.produced {
		return errOrder
	}
	if err := rs.stream.Complete(); err != nil {
		return err
	}
	p, err := idmp.FromHeader(body)
	if err != nil {
		return err
	}
	if p.Untouched() {
		return errors.New("producers that need no section")
	}
	rs.stream.producers, rs.produced = p, true
	return nil
}

func (rs *restorer) iids(body []byte) error {
	if !rs.inStream() || rs.group != nil || !rs.produced {
		return errOrder
	}
	return rs.stream.producers.AddBlock(body)
}

func (rs *restorer) retention(body []byte) (err error) {
	if !rs.inStream() || rs.group != nil || rs.stream.retention != nil || rs.stream.scheduled.Len()+rs.stream.names.Len() > 0 {
		return errOrder
	}
	if err := rs.endParts(); err != nil {
		return err
	}
	rs.stream.retention, err = readRetention(body)
	return err
}

func (rs *restorer) scheduled(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.index != nil || rs.stream.names.Len() > 0 {
		return errOrder
	}
	if err := rs.endParts(); err != nil {
		return err
	}
	return rs.stream.scheduled.AddBlock(body)
}

func (rs *restorer) name(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.index != nil {
		return errOrder
	}
	if err := rs.endParts(); err != nil {
		return err
	}
	return rs.stream.names.AddBlock(body)
}

func (rs *restorer) newIndex(body []byte) (err error) {
	if !rs.inStream() || rs.group != nil || rs.index != nil || rs.stream.retention.keys() == (keyed.Settings{}) {
		return errOrder
	}
	rs.index, err = keyed.NewLoader(rs.stream.retention.Keys, body)
	return err
}

func (rs *restorer) indexed(body []byte) error {
	if !rs.inStream() || rs.group != nil || rs.index == nil {
		return errOrder
	}
	return rs.index.AddBlock(body)
}

func (rs *restorer) endIndex() (err error) {
	switch s := rs.stream; {
	case rs.index != nil:
		s.index, err = rs.index.Finish(s.Stream)
	case s.retention.keys() != keyed.Settings{}:
		err = errors.New("the stream lacks its index")
	}
	return err
}

func (rs *restorer) newGroup(body []byte) error {
	if !rs.inStream() {
		return errOrder
	}
	if err := rs.endParts(); err != nil {
		return err
	}
	d := decode.Reader{Rest: body}
	name := d.Take(d.Uvarint())
	if d.Failed {
		return errMalformed
	}
	if n := len(rs.stream.groups); n > 0 && rs.stream.groups[n-1].name >= string(name) {
		return errors.New("groups are out of order")
	}
	g, err := groups.NewFromHeader(d.Rest)
	if err != nil {
		return err
	}
	rs.group = g
	rs.stream.groups = append(rs.stream.groups, &heldGroup{name: string(name), group: g, epoch: rs.st.epoch})
	return nil
}

func (rs *restorer) block(body []byte) error {
	if !rs.inStream() || rs.group == nil {
		return errOrder
	}
	return rs.group.AddBlock(body)
}

// endParts checks that the last part, the stream itself or one of its groups, is complete.
func (rs *restorer) endParts() error {
	if rs.group != nil {
		return rs.group.Complete()
	}
	if err := rs.stream.Complete(); err != nil {
		return err
	}
	return rs.stream.producers.Complete()
}

// endStream checks that the stream is complete and counts its memory.
func (rs *restorer) endStream() (err error) {
	if err := rs.endParts(); err != nil {
		return err
	}
	if err := rs.endIndex(); err != nil {
		return err
	}
	s := rs.stream
	if s.workflows, err = rs.workflows.Finish(); err != nil {
		return err
	}
	for _, g := range s.groups {
		g.bytes = g.memory()
		s.groupBytes += g.bytes
	}
	s.bytes = s.memory()
	rs.db.account(s.bytes + s.groupBytes)
	s.recount(streamSize{})
	return nil
}

// eachPart calls fn for each length-prefixed part of a section.
func eachPart(body []byte, fn func([]byte) error) error {
	d := decode.Reader{Rest: body}
	for len(d.Rest) > 0 {
		part := d.Take(d.Uvarint())
		if d.Failed {
			return errMalformed
		}
		if err := fn(part); err != nil {
			return err
		}
	}
	return nil
}
