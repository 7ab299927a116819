package keyspace

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// Restore reads and validates the sections of a snapshot, and returns the state. It passes on errors of the reader. For sections that
// Snapshot cannot have written, it returns ErrCorrupt with the number of the section. It never panics.
func Restore(r SectionReader) (*State, error) {
	var rs restorer
	for {
		kind, body, err := r.Next()
		if err == io.EOF {
			return rs.finish()
		}
		if err != nil {
			return nil, fmt.Errorf("read section %d: %w", rs.sections, err)
		}
		if err := rs.section(kind, body); err != nil {
			return nil, rs.corrupt(kind, err)
		}
		rs.sections++
	}
}

// restorer builds a state from sections. Its fields are in the order in which the sections
// fill them.
type restorer struct {
	st        *State
	db        *DB
	key       *Key     // the key whose value is being read
	pos       position // position of key
	head      wideKey  // placeholder for a string key until its value, which determines the layout, is read
	stream    *StreamValue
	group     *groups.Group // the last group of stream
	index     *keyed.Loader // of stream
	workflows workflow.Loader
	produced  bool // the stream's producers section was read
	more      bool // the header declares users, scripts or libraries
	packs     bool // the header declares packs; users, scripts and libraries may or may not be present
	topics    bool // the header declares topics; packs may or may not be present
	blocks    bool // the header declares shared packs; topics may or may not be present
	hasModes  bool // the header declares modes; shared packs may or may not be present
	twoPhase  bool // the header declares a Broadcast; modes may or may not be present
	table     streams.PackTable
	sections  uint64 // read so far
	keys      uint64
	ended     bool
}

// corrupt wraps err in ErrCorrupt and adds the position in the snapshot, which only the restorer knows.
func (rs *restorer) corrupt(kind uint8, err error) error {
	where := fmt.Sprintf("section %d (%s)", rs.sections, sectionName(kind))
	if rs.key != nil {
		where += fmt.Sprintf(" at key %q of database %d", rs.key.Name(), rs.db.index)
	}
	return fmt.Errorf("%w: %s: %w", ErrCorrupt, where, err)
}

func (rs *restorer) finish() (*State, error) {
	if !rs.ended {
		return nil, fmt.Errorf("%w: ends after %d sections without an end section", ErrCorrupt, rs.sections)
	}
	rs.st.changed = false
	return rs.st, nil
}

var (
	errMalformed = errors.New("malformed")
	errOrder     = errors.New("not expected here")
)

func (rs *restorer) section(kind uint8, body []byte) error {
	if rs.ended || (rs.st == nil) != (kind == sectionHeader) {
		return errOrder
	}
	switch kind {
	case sectionHeader:
		return rs.header(body)
	case sectionOwnership:
		return rs.ownership(body)
	case sectionModes:
		return rs.modes(body)
	case sectionBroadcast:
		return rs.broadcast(body)
	case sectionScarce:
		return rs.scarce(body)
	case sectionUsers:
		return eachPart(body, rs.named(&rs.st.users))
	case sectionUserHistory:
		return eachPart(body, rs.named(&rs.st.userHistory))
	case sectionScripts:
		return eachPart(body, rs.script)
	case sectionLibraries:
		return eachPart(body, rs.named(&rs.st.libraries.sources))
	case sectionKey:
		return rs.newKey(body)
	case sectionString:
		return rs.text(body)
	case sectionRows:
		return rs.rows(body)
	case sectionMembers:
		return rs.members(body)
	case sectionStream:
		return rs.newStream(body)
	case sectionChunk:
		return rs.chunk(body)
	case sectionChunks:
		return eachPart(body, rs.chunk)
	case sectionPacks:
		return eachPart(body, rs.pack)
	case sectionProducers:
		return rs.producers(body)
	case sectionIIDs:
		return eachPart(body, rs.iids)
	case sectionRetention:
		return rs.retention(body)
	case sectionScheduled:
		return eachPart(body, rs.scheduled)
	case sectionNames:
		return eachPart(body, rs.name)
	case sectionIndex:
		return rs.newIndex(body)
	case sectionIndexed:
		return eachPart(body, rs.indexed)
	case sectionTrimmed:
		return rs.trimmed(body)
	case sectionWorkflows:
		return eachPart(body, rs.workflowBlock)
	case sectionGroup:
		return rs.newGroup(body)
	case sectionBlocks:
		return eachPart(body, rs.block)
	case sectionTopic, sectionShard:
		return rs.role(kind, body)
	case sectionEnd:
		return rs.end(body)
	}
	return fmt.Errorf("kind %d is unknown", kind)
}

