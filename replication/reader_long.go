package replication

import (
	"runtime"
	"time"
)

// maxLongReads is how many long reads build their replies at the same time. The others wait in line, and hold
// their sessions back meanwhile.
const maxLongReads = 8

// A long read, its client and the event loop keep more processors busy than a small machine has. There the read
// pauses after each part of its reply, as long as other clients write. Measured on two processors, with XADDs
// at 2000/s beside a read of 275 MB: without pauses half of the XADDs took 2.2 ms or longer, and the read took
// 1.2 s; with pauses half of them take 0.3 ms, as without any read, and the read takes 6 s.
const (
	readPause     = 200 * time.Microsecond // the system makes about 1 ms of it
	fewProcessors = 2
)

// readLong runs a read of any length on a view, in a goroutine of its own. Without a view it returns the read.
func (d *reader) readLong(r *Request, view View, timeMs int64) {
	if view == nil {
		d.returned(r)
		return
	}
	go func() {
		d.long <- struct{}{}
		defer func() { <-d.long }()
		reply := view.Read(r, timeMs, d.sender(r.To))
		d.emit(r.To, r.Caused)
		if len(reply) == 0 {
			r.To.Fill(Dropped, nil)
		} else {
			r.To.Fill(Ran, reply)
		}
		d.flush()
	}()
}

// sender returns the function by which a long read sends its reply in parts, nil if the client's Replier can't
// take parts. While the read waits for its client, or pauses, other long reads may run in its place.
func (d *reader) sender(to Replier) func([]byte) bool {
	s, ok := to.(PartReplier)
	if !ok {
		return nil
	}
	applied := d.state.shown.Load()
	return func(part []byte) bool {
		<-d.long
		defer func() { d.long <- struct{}{} }()
		if now := d.state.shown.Load(); now != applied && runtime.GOMAXPROCS(0) <= fewProcessors {
			applied = now
			time.Sleep(readPause)
		}
		return s.FillPart(part)
	}
}
