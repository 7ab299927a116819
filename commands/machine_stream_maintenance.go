package commands

import (
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Limits on how many scheduled entries (XQ.SCHEDULE), and how many bytes of them, one log entry adds to streams.
const (
	maxScheduled      = 1000
	maxScheduledBytes = 1 << 20
)

// streamMaintenance holds the remaining budget and the results of one stream maintenance command.
type streamMaintenance struct {
	forget  int // number of expired deduplication IDs (XADD IDMP) that may still be removed
	entries int // number of scheduled entries that may still be added; bytes is their size budget
	bytes   int64
	gone    []string // groups of the current stream that were destroyed

	streams    int  // how many streams share the budget for delivery rules
	unreadable bool // the current stream has unreadableMark
}

// applyStreamMaintenance applies the internal command "tend". For each stream it removes expired deduplication IDs (XADD IDMP), adds
// the scheduled entries that are due, applies delivery rules, and trims old entries. Work that exceeds the limits for one log entry is
// due again immediately.
func applyStreamMaintenance(m *Machine, args [][]byte) {
	t := &streamMaintenance{forget: maxForgotten, entries: maxScheduled, bytes: maxScheduledBytes, streams: len(args) / 2}
	for ; len(args) >= 2; args = args[2:] {
		db, marked := strings.CutPrefix(string(args[0]), unreadableMark)
		t.unreadable = marked
		i, err := strconv.Atoi(db)
		if err != nil || m.state.DB(i) == nil {
			continue
		}
		c := m.applying(Request{DBIndex: i}, nil)
		maintainStream(c, args[1], t)
		m.counts.add(c)
		if c.deadLetterFailure != nil && !m.silent {
			m.warnDeadLetterFailure(c.deadLetterFailure)
		}
		for _, group := range t.gone {
			if !m.silent {
				m.logger.Info("deleted consumer group that was idle for GROUPIDLE", "stream", string(args[1]), "group", group)
			}
		}
		t.gone = t.gone[:0]
	}
}

func maintainStream(c *Call, name []byte, t *streamMaintenance) {
	k, s, err := c.StreamForWrite(name)
	if err != nil || s == nil {
		return
	}
	t.forget -= c.DB.Forget(k, c.Now, t.forget)
	addScheduled(c, name, k, s, t)
	idle := dropIdle(c, name, s, t)
	s.ClearMaintenanceRequest()
	s.RequestMaintenance(maintainRules(c, name, s, t))
	retainEntries(c, name, s)
	s.RequestMaintenance(idle)
}

// addScheduled adds the scheduled entries that are due.
func addScheduled(c *Call, name []byte, k *keyspace.Key, s *keyspace.StreamValue, t *streamMaintenance) {
	for t.entries > 0 && t.bytes > 0 {
		e := s.Scheduled().First()
		if e == nil || e.At > c.Now {
			return
		}
		s.Cancel(e.Name)
		if e.Every > 0 {
			s.Schedule(e.After(c.Now))
		}
		id, err := addID{}.next(s, c.Now)
		if err != nil {
			continue // the stream has exhausted its IDs
		}
		addEntry(c, name, k, s, id, slices.Clone(e.Fields), &trimOptions{})
		t.entries--
		t.bytes -= bytesOf(e.Fields)
	}
}
