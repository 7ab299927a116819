package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
)

// DUMP returns a value without its name, deadline and version, in this format:
//
//	magic     "MR", which no RDB type begins with
//	version   byte: 1; 2 for a stream with a producers section; 3 for one with anything
//	          that version 0.1.0 cannot read; 4 for a stream with delivery rules; 5 for one
//	          with anything that version 0.4.0 cannot read; 6 likewise for version 0.5.0,
//	          7 for version 0.6.0, 8 for version 0.7.0, 9 for version 0.8.0, and 10 for
//	          version 0.9.0
//	sections  as in a snapshot, from the key's own section on, each as kind (byte),
//	          length (varint), body. Database, name, deadline and version are empty
//	checksum  CRC-64 (ECMA) of all preceding bytes, 8 bytes, little endian
const (
	dumpMagic    = "MR"
	dumpVersion  = 1
	dumpWithIDMP = 2 // a stream with sections that version 1 does not have
	dumpHead     = len(dumpMagic) + 1
	dumpTail     = 8
)

// dumpLevels has the feature level of each version.
var dumpLevels = []uint32{dumpVersion: feature.First, dumpWithIDMP: feature.First, 3: feature.Queues, 4: feature.Rules, 5: feature.UpgradedRules, 6: feature.ClockStep, 7: feature.JobNames, 8: feature.BoundedSteps, 9: feature.ScheduleDedup, 10: feature.MissedEntries}

var (
	// ErrNotADump is returned by ParseDump for input in another format or version, and for corrupt input.
	ErrNotADump = errors.New("not a dump, or a damaged one")

	dumpTable = crc64.MakeTable(crc64.ECMA)
)

// AppendDump appends the key's value in the format that ParseDump reads. It loads all packs and writes them as chunks.
func (k *Key) AppendDump(b []byte) []byte {
	to := bytes.NewBuffer(b)
	k.writeDump(to, packsAsChunks)
	return to.Bytes()
}

// WriteDump is like AppendDump, for a value that may not fit into memory. w must not fail.
func (k *Key) WriteDump(w io.Writer) { k.writeDump(w, packsAsChunks) }

// WriteLive is like WriteDump, but omits the bytes of deleted entries and the positions of maintenance scans, so it cannot be restored.
// Its output is the same for equal values, regardless of which entries are in tiered storage.
func (k *Key) WriteLive(w io.Writer) { k.writeDump(w, compactedChunks) }

func (k *Key) writeDump(w io.Writer, form chunkForm) {
	version := byte(slices.Index(dumpLevels, k.level()))
	if k.stream() != nil && !k.stream().producers.Untouched() {
		version = max(version, dumpWithIDMP)
	}
	p := dumpPacker{to: w}
	p.write(append([]byte(dumpMagic), version))
	s := snapshotter{w: &p, form: form}
	bare := k.detached(nil)
	bare.index, bare.ordinal = 0, 0
	if err := s.key(0, bare); err != nil {
		panic(err) // dumpPacker never returns an error
	}
	p.write(binary.LittleEndian.AppendUint64(nil, p.sum))
}

// DumpLevel returns the lowest feature level whose release can read a dump, or 0 if b is not a dump of a known version.
func DumpLevel(b []byte) uint32 {
	if len(b) < dumpHead || string(b[:len(dumpMagic)]) != dumpMagic || int(b[len(dumpMagic)]) >= len(dumpLevels) {
		return 0
	}
	return dumpLevels[b[len(dumpMagic)]]
}

// level returns the lowest feature level whose release can read the value.
func (k *Key) level() uint32 {
	switch {
	case k.stream() != nil:
		return k.stream().level()
	case k.kind.isCollection():
		return feature.Collections
	}
	return feature.First
}

