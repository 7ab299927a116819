package resp

import (
	"sync"
	"sync/atomic"
	"time"
)

// replyQueue orders a client's replies and push messages (invariants 1, 8 and 10), buffers them
// until they are sent, and enforces the output limit. The caller holds the session's lock, and
// notifies the owner. Only the owner writes closed and listening, so it may read them without the lock.
type replyQueue struct {
	slots         slotList // the first unanswered request and all requests after it
	done          slotList // answered and dequeued slots, waiting to be recycled
	unfilled      int      // commands without a reply
	unfilledBytes int      // size of their requests
	recentSize    int      // size of the largest recent reply; decays by an eighth with each reply

	// Every unsent byte is in exactly one of these five.
	gathered int    // reply bytes of the running transaction or sequence
	kept     int    // bytes that wait in slots for earlier replies
	held     []byte // messages to send after the reply of the running command
	out      output // bytes that are ready to be sent
	writing  int    // bytes removed from out but not yet sent

	// batched is how many unsent bytes the client would have read by now, had its commands not run as a
	// sequence. They do not count toward the output limit. unitStart is gathered at the last beginUnit.
	batched, unitStart int

	// hold is set if all messages must be added to held, because the running command's reply confirms
	// their subscription and must be sent first.
	hold bool
	// lastMessage is the last queued slot with messages to send after its reply. Messages from other
	// sessions are appended to it too, so that the client receives all of them in publication order.
	lastMessage *slot
	// lastRead is the last queued slot whose command has read tracked keys. Its reply may contain old
	// values, so invalidations must follow it.
	lastRead *slot

	limits     *atomic.Pointer[Limits]
	listening  bool // Limits.PubSubOutput applies
	soft       softClock
	notReading notReading
	partSent   *sync.Cond // wakes goroutines in awaitProgress; created on first use

	aborted    bool // the connection must be closed immediately
	overflowed bool // aborted for exceeding the output limit
	closed     bool // the connection is closed, but requests in flight may still complete
}

// enqueue appends slots, some of which may be filled already.
func (q *replyQueue) enqueue(fresh slotList) {
	for sl := fresh.head; sl != nil; {
		next := sl.next
		q.slots.push(sl)
		if sl.state == slotFilled {
			q.kept += len(sl.reply)
		} else {
			q.unfilled += 1 + sl.joined
			q.unfilledBytes += sl.size
		}
		sl = next
	}
	if !q.fits(0) {
		q.overflow()
	}
	q.popAnswered()
}

// fill sets the reply of a queued request, and moves the replies that are ready to the output buffer.
func (q *replyQueue) fill(sl *slot, reply []byte) {
	sl.state = slotFilled
	q.unfilled -= 1 + sl.joined
	q.unfilledBytes -= sl.size
	q.noteSize(len(reply))
	switch {
	case sl.silent || q.discards():
	case !q.fits(len(reply)):
		q.overflow()
	case sl == q.slots.head:
		q.out.add(reply)
	default:
		sl.reply = append(sl.reply[:0], reply...)
		q.kept += len(reply)
	}
	if sl == q.slots.head {
		q.releaseTrailing(sl)
		q.releaseHeld()
	}
	q.popAnswered()
}

// keep buffers the first replies of a run, so that they count toward the output limit.
func (q *replyQueue) keep(sl *slot, replies []byte) {
	if q.admit(len(replies)) {
		sl.reply = append(sl.reply, replies...)
		q.kept += len(replies)
	}
}

// fillRun is fill for the remaining replies of a run. largest is the size of its largest reply.
func (q *replyQueue) fillRun(sl *slot, replies []byte, largest int) {
	if len(sl.reply) > 0 {
		q.kept -= len(sl.reply)
		replies, sl.reply = append(sl.reply, replies...), nil
	}
	recent := q.recentSize
	q.fill(sl, replies)
	q.recentSize = recent
	q.noteSize(largest)
}

