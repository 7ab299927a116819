package replication

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
)

// If every replica halts at the same request the first time that it applies it, no client has a
// reply to that request or to a later one. The leader then logs a skip record, and each replica
// restarts and replays its log without those requests. The decision is in the log, so it also binds
// a standby, and a replica whose files are repaired later.
//
// A skip record is an entry with one batch of origin and number 0, which holds one request:
//
//	skip index request record
//
// It is valid only at the log index "record". So it covers no entry that a replica had not yet
// received when it reported its halt, and a vote is void once another entry has that index.
const (
	requestSkip = "skip"

	skipsFormat = 1 // of savedSkips
)

var errSkipped = errors.New("the partition has discarded unacknowledged commands that need unreadable data")

// StateFile is a small file that is replaced atomically.
type StateFile interface {
	// Read returns nil if the file does not exist.
	Read() ([]byte, error)
	Write([]byte) error
	// Remove deletes the file durably, if it exists.
	Remove() error
}

// skip is a range of the log that is not applied. It ends with its skip record.
type skip struct {
	index   uint64 // of the first entry
	request uint64 // the first skipped request among the logged ones of that entry, from 1
	record  uint64 // the index of the skip record
}

func (s skip) encode(level uint32, timeMs int64) []byte {
	r := entry.Request{Internal: true, Args: [][]byte{[]byte(requestSkip)}}
	for _, n := range []uint64{s.index, s.request, s.record} {
		r.Args = append(r.Args, strconv.AppendUint(nil, n, 10))
	}
	return entry.AppendEncoded(entry.AppendHeader(nil, level, timeMs), r.AppendTo(entry.AppendBatch(nil, Origin{}, 0, 1)))
}

// decodeSkip decodes a skip record. It returns false for any other entry.
func decodeSkip(l *raft.Log) (skip, bool) {
	if l.Type != raft.LogCommand {
		return skip{}, false
	}
	e, err := entry.Read(l.Data)
	if err != nil || e.Level < feature.SkipRecords {
		return skip{}, false
	}
	var b entry.Batch
	if more, _ := e.Next(&b); !more || b.Origin != (Origin{}) || b.Number != 0 {
		return skip{}, false
	}
	var r entry.Request
	if b.Next(&r) != nil || len(r.Args) != 4 || string(r.Args[0]) != requestSkip {
		return skip{}, false
	}
	var n [3]uint64
	for i := range n {
		if n[i], err = strconv.ParseUint(string(r.Args[1+i]), 10, 64); err != nil {
			return skip{}, false
		}
	}
	return skip{n[0], n[1], n[2]}, true
}

// firstHalt is a request beyond which this replica has never applied its log. Index is 0 for none.
type firstHalt struct {
	Index      uint64 `json:"index"`
	Request    uint64 `json:"request"`
	Standalone bool   `json:"standalone"`
}

// savedSkips is the content of Options.Skips.
type savedSkips struct {
	Format  int       `json:"format"`
	Halt    firstHalt `json:"halt"`
	Records []uint64  `json:"records"` // a replay must read these entries first
	// Reached is skipper.reached after an orderly stop, and 0 while the replica runs.
	Reached uint64 `json:"reached,omitempty"`
}

// skipper tracks the skipped ranges of a replica's log, and the votes for the next one.
type skipper struct {
	p *Partition

	// Only the apply goroutine uses these fields.
	known           []skip
	halt            firstHalt
	reachedAtStart  uint64 // an earlier process may have applied the entries up to this index
	reached         uint64 // likewise, including this process
	lastVotedRecord uint64 // no earlier process has voted for a skip record at a higher index
	loaded          bool   // true between load and close
	bound           readBound

	allHalted atomic.Bool // the result of the last poll

	mu    sync.Mutex          // guards votes
	votes map[uint64]skipVote // by node
}

// skipVote is the range that a halted replica agrees to skip.
type skipVote struct {
	skip
	at time.Time
}

// skipVoteTTL is how long another replica's vote counts. It stops repeating it if it is repaired.
const skipVoteTTL = 2 * healAgain

