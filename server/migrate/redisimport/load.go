package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/rdb"
)

// FileOptions select what to import from the files of a Redis.
type FileOptions struct {
	Pattern string // key pattern; * also imports functions and scripts
	Replace bool   // overwrite existing keys and libraries
	DryRun  bool
	Extras  *Extras               // may be nil
	Notify  func(lines ...string) // as in Loader
}

// Check returns an error if the node's existing data prevents importing the content that Examine found.
func (n *Node) Check(c *Content, o FileOptions) error {
	if c.Commands > 0 {
		return n.CheckEmpty()
	}
	for name, source := range c.libraries {
		if existing, has := n.libraries[name]; has && existing != source && !o.Replace {
			return fmt.Errorf("the node has a different version of the function library %q: use --replace to overwrite it, or delete it first", name)
		}
	}
	return nil
}

// eachWanted returns a key visitor that calls f for the keys to be imported.
func (l Limits) eachWanted(ctx context.Context, o FileOptions, f func(*rdb.FileKey, measured) error) func(*rdb.FileKey) error {
	now := time.Now().UnixMilli()
	return func(k *rdb.FileKey) error {
		if !matches(o.Pattern, k) || k.Deadline != 0 && k.Deadline <= now {
			return nil
		}
		a, err := l.admit(k)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil || a.unsupported != "":
			return err
		}
		return f(k, a.measured)
	}
}

// CheckTarget returns an error if the node lacks a permission, the feature level or the space that
// LoadKeys needs. It changes no key. An empty node is not checked, because a rollback restores it.
func (n *Node) CheckTarget(ctx context.Context, parts []Part, o FileOptions) error {
	if n.keys == 0 && !o.DryRun {
		return nil
	}
	return n.withLoader(func(l *Loader) error {
		l.replace, l.limits = o.Replace, n.Limits
		c := newTargetCheck(l)
		c.dryRun = o.DryRun
		v := visitor{key: n.eachWanted(ctx, o, func(k *rdb.FileKey, m measured) error {
			name := string(k.Name)
			c.plainKey(k.Database, name, sizeOf(int64(len(name))+m.Bytes, m.stream != nil))
			if l.needsPieces(k, m) {
				c.pieces(k)
			} else {
				l.payload = k.AppendPayload(l.payload[:0])
				c.restore(name, l.payload)
			}
			c.extras(k, o.Extras)
			return c.err
		})}
		if o.Pattern == all {
			v.afterKeys = c.code
		}
		if _, err := each(parts, v); err != nil {
			return nothingImported(err)
		}
		return c.finish()
	})
}

// CheckKeys returns the error that LoadKeys would return because of keys that the node already has.
func (n *Node) CheckKeys(ctx context.Context, parts []Part, o FileOptions) error {
	if o.Replace || n.keys == 0 {
		return nil
	}
	return n.withLoader(func(l *Loader) error {
		_, err := each(parts, visitor{key: n.eachWanted(ctx, o, func(k *rdb.FileKey, _ measured) error {
			if err := l.use(k.Database); err != nil {
				return err
			}
			name := string(k.Name)
			return l.send(call{"EXISTS", name}, func(reply any, err error) error {
				if reply == int64(1) {
					l.countExisting(name)
				}
				return err
			})
		})})
		if err == nil {
			_, err = l.Finish()
		}
		return err
	})
}

// LoadKeys imports RDB files, and returns how many of their keys are on the node afterwards.
func (n *Node) LoadKeys(ctx context.Context, parts []Part, o FileOptions) (written int, err error) {
	s, err := n.open(o.Replace, ownsAll)
	if err != nil {
		return 0, err
	}
	s.Notify = o.Notify
	v := visitor{key: n.eachWanted(ctx, o, func(k *rdb.FileKey, m measured) error { return o.Extras.putWith(s.Loader, k, m) })}
	if o.Pattern == all {
		v.afterKeys = func(file *rdb.FileReader) error { return n.loadCode(s.Loader, file) }
	}
	_, err = each(parts, v)
	unconfigured := o.Extras.putHeld(s.Loader)
	written, failed := s.Finish()
	cause := cmp.Or(err, failed, unconfigured)
	if cause == nil {
		return written, nil
	}
	err = n.rollBack(cause)
	if !n.shared {
		return 0, err
	}
	if unconfigured != cause {
		err = errors.Join(err, unconfigured)
	}
	return written, err
}

// loadCode loads the functions and the scripts of a file.
func (n *Node) loadCode(l *Loader, file *rdb.FileReader) error {
	for _, source := range file.Libraries() {
		identical := n.libraries[libraryName(source)] == source
		if err := l.loadLibrary(source, l.replace || identical); err != nil {
			return err
		}
	}
	for _, source := range file.Scripts() {
		if err := l.send(call{"SCRIPT", "LOAD", source}, nil); err != nil {
			return err
		}
	}
	return nil
}

// Replayed is the result of importing an AOF.
type Replayed struct {
	Keys      int     // keys on the node
	Rejected  Skipped // commands that the node has rejected
	CrossSlot Skipped
}

// Replay imports the files of an AOF into an empty node.
func (n *Node) Replay(ctx context.Context, parts []Part, leaveOut bool) (*Replayed, error) {
	s, err := n.openForReplay(ownsAll)
	if err != nil {
		return nil, err
	}
	r, err := n.replay(ctx, s.Loader, parts, leaveOut)
	if err != nil {
		return nil, n.rollBack(err)
	}
	return r, nil
}

func (n *Node) replay(ctx context.Context, l *Loader, parts []Part, leaveOut bool) (*Replayed, error) {
	r := &Replayed{CrossSlot: Skipped{}, Rejected: Skipped{}}
	var rejecting sync.Mutex
	p := &player{node: l, onCrossSlot: r.CrossSlot.addCommand}
	p.rejected = func(c command, err error) error {
		if !leaveOut || isFatal(err) {
			return fmt.Errorf("the node rejected %s: %w", c.name, err)
		}
		rejecting.Lock()
		defer rejecting.Unlock()
		code, _, _ := strings.Cut(err.Error(), "'") // drop the rest, which may quote arguments and so create a new category for every error
		r.Rejected.add(fmt.Sprintf("%s commands that the node rejected (%.100s)", c.name, strings.TrimSpace(code)), c.firstKey())
		return nil
	}
	var commands sequencer
	run := func(c command) error {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case n.unsupported(c) != "":
			return nil
		}
		return p.play(c, c.keys())
	}
	_, err := each(parts, visitor{
		key: func(k *rdb.FileKey) error {
			a, err := n.admit(k)
			if err != nil || a.unsupported != "" {
				return err
			}
			if err := l.putKey(k, a.measured); err != nil {
				return err
			}
			return context.Cause(ctx)
		},
		afterKeys: func(file *rdb.FileReader) error { return n.loadCode(l, file) },
		command:   func(args [][]byte) error { return commands.next(args, run) },
	})
	if err == nil {
		err = l.restoreAllDeadlines()
	}
	if err == nil {
		r.Keys, err = l.keyCount()
	}
	return r, err
}

// isFatal reports whether an error reply concerns the state of the node rather than the command. Skipping the command would then lose
// data that the node can hold.
func isFatal(err error) bool {
	return !hasCode(err, errcode.Err, errcode.WrongType, errcode.NoGroup, errcode.BusyGroup, errcode.BusyKey, errcode.CrossSlot, errcode.InvalidObj, errcode.NoScript)
}
