package idmp

import (
	"bytes"
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// push appends a record to the producer's queue. It supersedes a record with the same idempotent ID.
func (t *tracked) push(p *producer, pair Pair, r record) {
	if old, ok := t.locate(p, pair); ok {
		t.markDead(p, row{p.hash(pair), old.seq})
	}
	before, first := p.size(), p.empty()
	if p.tail.full() {
		t.seal(p)
	}
	r.seq, r.iid = t.seq, pair.iid
	t.seq++
	p.tail.add(r)
	t.producer += p.size() - before
	trees.Of(t.byIID).Set(row{p.hash(pair), r.seq})
	p.live++
	t.records++
	if r.ahead > 0 {
		t.ahead++
	}
	if r.late() {
		t.late++
	}
	if first {
		p.oldest = r.ms()
		trees.Of(t.byAge).Set(byAge{p.oldest, p.pid})
	}
}

// seal moves the producer's last block into the tree of full, immutable blocks, dropping its spare capacity.
func (t *tracked) seal(p *producer) {
	b := p.tail
	b.buf = slices.Clone(b.buf)
	trees.Of(t.sealed).Set(sealedBlock{p.number, b.low, &b})
	t.producer += b.sealedSize()
	p.sealed++
	p.tail = block{}
}

// markDead removes a record from the lookup index, so that it is no longer found. It returns false if the record was not in the index.
func (t *tracked) markDead(p *producer, r row) bool {
	_, was := trees.Of(t.byIID).Delete(r)
	if was {
		p.live--
	}
	return was
}

// locate returns the live record of a pair.
func (t *tracked) locate(p *producer, pair Pair) (found record, ok bool) {
	hash := p.hash(pair)
	trees.Of(t.byIID).Ascend(row{hash: hash}, func(r row) bool {
		if r.hash != hash {
			return false
		}
		found, ok = t.record(p, r.seq)
		if ok {
			ok = bytes.Equal(found.iid, pair.iid)
		}
		return !ok
	})
	return found, ok
}

// record returns the producer's record with this sequence number, or false if the number belongs to another producer.
func (t *tracked) record(p *producer, seq uint64) (record, bool) {
	if len(p.tail.buf) > 0 && p.tail.low <= seq {
		return p.tail.find(seq)
	}
	var b *block
	trees.Of(t.sealed).Descend(sealedBlock{producer: p.number, low: seq}, func(s sealedBlock) bool {
		if s.producer == p.number {
			b = s.block
		}
		return false
	})
	if b == nil {
		return record{}, false
	}
	return b.find(seq)
}

// first returns the first block of the producer's queue.
func (t *tracked) first(p *producer) (b *block) {
	if p.sealed == 0 {
		return &p.tail
	}
	trees.Of(t.sealed).Ascend(sealedBlock{producer: p.number}, func(s sealedBlock) bool {
		b = s.block
		return false
	})
	return b
}

// pop drops the first record of the producer's queue and reports whether it was live. The
// queue must not be empty.
func (t *tracked) pop(p *producer) (live bool) {
	b := t.first(p)
	r := b.at(p.skip)
	live = t.markDead(p, row{p.hash(NewPair(nil, r.iid)), r.seq})
	t.records--
	if r.ahead > 0 {
		t.ahead--
	}
	if r.late() {
		t.late--
	}
	p.skip = r.next
	if p.skip < len(b.buf) {
		return live
	}
	p.skip = 0
	if p.sealed > 0 {
		trees.Of(t.sealed).Delete(sealedBlock{producer: p.number, low: b.low})
		t.producer -= b.sealedSize()
		p.sealed--
		return live
	}
	t.producer -= int64(cap(p.tail.buf))
	p.tail = block{}
	return live
}

// empty reports whether the producer has no record.
func (p *producer) empty() bool { return p.sealed == 0 && len(p.tail.buf) == 0 }

// reindex updates byAge after the first records of a producer were dropped. It removes a producer without records.
func (t *tracked) reindex(p *producer) {
	if p.empty() {
		trees.Of(t.byAge).Delete(byAge{p.oldest, p.pid})
		trees.Of(t.byPID).Delete(byPID{pid: p.pid})
		t.producer -= p.size()
		return
	}
	first := t.first(p).at(p.skip)
	oldest := first.ms()
	if oldest == p.oldest {
		return
	}
	trees.Of(t.byAge).Delete(byAge{p.oldest, p.pid})
	p.oldest = oldest
	trees.Of(t.byAge).Set(byAge{p.oldest, p.pid})
}