// noteSize records the size of a reply.
func (q *replyQueue) noteSize(n int) { q.recentSize = max(n, q.recentSize-q.recentSize/8) }

// popAnswered dequeues the answered requests at the head of the reply queue, and moves their replies to the output buffer.
func (q *replyQueue) popAnswered() {
	for sl := q.slots.head; sl != nil && sl.state == slotFilled; sl = q.slots.head {
		q.slots.pop()
		if len(sl.reply) > 0 {
			q.kept -= len(sl.reply)
			if !q.discards() {
				q.out.add(sl.reply)
			}
		}
		q.releaseTrailing(sl)
		q.done.push(sl)
	}
	q.wakeParts()
}

// collect removes the slots that can be recycled. It also returns the first queued slot, if that
// was only waiting for earlier ones.
func (q *replyQueue) collect() (done slotList, parked *slot) {
	done = q.done
	q.done = slotList{}
	if head := q.slots.head; head != nil && head.state != slotWaiting && head.state != slotFilled {
		parked = head
	}
	return done, parked
}

// blocked returns the unanswered slot of a blocking command, or nil.
func (q *replyQueue) blocked() *slot {
	for sl := q.slots.head; sl != nil; sl = sl.next {
		if sl.blocking && sl.state == slotWaiting {
			return sl
		}
	}
	return nil
}

// empty reports whether all requests are answered.
func (q *replyQueue) empty() bool { return q.slots.head == nil }

// drained reports whether all requests are answered, and all output is sent.
func (q *replyQueue) drained() bool { return q.empty() && q.unsent() == 0 }

// gather counts n bytes of a transaction's replies, and reports whether they may be buffered.
func (q *replyQueue) gather(n int) bool {
	if !q.admit(n) {
		return false
	}
	q.gathered += n
	return true
}

// endGather stops counting a transaction's replies, because EXEC's slot is about to be filled.
func (q *replyQueue) endGather() { q.gathered, q.unitStart = 0, 0 }

// beginUnit is called before the first reply of each command or transaction in a sequence.
func (q *replyQueue) beginUnit() {
	q.batched += q.gathered - q.unitStart
	q.unitStart = q.gathered
}

// backlog returns the unsent bytes that count toward the output limit.
func (q *replyQueue) backlog() int64 {
	if q.notReading.ahead {
		return int64(q.unsent())
	}
	return int64(max(q.unsent()-q.batched, 0))
}

// addPart sends a part of the reply of the first slot. It returns false if the queue overflows.
func (q *replyQueue) addPart(sl *slot, part []byte) bool {
	if q.sending() && !q.fits(len(part)) {
		q.overflow()
		return false
	}
	if !sl.begun {
		sl.begun = true
		// Push messages must not be interleaved with the parts.
		if q.lastMessage == nil {
			q.lastMessage = sl
		}
		if q.lastRead == nil {
			q.lastRead = sl
		}
	}
	q.out.add(part)
	return true
}

// awaitProgress releases mu, the lock of the queue, until a slot is dequeued or output is sent. It
// may return earlier.
func (q *replyQueue) awaitProgress(mu *sync.Mutex) {
	if q.partSent == nil {
		q.partSent = sync.NewCond(mu)
	}
	q.partSent.Wait()
}

// wakeParts wakes the goroutines blocked in FillPart.
func (q *replyQueue) wakeParts() {
	if q.partSent != nil {
		q.partSent.Broadcast()
	}
}

// push sends a frame after the reply of a queued slot, or as early as possible if after is nil.
func (q *replyQueue) push(frame []byte, after *slot) {
	switch {
	case !q.admit(len(frame)):
	case after != nil:
		q.addTrailing(after, frame)
	case q.hold:
		q.held = append(q.held, frame...)
	default:
		q.out.add(frame)
	}
}

