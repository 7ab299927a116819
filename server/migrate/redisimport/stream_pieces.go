package redisimport

import (
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/rdb"
)

const (
	appendBytes = 2 << 20 // the uncompressed size of one XQ.APPEND
	// memoryTimeout is how long a node that is out of memory may take to move entries to disk.
	memoryTimeout = 10 * time.Second
)

// putStream writes the groups of a stream with RESTORE, and then adds its entries. The groups need RESTORE because no other command
// can create a pending entry for a deleted entry.
func (s *stagedKey) putStream(stream *rdb.Stream) error {
	if err := s.add(call{"RESTORE", s.staging, 0, stream.GroupsPayload()}); err != nil {
		return err
	}
	put := s.addEntries
	if s.canAppend() {
		put = s.appendEntries
	}
	if err := put(stream); err != nil {
		return err
	}
	return s.runWithMemory(call{"XSETID", s.staging, stream.LastID.String(), "ENTRIESADDED", stream.EntriesAdded, "MAXDELETEDID", stream.MaxDeletedID.String()})
}

// canAppend reports whether the node accepts XQ.APPEND from this user.
func (s *stagedKey) canAppend() bool {
	return s.runWithMemory(call{"XQ.APPEND", s.staging, new(rdb.Stream).GroupsPayload()}) == nil
}

// appendEntries forwards Redis' listpacks. It falls back to XADD for those that are oversized or irregular.
func (s *stagedKey) appendEntries(stream *rdb.Stream) (err error) {
	limit := min(appendBytes, s.node.limits.Command-commandOverhead-int64(len(s.staging)))
	for piece := range stream.Split(limit) {
		encoded := false
		if piece.EntriesSize() <= limit {
			s.node.payload, encoded = piece.AppendEntriesPayload(s.node.payload[:0])
		}
		if encoded {
			err = s.runWithMemory(call{"XQ.APPEND", s.staging, s.node.payload})
		} else {
			err = s.addEntries(piece)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runWithMemory runs a command, and retries it while the node is out of memory: entries can arrive faster than tiered storage writes
// them. The command is not pipelined, because a later piece could then overtake a rejected one.
func (s *stagedKey) runWithMemory(c call) error {
	if err := s.node.wait(); err != nil {
		return err
	}
	deadline := time.Now().Add(memoryTimeout)
	for {
		reply, err := s.node.do(c...).Result()
		if !hasCode(err, errcode.OOM) || time.Now().After(deadline) {
			return s.mustSucceed(c[0])(reply, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// addEntries sends an XADD for each entry.
func (s *stagedKey) addEntries(stream *rdb.Stream) (err error) {
	w := newEntryWriter(s)
	var id []byte
	stream.EachEntry(func(e rdb.Entry) {
		if err != nil || e.Deleted {
			return
		}
		id = e.ID.AppendText(id[:0])
		err = w.add(id, e.Fields)
	})
	if err != nil {
		return err
	}
	return w.flush()
}