func (s *StreamValue) level() uint32 {
	level := uint32(feature.First)
	switch {
	case s.workflows != nil:
		level = s.workflows.Level()
	case s.scheduled.HasDedup():
		level = feature.ScheduleDedup
	case !s.trimmedBelow.IsZero():
		level = feature.BoundedSteps
	case s.index != nil:
		level = feature.KeyedStreams
	case s.names.Len() > 0:
		level = feature.JobNames
	case s.producers.Late():
		level = feature.ClockStep
	case s.scheduled.HasCron():
		level = feature.Cron
	case s.producers.Dated() || s.retention != nil || s.scheduled.Len() > 0:
		level = feature.Queues
	}
	for _, g := range s.groups {
		level = max(level, groups.Level(g.group))
	}
	return level
}

// dumpPacker writes consecutive sections and computes their checksum.
type dumpPacker struct {
	to  io.Writer
	sum uint64
}

func (p *dumpPacker) Section(kind uint8, body []byte) error {
	p.write(binary.AppendUvarint([]byte{kind}, uint64(len(body))))
	p.write(body)
	return nil
}

func (p *dumpPacker) write(b []byte) {
	p.sum = crc64.Update(p.sum, dumpTable, b)
	_, _ = p.to.Write(b) // WriteDump requires a writer that does not fail
}

// Dumped is a value that ParseDump has decoded and validated. It has no name yet.
type Dumped struct {
	key   *Key
	index *keyed.Index // see detachIndex; usually nil
}

// Kind returns the type of the value.
func (d *Dumped) Kind() Kind { return d.key.kind }

// Stream returns the value if it is a stream, and nil otherwise. Its groups may be modified until PutDumped.
func (d *Dumped) Stream() *StreamValue { return d.key.stream() }

// ParseDump decodes the output of AppendDump. It returns ErrNotADump for other input, and ErrCorrupt if the sections do not form a
// valid value. It never panics.
func ParseDump(b []byte) (*Dumped, error) {
	end := len(b) - dumpTail
	if end < dumpHead || DumpLevel(b) == 0 || crc64.Checksum(b[:end], dumpTable) != binary.LittleEndian.Uint64(b[end:]) {
		return nil, ErrNotADump
	}
	rs := restorer{st: New(1)}
	for d := (decode.Reader{Rest: b[dumpHead:end]}); len(d.Rest) > 0; rs.sections++ {
		kind := d.Byte()
		body := d.Take(d.Uvarint())
		if d.Failed {
			return nil, rs.corrupt(kind, errMalformed)
		}
		if err := rs.dumpSection(kind, body); err != nil {
			return nil, rs.corrupt(kind, err)
		}
	}
	if err := rs.endKey(); err != nil || rs.key == nil {
		return nil, rs.corrupt(sectionKey, errors.Join(errOrder, err))
	}
	if rs.key.level() != DumpLevel(b) {
		return nil, rs.corrupt(sectionKey, errMalformed) // older releases also reject it
	}
	d := &Dumped{key: rs.key}
	d.detachIndex()
	if DumpLevel(b) >= feature.Rules { // a client may have altered the index or the sub-queues
		if err := rs.key.stream().checkIndex(); err != nil {
			return nil, rs.corrupt(sectionKey, err)
		}
		for _, g := range rs.key.stream().groups {
			if err := g.group.Check(); err != nil {
				return nil, rs.corrupt(sectionKey, err)
			}
		}
	}
	return d, nil
}

// dumpSection reads a section of a dump, which has exactly one key and no end section.
func (rs *restorer) dumpSection(kind uint8, body []byte) error {
	if kind == sectionHeader || kind == sectionEnd || (kind == sectionKey) != (rs.key == nil) {
		return errOrder
	}
	return rs.section(kind, body)
}

// PutDumped stores a value under name, replacing any existing key. deadline is in Unix ms, or 0 for none. The state takes ownership of
// the value.
func (d *DB) PutDumped(name []byte, v *Dumped, deadline int64) *Key {
	k := v.key.detached(name)
	v.key = nil
	if s := k.stream(); s != nil {
		s.db, s.epoch, s.noted, s.maintenanceAt = d, d.state.epoch, false, 0
		for _, g := range s.groups {
			g.epoch = s.epoch
		}
	}
	return d.attach(k, deadline)
}
