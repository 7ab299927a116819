package redisimport

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/rdb"
)

// Extras holds what an RDB file can't represent of an export: scheduled entries, settings and pauses.
type Extras struct {
	byStream map[dbKey][]command
	table    *commands.Table
	// held are the XQ.SET commands with a dead-letter stream, of the keys written so far. They run
	// after the last key: an earlier dead letter would block that stream's import, or be overwritten.
	held []command
	// heldStreams are the settings of the streams of those commands, which run after them.
	heldStreams []streamSettings
}

// streamSettings is the XQ.SET of a stream. It must follow those of its groups: retention keeps only the
// jobs of work queues, and a compacted stream accepts no new order.
type streamSettings struct {
	command
	size extent // if it has a limit
}

func (s streamSettings) send(l *Loader) error {
	set := s.call()
	if limits := sizeLimitsIn(s.command); limits != nil {
		set = l.retention(string(s.args[1]), limits, s.size)
	}
	return l.send(set, nil)
}

func isStreamSettings(c command) bool { return c.name == "XQ.SET" && c.word(2) != "GROUP" }

// Add stores a command of export.ConvertLines.
func (e *Extras) Add(database int, args [][]byte) error {
	if e.byStream == nil {
		e.byStream = map[dbKey][]command{}
		e.table = control.NewTable()
	}
	stream := dbKey{database, string(args[1])}
	e.byStream[stream] = append(e.byStream[stream], newCommand(database, args))
	return nil
}

// of returns the commands for a key. e may be nil.
func (e *Extras) of(k *rdb.FileKey) []command {
	if e == nil {
		return nil
	}
	return e.byStream[dbKey{k.Database, string(k.Name)}]
}

// putWith writes a key and then its extras, unless the node keeps an existing key of that name. e may be nil.
func (e *Extras) putWith(l *Loader, k *rdb.FileKey, m measured) error {
	extras := e.of(k)
	if extras == nil {
		return l.putKey(k, m)
	}
	if skip, err := l.keepsExisting(k.Database, string(k.Name)); skip || err != nil {
		return err
	}
	if err := l.putKey(k, m); err != nil {
		return err
	}
	if err := l.wait(); err != nil { // after a rejected key, the extras would go to the existing one
		return err
	}
	var last []streamSettings
	heldBefore := len(e.held)
	for _, c := range extras {
		send := []call{c.call()}
		switch {
		case sizeLimitsIn(c) != nil:
			size, _ := fileExtent(m.stream)
			last = append(last, streamSettings{c, l.narrow(size, string(k.Name))})
			continue
		case isStreamSettings(c):
			last = append(last, streamSettings{command: c})
			continue
		case e.deadLetterStream(c) != nil:
			e.held = append(e.held, c)
			continue
		case c.name == "XQ.PAUSE":
			until, _ := strconv.ParseInt(string(c.args[3]), 10, 64) // ConvertLines has formatted it
			send = pauseUntil(string(c.args[1]), string(c.args[2]), until)
		}
		for _, one := range send {
			if err := l.send(one, nil); err != nil {
				return err
			}
		}
	}
	if len(e.held) > heldBefore {
		e.heldStreams = append(e.heldStreams, last...)
		return nil
	}
	return sendSettings(l, last)
}

func sendSettings(l *Loader, all []streamSettings) error {
	for _, s := range all {
		if err := l.use(s.database); err != nil {
			return err
		}
		if err := s.send(l); err != nil {
			return err
		}
	}
	return nil
}

// putHeld sends the held commands. It must also run after a failure, for the keys that were written.
// e may be nil.
func (e *Extras) putHeld(l *Loader) error {
	if e == nil {
		return nil
	}
	for i, c := range e.held {
		err := l.use(c.database)
		if err == nil {
			err = l.do(c.call()...).Err()
		}
		if err != nil {
			return fmt.Errorf("%d work queues, such as group %.200q of %.200q, lack their settings (%w): repeat the import with --replace to overwrite them",
				len(e.held)-i, c.args[3], c.args[1], err)
		}
	}
	if err := sendSettings(l, e.heldStreams); err != nil {
		return err
	}
	return l.wait()
}

