package moving

import (
	"fmt"
	"time"

	"github.com/millrace-io/millrace/rdb"
)

// LoadKeys puts the keys of RDB files that match the pattern. With the pattern * it loads functions and scripts, too.
func (l *Loader) LoadKeys(parts []Part, pattern string) error {
	now := time.Now().UnixMilli()
	_, err := each(parts, visitor{
		key: func(k *rdb.FileKey) error {
			if k.Foreign() != "" || !matches(pattern, k) || k.Deadline != 0 && k.Deadline <= now {
				return nil
			}
			return l.putOf(k)
		},
		keyed: func(file *rdb.FileReader) error {
			if pattern != all {
				return nil
			}
			return l.loadCode(file, l.replace)
		},
	})
	return err
}

// hooks are told what happens while the commands of a Redis are run.
type hooks struct {
	key     func(*rdb.FileKey) error   // before a key is put
	command func(played)               // before a command is run; nil: none
	refused func(played, error) error  // the node has refused a command
	behind  func(k *rdb.FileKey) error // a key can't come along
}

// LoadAll puts everything that the files of an AOF have. The node must be empty. refused is called for each command that the node
// refuses, with the name of the command.
func (l *Loader) LoadAll(parts []Part, refused func(name string, err error) error) error {
	keys, err := l.Keys()
	switch {
	case err != nil:
		return err
	case keys > 0:
		return errNotEmpty
	}
	nothing := func(*rdb.FileKey) error { return nil }
	return l.loadAll(parts, hooks{key: nothing, behind: nothing, refused: func(c played, err error) error { return refused(c.name(), err) }})
}

func (l *Loader) loadAll(parts []Part, h hooks) error {
	l.postponed = postponed{}
	p := &player{to: l, hooks: h}
	_, err := each(parts, visitor{
		key: func(k *rdb.FileKey) error {
			if k.Foreign() != "" {
				return h.behind(k)
			}
			if err := h.key(k); err != nil {
				return err
			}
			if k.Deadline != 0 {
				k.Deadline += far
			}
			return l.putOf(k)
		},
		keyed:   func(file *rdb.FileReader) error { return l.loadCode(file, true) },
		command: p.play,
	})
	if err != nil {
		return err
	}
	return l.settleLast()
}

// putOf puts a key of a file.
func (l *Loader) putOf(k *rdb.FileKey) error {
	if k.Size() > maxWhole {
		value, err := k.Value()
		if err != nil {
			return fmt.Errorf("key %q: %w", k.Name, err)
		}
		if inPieces(value) {
			return l.putPieces(k.Database, string(k.Name), k.Deadline, value)
		}
	}
	l.payload = k.AppendPayload(l.payload[:0])
	return l.Put(k.Database, string(k.Name), k.Deadline, l.payload)
}

// loadCode loads the functions and the scripts of a file.
func (l *Loader) loadCode(file *rdb.FileReader, replace bool) error {
	loaded := func(_ any, err error) error {
		if err != nil {
			return fmt.Errorf("load functions: %w", err)
		}
		return nil
	}
	for _, source := range file.Libraries() {
		args := []any{"LOAD", source}
		if replace {
			args = []any{"LOAD", "REPLACE", source}
		}
		if err := l.send(command{len(source), loaded}, "FUNCTION", args...); err != nil {
			return err
		}
	}
	for _, source := range file.Scripts() {
		if err := l.send(command{size: len(source)}, "SCRIPT", "LOAD", source); err != nil {
			return err
		}
	}
	return nil
}