func (rs *restorer) header(body []byte) error {
	d := decode.Reader{Rest: body}
	version := d.Byte()
	if (version < formatWithoutIDMP || version > formatWithBroadcast) && !d.Failed {
		return fmt.Errorf("format version %d", version)
	}
	databases := d.Uvarint()
	n, wanted := d.Uvarint(), uint64(4)
	settings := Settings{int(d.Varint()), int(d.Varint()), idmp.DefaultLimits}
	if version == formatWithoutIDMP {
		wanted = 2
	} else {
		settings.IDMP = idmp.Limits{Duration: int(d.Varint()), MaxSize: int(d.Varint())}
	}
	switch {
	case n != wanted || !d.Done():
		return errMalformed
	case !settings.IDMP.Valid():
		return fmt.Errorf("settings %+v", settings)
	case databases == 0 || databases > MaxDatabases:
		return fmt.Errorf("%d databases", databases)
	}
	rs.st, rs.more, rs.packs = New(int(databases)), version >= formatWithMore, version >= formatWithPacks
	rs.topics, rs.blocks, rs.hasModes = version >= formatWithTopics, version >= formatWithBlocks, version >= formatWithModes
	rs.twoPhase = version >= formatWithBroadcast
	rs.st.settings = settings
	return nil
}

func (rs *restorer) newKey(body []byte) error {
	if err := rs.endKey(); err != nil {
		return err
	}
	d := decode.Reader{Rest: body}
	db := rs.st.DB(int(min(d.Uvarint(), math.MaxInt32)))
	stored := d.Byte()
	kind, form := kindAndForm(stored)
	head := Key{kind: kind, form: form, deadline: d.Varint(), index: d.Uvarint(), nameBytes: isWide}
	ordinal := d.Uvarint()
	switch {
	case d.Failed:
		return errMalformed
	case db == nil:
		return errors.New("no such database")
	case !knownKind(stored):
		return fmt.Errorf("kind of value %d", stored)
	case ordinal > math.MaxUint32:
		return fmt.Errorf("ordinal %d", ordinal)
	}
	head.ordinal = uint32(ordinal)
	k := &rs.head
	if kind != StringKind {
		k = new(wideKey)
	}
	k.Key, k.name = head, string(d.Rest)
	if stored&largeBit != 0 {
		k.value.Large = collections.NewLarge(kind.collection())
	}
	p := k.item()
	if !rs.inOrder(db, p) {
		return fmt.Errorf("key %q of database %d is out of order", k.name, db.index)
	}
	rs.db, rs.key, rs.pos = db, p.key, p.pos
	rs.keys++
	return nil
}

// inOrder reports whether p sorts after the previous key.
func (rs *restorer) inOrder(db *DB, p treeItem) bool {
	if rs.key == nil || rs.db != db {
		return rs.key == nil || rs.db.index < db.index
	}
	return treeItem{rs.pos, rs.key}.less(p)
}

// endKey checks that the value of the last key is complete, and inserts the key into its database.
func (rs *restorer) endKey() error {
	k := rs.key
	if k == nil {
		return nil
	}
	switch {
	case k == &rs.head.Key, k.kind.isCollection() && k.value().Bytes == nil && k.value().Large == nil, k.kind == StreamKind && k.stream() == nil:
		return errors.New("the key before has no value")
	case k.kind.isCollection() && k.value().Large != nil:
		if err := k.value().Large.Check(k.kind.collection()); err != nil {
			return err
		}
	case k.kind == StreamKind:
		if err := rs.endStream(); err != nil {
			return err
		}
		k.stream().RulesChanged()
		k.stream().requestedAt = k.stream().initialMaintenance()
		k.stream().freedAt = k.stream().requestedAt
		k.stream().scheduleMaintenance()
	}
	rs.db.insert(k)
	if k.deadline != 0 {
		rs.db.addDeadline(k)
	}
	rs.db.updateFieldDeadline(k, 0)
	if k.kind == StreamKind {
		rs.st.flushChanges()
		deactivateCold(rs.st)
	}
	return nil
}

func (rs *restorer) text(body []byte) error {
	if rs.key != &rs.head.Key {
		return errOrder
	}
	rs.key = newString(rs.head.Key, rs.head.name, body)
	return nil
}

func (rs *restorer) end(body []byte) error {
	if err := rs.endKey(); err != nil {
		return err
	}
	d := decode.Reader{Rest: body}
	keys, sections := d.Uvarint(), d.Uvarint()
	switch {
	case !d.Done():
		return errMalformed
	case rs.twoPhase != (rs.st.broadcast != nil):
		return errors.New("the broadcast section does not match the format version")
	case !rs.twoPhase && rs.hasModes != (rs.st.sharding != nil):
		return errors.New("database modes do not match the format version")
	case !rs.hasModes && rs.blocks != (rs.st.sums.Blocks > 0):
		return errors.New("shared packs do not match the format version")
	case !rs.blocks && rs.topics != rs.st.HasTopics():
		return errors.New("topics do not match the format version")
	case !rs.topics && rs.packs != (rs.st.sums.Packs > 0):
		return errors.New("packs do not match the format version")
	case !rs.packs && rs.more != (rs.st.Users()+rs.st.Scripts()+trees.OfMap(&rs.st.libraries.sources).Len() > 0):
		return errors.New("users, scripts and libraries do not match the format version")
	case keys != rs.keys || sections != rs.sections:
		return fmt.Errorf("%d keys in %d sections, found %d in %d", keys, sections, rs.keys, rs.sections)
	}
	rs.ended = true
	return nil
}