// pushMessage sends a pub/sub message. own is set if the session's running command has caused it.
func (q *replyQueue) pushMessage(frame []byte, own bool) {
	switch {
	case !q.admit(len(frame)):
	case own || q.hold || len(q.held) > 0 && q.lastMessage == nil:
		q.held = append(q.held, frame...)
	case q.lastMessage != nil:
		q.addTrailing(q.lastMessage, frame)
	default:
		q.out.add(frame)
	}
}

// pushMessageAfter sends a pub/sub message after the reply of the unfilled slot that caused it.
func (q *replyQueue) pushMessageAfter(sl *slot, frame []byte) {
	if q.admit(len(frame)) {
		q.addTrailing(sl, frame)
		q.lastMessage = sl
	}
}

// pushInvalidation sends a frame after the replies of all commands that have read tracked keys.
func (q *replyQueue) pushInvalidation(frame []byte) { q.push(frame, q.lastRead) }

// didRead records that the command of sl has read tracked keys.
func (q *replyQueue) didRead(sl *slot) {
	if sl.state != slotFilled {
		q.lastRead = sl
	}
}

// pushOwnLine sends a MONITOR line after the reply of sl, which is the first slot or not yet queued.
func (q *replyQueue) pushOwnLine(sl *slot, line []byte) {
	switch {
	case sl == q.slots.head && sl.state != slotFilled:
		q.held = append(q.held, line...)
	case !sl.silent:
		sl.reply = append(sl.reply, line...)
	}
}

// confirm sends a subscription confirmation. In a transaction, a command's first confirmation is
// appended to its reply, out, instead.
func (q *replyQueue) confirm(out []byte, inExec bool, frame func([]byte) []byte) []byte {
	switch {
	case inExec:
		q.hold = true
		if len(out) == 0 {
			return frame(out)
		}
		q.held = frame(q.held)
		if !q.fits(0) {
			q.overflow()
		}
	case q.discards():
	default:
		q.out.add(frame(nil))
		if !q.fits(0) {
			q.overflow()
		}
	}
	return out
}

// holdMessages delays all messages until the reply of the running command.
func (q *replyQueue) holdMessages() { q.hold = true }

// releaseHeld sends the messages that were held for a command's reply, which is in the output by now.
func (q *replyQueue) releaseHeld() {
	if len(q.held) > 0 && !q.discards() {
		q.out.add(q.held)
	}
	q.held, q.hold = nil, false
}

// addTrailing queues a frame to be sent after the reply of a queued slot.
func (q *replyQueue) addTrailing(sl *slot, frame []byte) {
	sl.trailing = append(sl.trailing, frame...)
	q.kept += len(frame)
}

// releaseTrailing sends the push messages that were waiting for the reply of sl. That reply must already be in the output
// buffer.
func (q *replyQueue) releaseTrailing(sl *slot) {
	if q.lastRead == sl {
		q.lastRead = nil
	}
	if q.lastMessage == sl {
		q.lastMessage = nil
	}
	if sl.trailing == nil {
		return
	}
	q.kept -= len(sl.trailing)
	if !q.discards() {
		q.out.add(sl.trailing)
	}
	sl.trailing = nil
}

// next removes the next block to send, which is empty if there is none. It may reuse spare.
func (q *replyQueue) next(spare []byte) []byte {
	if cap(spare) > max(maxKeptOutput, min(4*q.recentSize, maxKeptForLarge)) {
		spare = nil
	}
	b := q.out.next(spare)
	q.writing = len(b)
	return b
}

// writeSize returns how many of the bytes may be sent in one write. The session's goroutine may call it without the lock, because no
// other goroutine writes the fields that it reads.
func (q *replyQueue) writeSize(bytes int) int {
	l := q.limit()
	return l.writeSize(bytes)
}

// sent records that n bytes of the block from next were written. The queue must not be closed.
func (q *replyQueue) sent(n int) {
	q.writing -= n
	q.batched = min(max(q.batched-n, 0), q.unsent())
	q.notReading.since, q.notReading.ahead = time.Time{}, false
	q.soft.sent(q.backlog(), q.limit())
	q.wakeParts()
}

