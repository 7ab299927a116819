package keyspace

import (
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/streams"
)

// idleStream replaces the StreamValue of a stream whose entries are all in packs, and which has no groups, index or pending
// maintenance. It is immutable, and a quarter of the size. Key.stream expands it for each read, and GetForWrite until the command ends.
type idleStream struct {
	streams.Idle
	retention *Retention
	producers *idmp.Producers // nil if they are untouched
}

func (i *idleStream) memory() int64 {
	if i == nil {
		return 0
	}
	n := int64(unsafe.Sizeof(*i)) + i.Bytes()
	if i.producers != nil {
		n += int64(unsafe.Sizeof(*i.producers)) + i.producers.Bytes()
	}
	return n
}

func (i *idleStream) size() streamSize { return packedSize(i.Packed()) }

// expand returns the stream for reading. The result belongs to no database.
func (i *idleStream) expand(name string) *StreamValue {
	s := &StreamValue{Stream: i.Stream(), name: name, retention: i.retention, producers: idmp.New(idmp.DefaultLimits), size: i.size()}
	if i.producers != nil {
		s.producers = *i.producers
	}
	return s
}

// idle returns the key's stream if it is idle, and otherwise nil.
func (k *Key) idle() *idleStream {
	if k.kind != StreamKind {
		return nil
	}
	return k.wide().idle
}

// IdleStream returns the compact form of the key's stream, or nil if it has none. Such a stream has no groups, and is not part of a topic.
// Scans of all keys check it first, because Stream allocates for it.
func (k *Key) IdleStream() *streams.Idle {
	if idle := k.idle(); idle != nil {
		return &idle.Idle
	}
	return nil
}

// active returns the key's stream unless it is idle, and otherwise nil.
func (k *Key) active() *StreamValue {
	if k.kind != StreamKind {
		return nil
	}
	return k.wide().stream
}

// stream returns the key's stream for reading, or nil for other kinds.
func (k *Key) stream() *StreamValue {
	if idle := k.idle(); idle != nil {
		return idle.expand(k.Name())
	}
	return k.active()
}

func (s *StreamValue) mayIdle() bool {
	return s.AllPacked() && len(s.groups) == 0 && s.role == nil && s.index == nil && s.maintenanceAt == 0 && s.requestedAt == 0 && s.scheduled.Len()+s.names.Len() == 0 && s.workflows == nil
}

// activate gives an idle stream a StreamValue. No view may share the key.
func (k *wideKey) activate(d *DB) {
	s := k.idle.expand(k.name)
	s.Unshare()
	s.db, s.epoch, s.producers = d, d.state.epoch, s.producers.Clone()
	s.bytes = s.memory()
	d.account(s.bytes - k.idle.memory())
	k.stream, k.idle = s, nil
	d.state.noteStream(s)
}

// deactivate is the inverse of activate. It does nothing if the stream cannot be idle. All changes must have been flushed.
func (k *wideKey) deactivate() {
	s := k.stream
	if s == nil || !s.mayIdle() {
		return
	}
	k.stream, k.idle = nil, &idleStream{Idle: s.Idle(), retention: s.retention}
	if !s.producers.Untouched() {
		k.idle.producers = new(s.producers)
	}
	s.db.account(k.idle.memory() - s.bytes)
}

// deactivateCold deactivates the streams that the last command has left without entries in memory.
func deactivateCold(st *State) {
	for _, s := range st.cold {
		if k := s.db.find(asBytes(s.name)); k != nil && k.active() == s && k.epoch == st.epoch {
			k.wide().deactivate()
		}
	}
	clear(st.cold)
	st.cold = st.cold[:0]
}
