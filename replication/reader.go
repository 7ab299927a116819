package replication

import (
	"runtime"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/resp/wire"
)

// reader runs reads on this replica's state and answers them. Its callers hold the state's lock for reading,
// except for long reads.
type reader struct {
	pacer    *pacer.Pacer
	state    *state
	waits    *waits
	emit     func(to Replier, caused any) // Partition.emit
	returned func(*Request)               // Options.Returned
	flush    func()
	long     chan struct{} // a semaphore with one token for each running long read
}

const tornError = "LOADING Millrace is reloading its data because cold entries are unreadable"

// read runs r as a read. piggybacked is true if r runs between the writes of a log entry; a key past its deadline then counts as
// missing.
func (re *reader) read(r *Request, now int64, piggybacked bool, notes *notifier) ReadOutcome {
	if re.state.torn {
		r.To.Fill(NotRun, wire.AppendError(nil, tornError))
		return ReadDone
	}
	if re.state.misrouted(r) {
		re.returned(r)
		return ReadDone
	}
	if (r.Kind == Ask || r.override == toRead) && !re.state.quiet(r, now) {
		if r.Kind != Ask {
			return ReadExpired
		}
		r.To.Fill(WouldChange, nil)
		return ReadDone
	}
	if r.Exec != nil {
		return re.readExec(r, now, piggybacked, notes)
	}
	buf := buffers.get()
	reply, outcome := re.readInto(*buf, r, now, piggybacked, notes)
	buffers.put(buf, reply)
	return outcome
}

// readInto runs a single command, builds its reply in buf and returns that buffer. A request that must block is registered under the
// state's lock, so no entry can be applied between its read and its registration.
func (re *reader) readInto(buf []byte, r *Request, now int64, piggybacked bool, notes *notifier) ([]byte, ReadOutcome) {
	reply, wait, outcome := re.state.machine.Read(r, now, piggybacked, buf)
	switch {
	case outcome != ReadDone:
	case wait != nil:
		notes.add(nil, r.Caused)
		re.waits.add(r, wait)
	default:
		notes.answer(r, reply)
	}
	return reply, outcome
}

// readExec runs a transaction of reads without logging it. If it returns ReadExpired, no reply was filled and
// the transaction has to be logged. A long read in it builds its whole reply at once, because all commands of a
// transaction must see the same state.
func (re *reader) readExec(r *Request, timeMs int64, piggybacked bool, t *notifier) ReadOutcome {
	if reply := re.state.rejects(r, timeMs); reply != nil {
		r.To.Fill(NotRun, reply)
		return ReadDone
	}
	if r.Sequence {
		re.readSequence(r, timeMs, piggybacked, t)
		return ReadDone
	}
	begin := len(t.list)
	if _, ok := re.readUnit(r.Exec, r.To, timeMs, piggybacked, t); !ok {
		return ReadExpired
	}
	t.answerWhole(r.To, begin, wire.AppendSimple(nil, "OK"))
	return ReadDone
}

// readUnit answers all of the reads, or none if one of them cannot complete now. Their notifications
// accompany the reply to the whole request, which has the Replier to. size is the sum of the replies.
func (re *reader) readUnit(reads []*Request, to Replier, timeMs int64, piggybacked bool, t *notifier) (size int, ok bool) {
	replies := make([][]byte, len(reads))
	for i, c := range reads {
		reply, wait, outcome := re.state.machine.Read(c, timeMs, piggybacked, nil)
		if outcome != ReadDone || wait != nil {
			return 0, false
		}
		replies[i] = reply
		size += len(reply)
	}
	for i, c := range reads {
		t.add(to, c.Caused)
		c.To.Fill(Ran, replies[i])
	}
	return size, true
}

// readNow runs reads until one cannot complete immediately. It returns the number of completed reads and the outcome of the next. It
// runs none if it would have to wait for the state's lock.
func (re *reader) readNow(reqs []*Request, piggybacked bool) (n int, outcome ReadOutcome) {
	if !re.state.mu.TryRLock() {
		return 0, ReadDone
	}
	var notes notifier
	now, buf := re.state.now(), buffers.get()
	reply := *buf
	re.state.prefetch(reqs)
	for ; n < len(reqs) && !re.state.torn && !re.state.misrouted(reqs[n]); n++ {
		reply, outcome = re.readInto(reply[:0], reqs[n], now, piggybacked, &notes)
		if outcome != ReadDone {
			break
		}
	}
	re.state.mu.RUnlock()
	buffers.put(buf, reply)
	if notes.deliver(re.emit) {
		re.flush()
	}
	return n, outcome
}

// maxLongReads is the maximum number of concurrent long reads. Further ones are queued, and block their sessions meanwhile.
const maxLongReads = 8

// A long read, its client and the event loop keep more CPUs busy than a small machine has. On such a machine, the read pauses after
// each part of its reply while other clients are writing. Measured on two CPUs, with 2000 XADDs/s and a concurrent read of 275 MB:
// without pauses, the median XADD took 2.2 ms and the read 1.2 s; with pauses, the median XADD takes 0.3 ms, as without any read, and
// the read takes 6 s.
const fewCPUs = 2

// readLong runs a read of any length on a point-in-time view, in its own goroutine. If view is nil, it passes the read to
// Options.Returned to be rerouted.
func (re *reader) readLong(r *Request, view View, timeMs int64) {
	if view == nil {
		re.returned(r)
		return
	}
	go func() {
		re.long <- struct{}{}
		defer func() { <-re.long }()
		reply := view.Read(r, timeMs, re.sender(r.To))
		re.emit(r.To, r.Caused)
		if len(reply) == 0 {
			r.To.Fill(Dropped, nil)
		} else {
			r.To.Fill(Ran, reply)
		}
		re.flush()
	}()
}

// sender returns the function with which a long read streams its reply, or nil if the client's Replier does not accept parts. While
// the read waits for its client or pauses, it releases its token to other long reads.
func (re *reader) sender(to Replier) func([]byte) bool {
	s, ok := to.(PartReplier)
	if !ok {
		return nil
	}
	began := time.Now()
	return func(part []byte) bool {
		<-re.long
		defer func() {
			re.long <- struct{}{}
			began = time.Now()
		}()
		if runtime.GOMAXPROCS(0) > fewCPUs {
			defer re.pacer.Hurry(pacer.LongReads)()
		}
		time.Sleep(re.pacer.Step(pacer.LongReads, time.Since(began)))
		return s.FillPart(part)
	}
}
