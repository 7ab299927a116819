package topics

import (
	"cmp"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

// readers holds what a node remembers about the consumers of one topic. Losing it costs only time.
type readers struct {
	mu     sync.Mutex // also guards the schedulers
	known  map[readerName]*reader
	groups map[uint64]*plan.Scheduler
}

// readerName holds hashes, because names can be long.
type readerName struct{ group, consumer uint64 }

var nameSeed = maphash.MakeSeed()

// maxReaders bounds the consumers of a topic that are remembered.
const maxReaders = 1 << 14

type reader struct {
	mu *sync.Mutex // of its readers
	// scheduler is group or own. A consumer that may have shards to itself needs its own, or the
	// reads of others would use up its turns.
	scheduler, group *plan.Scheduler
	own              plan.Scheduler

	fullReads atomic.Int64 // how many reads in a row have reached COUNT
	isolates  atomic.Bool  // the last read has met a decisive attempt
	// Times are in Unix ms.
	announced, announceEvery atomic.Int64
}

// of returns a reader. Those with other types count as another group, because they compete for other jobs.
func (rs *readers) of(group, consumer []byte, types [][]byte) *reader {
	name := readerName{maphash.Bytes(nameSeed, group), maphash.Bytes(nameSeed, consumer)}
	for _, jobType := range types {
		name.group += maphash.Bytes(nameSeed, jobType)
	}

	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.known[name]; r != nil {
		return r
	}
	if rs.known == nil || len(rs.known) >= maxReaders {
		rs.known, rs.groups = map[readerName]*reader{}, map[uint64]*plan.Scheduler{}
	}
	shared := cmp.Or(rs.groups[name.group], new(plan.Scheduler))
	r := &reader{mu: &rs.mu, scheduler: shared, group: shared, own: plan.Scheduler{Offset: len(rs.known)}}
	r.announceEvery.Store(slowAfter.Milliseconds())
	rs.known[name], rs.groups[name.group] = r, shared
	return r
}

func (rd *reader) countRead(full bool) {
	if full {
		rd.fullReads.Add(1)
	} else {
		rd.fullReads.Store(0)
	}
}

func (rd *reader) pick(among []plan.Piece, limit int64) int {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	return rd.scheduler.Pick(among, limit, time.Now().UnixMilli())
}

func (rd *reader) divide(among []plan.Piece, limit int64) []int64 {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	return rd.scheduler.Divide(among, limit)
}

func (rd *reader) record(p plan.Partition, d *merge.Delivery, limit int64, alone bool) {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	rd.scheduler.Record(p, d.Backlog, d.Entries.Len() == limit)
	if d.Exclusive {
		rd.scheduler = &rd.own
	} else if len(d.Entries) > 0 {
		rd.scheduler = rd.group
	}
	if d.Decisive && !alone {
		rd.scheduler.Urge(p)
	}
}

// announcements returns the requests that make a consumer known to all partitions, if they are due. A
// read itself stops at COUNT, and so may reach only one.
func (rd *reader) announcements(r *reading, t *resolved) (parts []*part) {
	c, now := r.call, time.Now().UnixMilli()
	if since := now - rd.announced.Load(); c.isEnclosed() || since >= 0 && since < rd.announceEvery.Load() {
		return nil
	}
	rd.announced.Store(now)
	parts = c.onEachSpan(t, commands.SpanJoin, string(r.Group), string(r.Consumer))
	for _, p := range parts {
		p.detach().done = func(p *part) { rd.announceEvery.Store(nextAnnouncement(p)) }
	}
	return parts
}

// nextAnnouncement returns after how many ms to repeat an announcement.
func nextAnnouncement(p *part) int64 {
	switch {
	case causeOf(p.err) == noGroup:
		return 0
	case p.err != nil:
		return slowAfter.Milliseconds()
	}
	return p.reply.Int()
}