// deadLetterStream returns the dead-letter stream that an XQ.SET names, or nil.
func (e *Extras) deadLetterStream(c command) []byte {
	if c.name != "XQ.SET" {
		return nil
	}
	if keys := e.table.Named(c.args).FindKeys(c.args); keys != nil {
		return c.args[keys[1]]
	}
	return nil
}

// pauseUntil returns the command, if any, that pauses a group until a Unix time in ms.
func pauseUntil(key, group string, until int64) (calls []call) {
	const longest = 30 * 24 * time.Hour // the clock of this machine may lag behind the node's
	switch left := until - time.Now().UnixMilli(); {
	case until == math.MaxInt64:
		calls = append(calls, call{"XQ.PAUSE", key, group})
	case left > 0:
		calls = append(calls, call{"XQ.PAUSE", key, group, min(left, longest.Milliseconds())})
	}
	return calls
}

// extras checks the commands of putWith and putHeld.
func (c *targetCheck) extras(k *rdb.FileKey, all *Extras) {
	name, extras := string(k.Name), all.of(k)
	isScheduled := func(e command) bool { return e.name == "XQ.SCHEDULE" }
	if slices.ContainsFunc(extras, isScheduled) {
		c.scheduled(name, slices.ContainsFunc(extras, func(e command) bool { return isScheduled(e) && e.word(3) == "CRON" }))
	}
	if slices.ContainsFunc(extras, func(e command) bool { return isScheduled(e) && e.word(3) == "DEDUP" }) {
		c.dedup(name)
	}
	if slices.ContainsFunc(extras, func(e command) bool { return isScheduled(e) && e.word(3) == "AFTER" }) {
		c.waiting(name)
	}
	for _, e := range extras {
		if !isScheduled(e) {
			c.probe(name, append(e.call(), invalid))
		}
		if dead := all.deadLetterStream(e); dead != nil {
			c.probe(name, call{"XQ.SET", dead, invalid})
			c.deadLetterStream(name, string(e.args[3]), string(dead))
		}
	}
}

// dedup checks that the node accepts XQ.SCHEDULE with DEDUP. The empty name makes the command invalid.
func (c *targetCheck) dedup(name string) {
	c.send(call{"XQ.SCHEDULE", name, "", "DEDUP", "AT", 1, "*", "", ""}, func(_ any, err error) error {
		if errcode.IsBelowLevel(err) || errcode.Is(err, errcode.Syntax) {
			return fmt.Errorf(`the scheduled entries of %.200q with "dedup" need Millrace %s at feature level %d: %w`,
				name, feature.VersionOf(feature.ScheduleDedup), feature.ScheduleDedup, err)
		}
		return nil
	})
}

// waiting checks that the node accepts XQ.SCHEDULE with AFTER. The reserved field makes the command invalid.
func (c *targetCheck) waiting(name string) {
	c.send(call{"XQ.SCHEDULE", name, "", "AFTER", "", 1, "", "*", "after:", ""}, func(_ any, err error) error {
		if errcode.IsBelowLevel(err) || errcode.Is(err, errcode.Syntax) {
			return fmt.Errorf("the waiting jobs of %.200q need Millrace %s at feature level %d: %w",
				name, feature.VersionOf(feature.Workflows), feature.Workflows, err)
		}
		return nil
	})
}

// deadLetterStream checks that XQ.SET would accept a dead-letter stream for a group of a plain stream.
func (c *targetCheck) deadLetterStream(name, group, dead string) {
	var kept bool // owned by the reply handlers
	if !c.node.replace {
		c.send(call{"EXISTS", name}, func(exists any, _ error) error {
			kept = exists == int64(1)
			return nil
		})
	}
	c.send(call{"XQ.LAYOUT", dead}, func(layout any, err error) error {
		switch {
		case kept:
		case xqreply.InfoOf(layout).Layout.Shards > 0:
			return fmt.Errorf("group %.200q of the plain stream %.200q cannot send dead letters to %.200q, which is a topic on the node: "+
				"change DEADLETTER in the file, or first DEL that topic with all its entries, once no other queue uses it", group, name, dead)
		case err != nil && (isFatal(err) || errcode.Is(err, errcode.ShardKey)):
			return fmt.Errorf("%.200q needs XQ.LAYOUT for its dead-letter stream %.200q: %w", name, dead, err)
		}
		return nil
	})
}