// sending reports whether output is waiting for the client to read it.
func (q *replyQueue) sending() bool { return q.out.size+q.writing > 0 }

// unsent returns the size of the replies that are complete but not yet sent.
func (q *replyQueue) unsent() int {
	return q.out.size + q.kept + q.gathered + q.writing + len(q.held)
}

// freeBuffer frees the output buffer if it is unused, and reports whether it did.
func (q *replyQueue) freeBuffer() bool {
	unused := q.unsent() == 0 && cap(q.out.last) > 0
	if unused {
		q.out.drop()
	}
	return unused
}

// setListening selects the output limit (invariant 9).
func (q *replyQueue) setListening(on bool) { q.listening = on }

// limit returns the output limit for the session's client class.
func (q *replyQueue) limit() OutputLimit {
	l := q.limits.Load()
	if q.listening {
		return l.PubSubOutput
	}
	return l.Output
}

// fits reports whether n more bytes of output fit within the hard limit.
func (q *replyQueue) fits(n int) bool {
	hard := q.limit().Hard
	if hard == 0 {
		hard = maxOutput
	}
	return q.backlog()+int64(n) <= hard && int64(q.unsent()+n) <= max(hard, maxOutput)
}

// admit reports whether n more bytes may be added. If they exceed the limit, the queue overflows.
func (q *replyQueue) admit(n int) bool {
	if !q.discards() && !q.fits(n) {
		q.overflow()
	}
	return !q.discards()
}

// enforceSoftLimit overflows the queue if it has been above the soft limit for too long.
func (q *replyQueue) enforceSoftLimit(now time.Time) (overdue bool) {
	overdue = q.soft.expired(q.backlog(), q.limit(), now)
	if overdue {
		q.overflow()
	}
	return overdue
}

// runAhead lets a client run ahead if it has read nothing since the last call, and reports that.
func (q *replyQueue) runAhead(now time.Time) bool {
	switch {
	case q.unsent() == 0 || q.aborted: // throttled for another reason
		return false
	case q.notReading.since.IsZero():
		q.notReading.since = now
		return false
	}
	q.notReading.ahead = true
	q.wakeParts()
	return true
}

// enforceReading overflows the queue if a throttled client has read nothing for maxNotReading.
func (q *replyQueue) enforceReading(now time.Time, throttleAt int) {
	if q.unsent() >= throttleAt && now.Sub(q.notReading.since) >= maxNotReading {
		q.notReading.timedOut = true
		q.overflow()
	}
}

// overflow drops all replies to a client that has exceeded its output limit, to free their memory. The session's goroutine then
// closes the connection.
func (q *replyQueue) overflow() {
	q.overflowed = true
	q.evict()
}

// evict is like abort, but also frees the replies at once.
func (q *replyQueue) evict() {
	q.aborted = true
	q.out.drop()
	q.kept, q.batched, q.held, q.lastMessage = 0, 0, nil, nil
	q.endGather()
	for sl := q.slots.head; sl != nil; sl = sl.next {
		sl.reply, sl.trailing = nil, nil
	}
}

// takeOverflow reports an overflow once, and whether its cause was a client that does not read.
func (q *replyQueue) takeOverflow() (overflowed, notReading bool) {
	overflowed, q.overflowed = q.overflowed, false
	return overflowed, q.notReading.timedOut
}

// refuse sends the only reply of a rejected connection.
func (q *replyQueue) refuse(reply string) { q.out.add([]byte(reply)) }

// abort discards further output. The owner then closes the connection.
func (q *replyQueue) abort() { q.aborted = true }

// close discards the output and prevents any more from being sent.
func (q *replyQueue) close() {
	q.closed = true
	q.out.drop()
	q.writing = 0
	q.wakeParts()
}

// discards reports whether further output is discarded.
func (q *replyQueue) discards() bool { return q.closed || q.aborted }