// load reads what earlier processes have saved.
func (sk *skipper) load() error {
	if sk.p.Skips == nil {
		return nil
	}
	saved, err := sk.read()
	if err != nil {
		return fmt.Errorf("read the list of skipped log entries: %w", err)
	}
	if err := sk.bound.load(); err != nil {
		return fmt.Errorf("read the index of the last script that read cold entries: %w", err)
	}
	sk.halt = saved.Halt
	for _, index := range saved.Records {
		sk.scan(index, index)
	}
	if sk.reached, err = sk.p.stores.Log.LastIndex(); err != nil {
		return err
	}
	if sk.p.Solo == nil && !sk.p.Follows() {
		sk.lastVotedRecord = sk.reached + 1
	}
	if saved.Reached != 0 {
		if err := sk.save(sk.halt); err != nil { // Reached would be wrong after a crash
			return err
		}
		if sk.p.Solo == nil { // otherwise the replicas that may have applied more have no vote
			sk.reached = saved.Reached
		}
	}
	sk.reachedAtStart = sk.reached
	sk.loaded = true
	return nil
}

func (sk *skipper) read() (saved savedSkips, err error) {
	b, err := sk.p.Skips.Read()
	if err != nil || b == nil {
		return saved, err
	}
	err = json.Unmarshal(b, &saved)
	if saved.Format > skipsFormat {
		err = fmt.Errorf("format %d: %w", saved.Format, ErrNewer)
	}
	return saved, err
}

// close records which stored entries were never applied, so that the next process can vote to skip
// them. The replica must apply nothing afterwards.
func (sk *skipper) close() {
	if !sk.loaded || sk.p.Solo != nil || sk.p.Follows() || sk.p.Level() < feature.SkipRecords {
		return
	}
	sk.loaded = false
	reached := max(sk.reached, sk.p.Applied())
	if last, err := sk.p.stores.Log.LastIndex(); err == nil && reached < last {
		_ = sk.write(sk.halt, reached) // a failure is as safe as a crash
	}
}

// scanAll learns the skip records that a replay from any snapshot can meet. It scans the log between
// snapshots separately, because the older part may be unreadable.
func (sk *skipper) scanAll() error {
	last, err := sk.p.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	list, err := sk.p.stores.Snapshots.List()
	if len(list) == 0 {
		sk.scan(1, last)
	}
	for _, meta := range list {
		sk.scan(meta.Index+1, last)
		last = min(last, meta.Index)
	}
	return err
}

// scan learns the skip records in a range of the log. It ignores errors: a compacted record is no
// longer needed, and the replay reports any other.
func (sk *skipper) scan(from, to uint64) {
	_ = eachLog(sk.p.stores.Log, from, to, func(l *raft.Log) error {
		if s, ok := decodeSkip(l); ok && s.record == l.Index {
			sk.known = append(sk.known, s)
		}
		return nil
	})
}

// expect learns the skip records among entries that the state has yet to reach. It reports whether
// there are any.
func (sk *skipper) expect(entries []LogEntry) (found bool) {
	for i := range entries {
		if s, ok := decodeSkip(entries[i].raft()); ok && s.record == entries[i].Index && s.index > sk.p.Applied() {
			sk.known = append(sk.known, s)
			found = true
		}
	}
	return found
}

// forgetFrom drops the skip records from an index on, which are being removed from the log.
func (sk *skipper) forgetFrom(index uint64) {
	sk.known = slices.DeleteFunc(sk.known, func(s skip) bool { return s.record >= index })
}

// save persists the known skip records, and replaces the halt.
func (sk *skipper) save(halt firstHalt) error { return sk.write(halt, 0) }

func (sk *skipper) write(halt firstHalt, reached uint64) error {
	if sk.p.Skips == nil {
		return nil
	}
	saved := savedSkips{Format: skipsFormat, Halt: halt, Reached: reached}
	for _, s := range sk.known {
		saved.Records = append(saved.Records, s.record)
	}
	b, err := json.Marshal(saved)
	if err == nil {
		err = sk.p.Skips.Write(b)
	}
	if err == nil {
		sk.halt = halt
	}
	return err
}

// filter empties an entry that is skipped whole. If only its end is skipped, filter returns the
// first skipped request. A valid skip record that was not known is an error: the state is wrong.
func (sk *skipper) filter(l *raft.Log, e *entry.Reader) (skipFrom uint64, err error) {
	for _, s := range sk.known {
		if s.index < l.Index && l.Index <= s.record {
			*e = entry.Reader{Level: e.Level}
			return 0, nil
		}
		if s.index == l.Index {
			skipFrom = s.request
		}
	}
	s, ok := decodeSkip(l)
	if !ok {
		return skipFrom, nil
	}
	*e = entry.Reader{Level: e.Level}
	switch {
	case s.record != l.Index:
		return 0, nil
	case sk.p.Skips == nil || sk.p.Follows() || sk.p.comparison.newestSnapshot() >= s.index:
		return 0, unreadable{errSkipped}
	}
	sk.known = append(sk.known, s)
	if err := sk.save(firstHalt{}); err != nil {
		return 0, err
	}
	return 0, fmt.Errorf("%w: %w", ErrStartAgain, errSkipped)
}

