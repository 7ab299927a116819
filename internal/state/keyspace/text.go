package keyspace

import (
	"math"
	"strings"
)

// Form records how a string was produced. OBJECT ENCODING needs it, because it cannot be derived from the bytes. Redis stores it in
// the object's encoding.
type Form uint8

// Snapshots store these numbers, added to StringKind.
const (
	Plain  Form = 0 // as sent by a client; an integer if it parses as one
	Text   Form = 1 // the result of a calculation; never an integer
	Edited Form = 2 // modified in place by APPEND or SETRANGE
)

// Form returns how the key's string was produced.
func (k *Key) Form() Form { return k.form }

// stored returns the byte that encodes the key's kind and form in a snapshot.
func (k *Key) stored() byte {
	if k.kind.isCollection() && k.value().Large != nil {
		return byte(k.kind) | largeBit
	}
	return byte(k.kind) + byte(k.form)
}

// largeBit marks the kind of a large collection in a snapshot.
const largeBit = 16

// kindAndForm is the inverse of stored, ignoring largeBit. An invalid byte yields an unknown kind.
func kindAndForm(b byte) (Kind, Form) {
	if b > byte(StringKind) && b <= byte(StringKind)+byte(Edited) {
		return StringKind, Form(b - byte(StringKind))
	}
	return Kind(b &^ largeBit), Plain
}

// newString returns a key with a copy of head, name and text.
func newString(head Key, name string, text []byte) *Key {
	if fitsShort(name, text) {
		return newShort(head, name, text)
	}
	k := newWide(head, strings.Clone(name))
	k.value.Bytes = copyText(text)
	return &k.Key
}

// minPreallocLen is the length from which a string is allocated with spare capacity. Otherwise the first APPEND would copy it while
// all other clients wait.
const minPreallocLen = 1 << 20

func copyText(text []byte) []byte {
	size := len(text)
	if size >= minPreallocLen {
		size += size / 64
	}
	return append(make([]byte, 0, size), text...)
}

// The methods below modify the string of a key, which must have come from GetForWrite, and keep its deadline. They may replace k with
// another Key, so the caller must not use k again.

// SetString replaces the string of a key with a copy of value, and returns the key.
func (d *DB) SetString(k *Key, value []byte, form Form) *Key {
	k.assertWritable(d.state)
	switch {
	case k.short() && k.overwrite(value):
	case k.short() || fitsShort(k.Name(), value):
		k = d.supersede(k, newString(*k, k.Name(), value))
	case !k.wide().shared() && len(value) <= cap(k.text()) && len(value) >= cap(k.text())/8*7:
		d.setText(k.wide(), append(k.text()[:0], value...))
	default:
		d.setText(k.wide(), copyText(value))
	}
	return d.finishEdit(k, form)
}

// SetOwnedString is like SetString, but takes ownership of a long value instead of copying it.
func (d *DB) SetOwnedString(k *Key, value []byte, form Form) *Key {
	if len(value) == 0 || fitsShort(k.Name(), value) {
		return d.SetString(k, value, form)
	}
	w := d.widen(k)
	d.setText(w, value)
	return d.finishEdit(&w.Key, form)
}

// AppendString appends tail to a key's string. It writes only past the end of the old string, so it copies nothing while there is
// spare capacity, even if a view shares the string.
func (d *DB) AppendString(k *Key, tail []byte) {
	w := d.widen(k)
	shared := w.shared() && len(tail) <= cap(w.value.Bytes)-len(w.value.Bytes)
	d.setText(w, append(w.value.Bytes, tail...))
	w.setShared(shared)
	d.finishEdit(&w.Key, Edited)
}

// EditString returns a key's string, which may be modified until the next call of State.Begin or State.View. A string shorter than
// length is padded with zeros. Only a shared string is copied.
func (d *DB) EditString(k *Key, length int) []byte {
	if k.short() && length <= len(k.text()) {
		return d.finishEdit(k, Edited).text()
	}
	w := d.widen(k)
	text := w.value.Bytes
	if w.shared() {
		text = append(make([]byte, 0, max(len(text), length)), text...)
	}
	if more := length - len(text); more > 0 {
		text = append(text, make([]byte, more)...)
	}
	d.setText(w, text)
	return d.finishEdit(&w.Key, Edited).text()
}

// widen converts a string key from the inline layout to a wideKey, in which the string can grow.
func (d *DB) widen(k *Key) *wideKey {
	k.assertWritable(d.state)
	if !k.short() {
		return k.wide()
	}
	w := newWide(*k, strings.Clone(k.Name()))
	w.value.Bytes = copyText(k.text())
	return d.supersede(k, &w.Key).wide()
}

// supersede replaces old with next, which has the same name and deadline.
func (d *DB) supersede(old, next *Key) *Key {
	d.account(keyMemory(next) + next.valueMemory() - keyMemory(old) - old.valueMemory())
	d.swapIn(next)
	old.epoch = math.MaxUint64 // so that assertWritable catches a caller that keeps using it
	return next
}

func (d *DB) setText(k *wideKey, text []byte) {
	d.account(int64(cap(text)) - int64(cap(k.value.Bytes)))
	k.value.Bytes = text
	k.setShared(false)
}

// finishEdit completes a modification of a string: it sets the key's version and form.
func (d *DB) finishEdit(k *Key, form Form) *Key {
	d.Touch(k)
	k.form = form
	return k
}
