package keyspace

import (
	"math"
	"strings"
)

// Form says how a string was made. OBJECT ENCODING needs it, as the bytes do not show it. Redis keeps it in the
// encoding of its objects.
type Form uint8

// These numbers are in snapshots, added to StringKind.
const (
	Plain  Form = 0 // as a client gave it; an integer if it reads as one
	Text   Form = 1 // the result of a calculation; never an integer
	Edited Form = 2 // changed in place, by APPEND or SETRANGE
)

// Form returns how the key's string was made.
func (k *Key) Form() Form { return k.form }

// stored is the number of the key's kind and form in a snapshot.
func (k *Key) stored() byte {
	if k.kind.isCollection() && k.value().Large != nil {
		return byte(k.kind) | largeBit
	}
	return byte(k.kind) + byte(k.form)
}

// largeBit marks the kind of a large collection in a snapshot.
const largeBit = 16

// kindAndForm undoes stored, without largeBit. A number that stored never gives becomes an unknown kind.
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

// minRoomy is the length from which a string gets spare room at once. Else the first APPEND would copy it, while all
// other clients wait.
const minRoomy = 1 << 20

func copyText(text []byte) []byte {
	size := len(text)
	if size >= minRoomy {
		size += size / 64
	}
	return append(make([]byte, 0, size), text...)
}

// The methods below change the string of a key, which must have come from GetForWrite, and keep its deadline. Another
// Key may take the place of k by that: the caller must not use k again.

// SetString replaces the string of a key with a copy of value, and returns the key.
func (d *DB) SetString(k *Key, value []byte, form Form) *Key {
	k.mustBeOf(d.state)
	switch {
	case k.short() && k.overwrite(value):
	case k.short() || fitsShort(k.Name(), value):
		k = d.succeed(k, newString(*k, k.Name(), value))
	case !k.wide().shared && len(value) <= cap(k.text()) && len(value) >= cap(k.text())/8*7:
		d.setText(k.wide(), append(k.text()[:0], value...))
	default:
		d.setText(k.wide(), copyText(value))
	}
	return d.formed(k, form)
}

// SetOwnedString is SetString without the copy of a long value: it belongs to the state from then on.
func (d *DB) SetOwnedString(k *Key, value []byte, form Form) *Key {
	if len(value) == 0 || fitsShort(k.Name(), value) {
		return d.SetString(k, value, form)
	}
	w := d.widen(k)
	d.setText(w, value)
	return d.formed(&w.Key, form)
}

// AppendString adds tail to a key's string. It writes only after the end of the old string, so it copies nothing while
// there is room, even if a view sees that string.
func (d *DB) AppendString(k *Key, tail []byte) {
	w := d.widen(k)
	shared := w.shared && len(tail) <= cap(w.value.Bytes)-len(w.value.Bytes)
	d.setText(w, append(w.value.Bytes, tail...))
	w.shared = shared
	d.formed(&w.Key, Edited)
}

// EditString returns a key's string for changing, until the next Begin or View. A string shorter than length is
// extended with zeros. Only a shared string is copied.
func (d *DB) EditString(k *Key, length int) []byte {
	if k.short() && length <= len(k.text()) {
		return d.formed(k, Edited).text()
	}
	w := d.widen(k)
	text := w.value.Bytes
	if w.shared {
		text = append(make([]byte, 0, max(len(text), length)), text...)
	}
	if more := length - len(text); more > 0 {
		text = append(text, make([]byte, more)...)
	}
	d.setText(w, text)
	return d.formed(&w.Key, Edited).text()
}

// widen returns the key of a string in the layout in which the string can grow.
func (d *DB) widen(k *Key) *wideKey {
	k.mustBeOf(d.state)
	if !k.short() {
		return k.wide()
	}
	w := newWide(*k, strings.Clone(k.Name()))
	w.value.Bytes = copyText(k.text())
	return d.succeed(k, &w.Key).wide()
}

// succeed puts next in the place of old, which has the same name and deadline.
func (d *DB) succeed(old, next *Key) *Key {
	d.account(keyMemory(next) + next.valueMemory() - keyMemory(old) - old.valueMemory())
	d.swapIn(next)
	old.epoch = math.MaxUint64 // so that mustBeOf stops a caller that goes on with it
	return next
}

func (d *DB) setText(k *wideKey, text []byte) {
	d.account(int64(cap(text)) - int64(cap(k.value.Bytes)))
	k.value.Bytes, k.shared = text, false
}

// formed ends a change of a string.
func (d *DB) formed(k *Key, form Form) *Key {
	d.Touch(k)
	k.form = form
	return k
}