// halted is called if a request needs unreadable data. The replica votes to skip the request,
// unless an earlier process may have acknowledged it.
func (sk *skipper) halted(index, request uint64) error {
	if sk.p.Skips == nil || sk.p.Follows() || sk.p.Level() < feature.SkipRecords {
		return nil
	}
	halt := firstHalt{index, request, sk.p.Solo != nil}
	isFirst := index > sk.reachedAtStart || sk.bound.excludes(index)
	if isFirst && sk.p.comparison.health.Load() == healthGood {
		if err := sk.save(halt); err != nil {
			return err
		}
	}
	if sk.halt == halt {
		sk.setVote(sk.p.Origin.Node, skip{index, request, index + 1})
	}
	return nil
}

// received extends the vote of a halted replica to a committed entry.
func (sk *skipper) received(index uint64) {
	if s, ok := sk.voteOf(sk.p.Origin.Node); ok {
		s.record = max(s.record, index+1)
		sk.setVote(sk.p.Origin.Node, s)
	}
}

// passed withdraws the vote once the replica has applied the request after all, or the membership
// has changed: a removed replica may have acknowledged the request.
func (sk *skipper) passed(index uint64) error {
	if !sk.hasHaltedBy(index) {
		return nil
	}
	sk.setVote(sk.p.Origin.Node, skip{})
	return sk.save(firstHalt{})
}

// hasHaltedBy reports whether a halt at or before an index is saved.
func (sk *skipper) hasHaltedBy(index uint64) bool {
	return sk.halt.Index != 0 && sk.halt.Index <= index
}

func (sk *skipper) setVote(node uint64, s skip) {
	sk.mu.Lock()
	defer sk.mu.Unlock()
	sk.votes[node] = skipVote{s, time.Now()}
}

func (sk *skipper) voteOf(node uint64) (s skip, ok bool) {
	sk.mu.Lock()
	defer sk.mu.Unlock()
	v := sk.votes[node]
	if node != sk.p.Origin.Node && time.Since(v.at) > skipVoteTTL {
		return skip{}, false
	}
	return v.skip, v.index != 0
}

// voting reports whether this replica has halted at a request that may be skipped.
func (sk *skipper) voting() bool {
	_, ok := sk.voteOf(sk.p.Origin.Node)
	return ok
}

// poll sends this replica's vote to the others. A leader logs the skip record if all votes are
// equal. poll reports whether all replicas have halted at the same request.
func (sk *skipper) poll() (allHalted bool) {
	p := sk.p
	own, ok := sk.voteOf(p.Origin.Node)
	if !ok {
		return false
	}
	members := p.group.committed()
	allHalted = len(members) > 0
	unanimous := allHalted
	for _, m := range members {
		if m.Node == p.Origin.Node {
			continue
		}
		p.group.sendTo(m.Node, msgSkip, own.index, own.request, own.record)
		s, _ := sk.voteOf(m.Node)
		allHalted = allHalted && s.index == own.index && s.request == own.request
		unanimous = unanimous && s == own
	}
	sk.allHalted.Store(allHalted)
	// An entry in flight, such as an earlier attempt, would make the record invalid.
	if unanimous && p.CommitIndex() == p.LastIndex() && p.Leads() && p.space.refusal(0) == nil {
		p.group.raft.ApplyLog(raft.Log{Data: own.encode(p.Level(), p.state.clock.Now())}, enqueueWithin) // the next poll retries
	}
	return allHalted
}

// skipAlone logs the skip record for the halt that ended a standalone node's previous process.
func (sk *skipper) skipAlone() error {
	if !sk.halt.Standalone {
		return nil
	}
	if sk.halt.Index <= sk.reachedAtStart { // without fsync, a power failure may have lost the entry
		var last raft.Log
		if err := sk.p.stores.Log.GetLog(sk.reachedAtStart, &last); err != nil {
			return err
		}
		s := skip{sk.halt.Index, sk.halt.Request, last.Index + 1}
		record := raft.Log{Index: s.record, Term: last.Term, Type: raft.LogCommand, Data: s.encode(feature.SkipRecords, sk.p.Wall().UnixMilli())}
		if err := sk.p.stores.Log.StoreLog(&record); err != nil {
			return err
		}
		// The record must be durable before the halt is cleared. A vote syncs the log in every fsync mode.
		if err := sk.p.standalone.vote(ServerID(sk.p.Origin.Node), false); err != nil {
			return err
		}
		sk.known = append(sk.known, s)
	}
	return sk.save(firstHalt{})
}
