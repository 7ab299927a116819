package redisimport

import (
	"context"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// writeWatch detects which keys other clients write on the node, using the invalidation messages of CLIENT TRACKING. It may also
// report a key that the node itself has changed or migrated. The zero value is an inactive watch.
type writeWatch struct {
	owns func(string) bool
	quit chan struct{} // closed by stop

	mu       sync.Mutex        // guards the fields below
	conn     *redisconn.Conn   // nil if the watch is inactive
	messages *redisconn.Duplex // extends conn; redis.PubSub rejects the null message of a flush
	seen     bool              // at least one key was reported
	report   writeReport
}

// writeReport lists the writes that a writeWatch has seen since the last drain.
type writeReport struct {
	names map[string]bool // invalidation messages don't include the database
	all   bool            // any key may have changed
}

// start subscribes to invalidation messages for all writes except the import's own, which use the pipeline own. If the node rejects
// the subscription, the watch stays inactive.
func (w *writeWatch) start(dial func() (*redisconn.Conn, error), own *pipeline, owns func(string) bool) {
	conn, err := dial()
	if err != nil {
		return
	}
	ctx := context.Background() // a rollback depends on the watch, also after an interrupt
	id, err := conn.Client.ClientID(ctx).Result()
	if err == nil {
		err = conn.Do(ctx, "SUBSCRIBE", "__redis__:invalidate").Err()
	}
	if err == nil {
		err = own.do("CLIENT", "TRACKING", "ON", "REDIRECT", id, "BCAST", "NOLOOP").Err()
	}
	if err != nil {
		_ = conn.Close() // no writes are pending
		return
	}
	w.conn, w.owns, w.quit = conn, owns, make(chan struct{})
	w.messages = redisconn.NewDuplex(conn)
	go w.poll()
}

// poll reads the messages often enough that the node does not close the connection as a slow subscriber.
func (w *writeWatch) poll() {
	each := time.NewTicker(100 * time.Millisecond)
	defer each.Stop()
	for {
		select {
		case <-w.quit:
			return
		case <-each.C:
			w.mu.Lock()
			w.receiveLocked()
			w.mu.Unlock()
		}
	}
}

// receiveLocked reads the messages that the node has queued so far.
func (w *writeWatch) receiveLocked() {
	if w.conn == nil {
		return
	}
	err := w.messages.WriteCommand(call{"PING"})
	if err == nil {
		err = w.messages.Flush()
	}
	for err == nil {
		var message []any
		message, err = w.nextLocked()
		if len(message) == 2 { // the reply to PING
			return
		}
		if len(message) == 3 {
			w.recordLocked(message[2])
		}
	}
	_ = w.conn.Close() // the connection is broken
	w.conn = nil
}

func (w *writeWatch) nextLocked() ([]any, error) {
	encoded, err := w.messages.Read()
	if err != nil {
		return nil, err
	}
	message, _ := redisconn.Decode(encoded)
	return redisconn.Value(message).Slice()
}

func (w *writeWatch) recordLocked(payload any) {
	names, err := redisconn.Value(payload).StringSlice()
	w.report.all = w.report.all || err != nil
	for _, name := range names {
		if !w.owns(name) {
			continue
		}
		w.seen = true
		if w.report.names == nil || len(w.report.names) == maxDirty {
			w.report = writeReport{names: map[string]bool{}, all: w.report.all || w.report.names != nil}
		}
		w.report.names[name] = true
	}
}

// drain returns the writes seen since the last call.
func (w *writeWatch) drain() writeReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receiveLocked()
	report := w.report
	w.report = writeReport{}
	return report
}

// active reports whether the watch is running, and so has missed no write.
func (w *writeWatch) active() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conn != nil
}

// stop ends the watch. It reports whether any key was reported, and whether the watch has missed no write.
func (w *writeWatch) stop() (seen, complete bool) {
	if w.quit != nil {
		close(w.quit)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receiveLocked()
	if w.conn == nil {
		return w.seen, false
	}
	_ = w.conn.Close() // no writes are pending
	w.conn = nil
	return w.seen, true
}
