package keyspace

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// Snapshot writes all replicated state. Equal states produce the same sections.
func (v *View) Snapshot(w SectionWriter) error { return v.write(w, 0) }

// snapshotter writes the sections of a snapshot.
type snapshotter struct {
	w        SectionWriter
	now      int64  // keys expired at this time are omitted; 0 keeps all
	body     []byte // buffer for small sections
	gathered []byte // chunks or blocks for the next section
	kind     uint8  // kind of the next section
	form     chunkForm
	packs    streams.PackTable
	keys     uint64
	sections uint64
}

// chunkForm selects how a snapshot or dump encodes the entries of streams.
type chunkForm uint8

const (
	packsAsRefs     chunkForm = iota
	packsAsChunks             // load each pack and write its chunks
	compactedChunks           // like packsAsChunks, but omit the bytes of all deleted entries
)

func (v *View) write(w SectionWriter, now int64) error {
	s := &snapshotter{w: w, now: now}
	if err := s.section(sectionHeader, v.appendHeader(nil)); err != nil {
		return err
	}
	if v.ownership != (Ownership{}) {
		if err := s.section(sectionOwnership, v.ownership.appendTo(nil)); err != nil {
			return err
		}
	}
	if v.sharding != nil {
		if err := s.section(sectionModes, v.sharding.appendTo(nil)); err != nil {
			return err
		}
	}
	if v.broadcast != nil {
		if err := s.section(sectionBroadcast, v.broadcast.appendTo(nil)); err != nil {
			return err
		}
	}
	if v.maxBacklog > 0 {
		if err := s.section(sectionScarce, binary.AppendUvarint(nil, uint64(v.maxBacklog))); err != nil {
			return err
		}
	}
	if err := s.writeNamed(sectionUsers, v.users); err != nil {
		return err
	}
	if err := s.writeNamed(sectionUserHistory, v.userHistory); err != nil {
		return err
	}
	if err := s.writeScripts(v.scripts); err != nil {
		return err
	}
	if err := s.writeNamed(sectionLibraries, &v.libraries.sources); err != nil {
		return err
	}
	for i, d := range v.dbs {
		if err := s.db(i, d); err != nil {
			return err
		}
	}
	b := binary.AppendUvarint(nil, s.keys)
	return s.section(sectionEnd, binary.AppendUvarint(b, s.sections))
}

func (v *View) appendHeader(b []byte) []byte {
	version, settings := byte(formatVersion), v.settings
	if trees.OfMap(v.users).Len()+trees.OfMap(v.scripts).Len()+trees.OfMap(&v.libraries.sources).Len() > 0 {
		version = formatWithMore
	}
	if v.packs {
		version = formatWithPacks
	}
	if slices.ContainsFunc(v.dbs, (*DB).HasTopics) {
		version = formatWithTopics
	}
	if v.blocks {
		version = formatWithBlocks
	}
	if v.sharding != nil {
		version = formatWithModes
	}
	if v.broadcast != nil {
		version = formatWithBroadcast
	}
	b = append(b, version)
	b = binary.AppendUvarint(b, uint64(len(v.dbs)))
	b = binary.AppendUvarint(b, 4) // number of settings
	b = binary.AppendVarint(b, int64(settings.StreamNodeMaxBytes))
	b = binary.AppendVarint(b, int64(settings.StreamNodeMaxEntries))
	b = binary.AppendVarint(b, int64(settings.IDMP.Duration))
	return binary.AppendVarint(b, int64(settings.IDMP.MaxSize))
}

func (s *snapshotter) section(kind uint8, body []byte) error {
	s.sections++
	return s.w.Section(kind, body)
}

func (s *snapshotter) db(index int, d *DB) (err error) {
	d.Each(func(k *Key) bool {
		if !k.Expired(s.now) {
			err = s.key(index, k)
		}
		return err == nil
	})
	return err
}

func (s *snapshotter) key(db int, k *Key) error {
	s.keys++
	s.body = appendKey(s.body[:0], db, k)
	if err := s.section(sectionKey, s.body); err != nil {
		return err
	}
	switch {
	case k.kind == StringKind:
		return s.section(sectionString, k.text())
	case k.kind.isCollection():
		return s.collection(k)
	}
	stream := k.stream()
	if err := s.stream(stream); err != nil {
		return err
	}
	return s.role(stream.role)
}

func appendKey(b []byte, db int, k *Key) []byte {
	b = binary.AppendUvarint(b, uint64(db))
	b = append(b, k.stored())
	b = binary.AppendVarint(b, k.deadline)
	b = binary.AppendUvarint(b, k.index)
	b = binary.AppendUvarint(b, uint64(k.ordinal))
	return append(b, k.Name()...)
}

