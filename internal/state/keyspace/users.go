package keyspace

import (
	"encoding/binary"
	"errors"
	"iter"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// Limits on users.
const (
	MaxUsers     = 100_000
	MaxUserRules = 64 << 10 // bytes of a user's rules
	MaxUserName  = 4 << 10
)

// userTree maps user names to their rules, or the keys of the user history to their values. The first
// partition holds those of the whole node or cluster; the trees of all other partitions are empty.
type userTree = trees.Map[string]

// User returns the rules of a user, or "" if the user does not exist.
func (st *State) User(name string) string {
	rules, _ := trees.OfMap(&st.users).Get(name)
	return rules
}

// Users returns the number of users.
func (st *State) Users() int { return trees.OfMap(&st.users).Len() }

// Users returns how many users there were when the view was taken.
func (v *View) Users() int { return trees.OfMap(v.users).Len() }

// EachUser calls fn for each user in the order of the names, until fn returns false.
func (st *State) EachUser(fn func(name, rules string) bool) { trees.OfMap(&st.users).Scan(fn) }

// SetUser sets the rules of a user. Empty rules delete the user.
func (st *State) SetUser(name, rules string) {
	if rules == "" {
		trees.OfMap(&st.users).Delete(name)
	} else {
		trees.OfMap(&st.users).Set(name, rules)
	}
	st.changed = true
}

// UserHistory is an immutable copy of what the state remembers about earlier users and passwords.
// Package commands defines its keys and values. The zero value is empty.
type UserHistory struct{ values *trees.Map[string] }

// UserHistory returns the history in constant time. It has the same concurrency rules as View.
func (st *State) UserHistory() UserHistory { return UserHistory{trees.CopyMap(&st.userHistory)} }

// SetUserHistory sets a key of the history. An empty value deletes the key.
func (st *State) SetUserHistory(key, value string) {
	if value == "" {
		trees.OfMap(&st.userHistory).Delete(key)
	} else {
		trees.OfMap(&st.userHistory).Set(key, value)
	}
	st.changed = true
}

// Get returns the value of a key, or "".
func (h UserHistory) Get(key string) string {
	if h.values == nil {
		return ""
	}
	value, _ := trees.OfMap(h.values).Get(key)
	return value
}

// Len returns the number of keys.
func (h UserHistory) Len() int {
	if h.values == nil {
		return 0
	}
	return trees.OfMap(h.values).Len()
}

// Keys returns the keys in order.
func (h UserHistory) Keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		if h.values != nil {
			trees.OfMap(h.values).Scan(func(key, _ string) bool { return yield(key) })
		}
	}
}

// writeNamed writes a map of names to texts (such as user rules or library sources), if it is not empty, in sections of about 256 KiB.
func (s *snapshotter) writeNamed(kind uint8, texts *trees.Map[string]) (err error) {
	trees.OfMap(texts).Scan(func(name, text string) bool {
		s.body = binary.AppendUvarint(s.body[:0], uint64(len(name)))
		s.body = append(append(s.body, name...), text...)
		err = s.gather(kind, s.body)
		return err == nil
	})
	if err != nil {
		return err
	}
	return s.flush()
}

// named returns a function that decodes one name and its text from a snapshot section, and adds it to texts.
func (rs *restorer) named(texts *trees.Map[string]) func(part []byte) error {
	return func(part []byte) error {
		d := decode.Reader{Rest: part}
		length := d.Uvarint()
		if d.Failed || length >= uint64(len(d.Rest)) {
			return errMalformed
		}
		name, text := string(d.Rest[:length]), string(d.Rest[length:])
		if last, _, any := trees.OfMap(texts).Max(); any && last >= name || rs.key != nil {
			return errors.New("the names are out of order")
		}
		trees.OfMap(texts).Set(name, text)
		return nil
	}
}
