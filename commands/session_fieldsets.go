package commands

import (
	"encoding/binary"
	"errors"
	"maps"
	"sync/atomic"
)

var errFieldTwice = errors.New("ERR duplicate field name in fieldset")

// Fieldsets holds the field lists that a connection has prepared for HIMPORT SET. The zero value is empty. Only the connection's
// goroutine may call its methods, except for Bytes.
type Fieldsets struct {
	// notes holds each field list, by name, encoded for Request.Note: a uvarint length followed by the bytes, for each field. The
	// slices are immutable, because in-flight requests refer to them.
	notes map[string][]byte
	bytes atomic.Int64
}

// perFieldset is the approximate memory overhead of a fieldset, excluding its name and its encoded fields.
const perFieldset = 100

// Bytes returns how much memory the fieldsets take.
func (f *Fieldsets) Bytes() int { return int(f.bytes.Load()) }

// Clear removes all fieldsets.
func (f *Fieldsets) Clear() {
	f.notes = nil
	f.bytes.Store(0)
}

// Clone returns a copy, on which Predict can simulate a transaction.
func (f *Fieldsets) Clone() *Fieldsets {
	clone := &Fieldsets{notes: maps.Clone(f.notes)}
	clone.bytes.Store(f.bytes.Load())
	return clone
}

// Note returns the encoded field names for a HIMPORT SET, to be passed in Request.Note, or nil if the fieldset does not exist.
func (f *Fieldsets) Note(args [][]byte) []byte { return f.notes[string(args[3])] }

// Predict simulates a HIMPORT subcommand that a transaction queues. It applies the command's fieldset changes to f, and returns the
// Request.Note for the command. A transaction needs the note in advance, because its commands on keys run before the others.
func (f *Fieldsets) Predict(c *Command, args [][]byte) (note []byte) {
	if c.Class == Log {
		return f.Note(args)
	}
	_, _ = f.Change(c, args) // the client gets the error when the command runs
	return nil
}

// Change runs HIMPORT PREPARE, DISCARD or DISCARDALL, and returns how many fieldsets it has dropped.
func (f *Fieldsets) Change(c *Command, args [][]byte) (dropped int, err error) {
	switch c.Name {
	case "prepare":
		return 0, f.prepare(string(args[2]), args[3:])
	case "discard":
		return f.discard(string(args[2])), nil
	}
	dropped = len(f.notes)
	f.Clear()
	return dropped, nil
}

func (f *Fieldsets) prepare(name string, fields [][]byte) error {
	var note []byte
	seen := make(map[string]bool, len(fields))
	for _, field := range fields {
		if seen[string(field)] {
			return errFieldTwice
		}
		seen[string(field)] = true
		note = append(binary.AppendUvarint(note, uint64(len(field))), field...)
	}
	f.discard(name)
	if f.notes == nil {
		f.notes = map[string][]byte{}
	}
	f.notes[name] = note
	f.bytes.Add(int64(len(name) + len(note) + perFieldset))
	return nil
}

func (f *Fieldsets) discard(name string) (dropped int) {
	note, found := f.notes[name]
	if !found {
		return 0
	}
	delete(f.notes, name)
	f.bytes.Add(-int64(len(name) + len(note) + perFieldset))
	return 1
}

// FieldsOfNote decodes the field names in the Request.Note of a HIMPORT SET. It returns nil if the note is empty or malformed.
func FieldsOfNote(note []byte) (fields [][]byte) {
	for len(note) > 0 {
		length, n := binary.Uvarint(note)
		if n <= 0 || length > uint64(len(note)-n) {
			return nil
		}
		fields, note = append(fields, note[n:n+int(length)]), note[n+int(length):]
	}
	return fields
}