func (s *snapshotter) stream(v *StreamValue) (err error) {
	s.body = v.AppendHeader(s.body[:0])
	if err := s.section(sectionStream, s.body); err != nil {
		return err
	}
	if err := s.entries(v); err != nil {
		return err
	}
	if err := s.producers(v); err != nil {
		return err
	}
	if v.retention != nil {
		if err := s.section(sectionRetention, v.retention.appendTo(nil)); err != nil {
			return err
		}
	}
	err = v.scheduled.ForEachBlock(func(block []byte) error { return s.gather(sectionScheduled, block) })
	names := &v.names
	if s.form == compactedChunks { // maintenance continues the search without changing the value
		names = names.Rewound()
	}
	if err == nil {
		err = names.ForEachBlock(func(block []byte) error { return s.gather(sectionNames, block) })
	}
	if err == nil {
		err = s.flush()
	}
	if err == nil && v.index != nil {
		err = s.index(v.index)
	}
	if err == nil {
		err = s.trimmed(v)
	}
	if err == nil {
		err = v.workflows.ForEachBlock(func(block []byte) error { return s.gather(sectionWorkflows, block) })
	}
	if err == nil {
		err = s.flush()
	}
	if err != nil {
		return err
	}
	v.EachGroup(func(name string, g *groups.Group) bool {
		err = s.group(name, g)
		return err == nil
	})
	return err
}

func (s *snapshotter) index(x *keyed.Index) error {
	s.body = s.body[:0]
	if s.form != compactedChunks { // the header has the progress of maintenance, which is not part of the value
		s.body = x.AppendHeader(s.body)
	}
	if err := s.section(sectionIndex, s.body); err != nil {
		return err
	}
	if err := x.ForEachBlock(func(block []byte) error { return s.gather(sectionIndexed, block) }); err != nil {
		return err
	}
	return s.flush()
}

// entries writes the chunks and packs of a stream, in ID order.
func (s *snapshotter) entries(v *StreamValue) (err error) {
	switch s.form {
	case packsAsChunks:
		err = v.ForEachChunk(s.chunk)
	case compactedChunks:
		err = v.ForEachSqueezed(s.chunk)
	default:
		err = s.packs.ForEachPiece(v.Stream, s.chunk, func(pack []byte) error { return s.gather(sectionPacks, pack) })
	}
	if err != nil {
		return err
	}
	return s.flush()
}

// producers writes the section for a stream's idempotent producers. It is omitted if the stream has Redis' default limits and has
// never seen a producer.
func (s *snapshotter) producers(v *StreamValue) error {
	if v.producers.Untouched() {
		return nil
	}
	s.body = v.producers.AppendHeader(s.body[:0])
	if err := s.section(sectionProducers, s.body); err != nil {
		return err
	}
	err := v.producers.ForEachBlock(func(block []byte) error { return s.gather(sectionIIDs, block) })
	if err != nil {
		return err
	}
	return s.flush()
}

// chunk writes one chunk of a stream. Small chunks are batched into one section. A large chunk gets its own section, which saves a
// copy.
func (s *snapshotter) chunk(chunk []byte) error {
	if len(chunk) < gatherBytes {
		return s.gather(sectionChunks, chunk)
	}
	if err := s.flush(); err != nil {
		return err
	}
	return s.section(sectionChunk, chunk)
}

func (s *snapshotter) group(name string, g *groups.Group) error {
	s.body = binary.AppendUvarint(s.body[:0], uint64(len(name)))
	s.body = g.AppendHeader(append(s.body, name...))
	if err := s.section(sectionGroup, s.body); err != nil {
		return err
	}
	err := g.ForEachBlock(func(block []byte) error { return s.gather(sectionBlocks, block) })
	if err != nil {
		return err
	}
	return s.flush()
}

// gather adds a part to the section of that kind, and writes the section when it is full.
func (s *snapshotter) gather(kind uint8, part []byte) error {
	if kind != s.kind {
		if err := s.flush(); err != nil {
			return err
		}
		s.kind = kind
	}
	s.gathered = binary.AppendUvarint(s.gathered, uint64(len(part)))
	s.gathered = append(s.gathered, part...)
	if len(s.gathered) < gatherBytes {
		return nil
	}
	return s.flush()
}

func (s *snapshotter) flush() error {
	if len(s.gathered) == 0 {
		return nil
	}
	err := s.section(s.kind, s.gathered)
	s.gathered = s.gathered[:0]
	if cap(s.gathered) > 4*gatherBytes {
		s.gathered = nil // do not retain the buffer of one large part
	}
	return err
}
