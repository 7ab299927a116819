package redisimport

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// ErrStopped is the cause with which the caller should cancel a Follower when Reporter.Stop fires.
var ErrStopped = errors.New("the import was stopped from the console")

// reportEvery is the interval between progress reports to the node.
const reportEvery = time.Second

// Reporter sends a Follower's progress to the node for display in the console, and receives the actions requested there. The import
// does not depend on the Reporter: a failure affects only the console page. Its methods are safe for concurrent use.
type Reporter struct {
	follower *Follower
	watcher  *watcher
	dial     func() (*redisconn.Conn, error)
	conn     *redisconn.Conn                   // nil if not connected; used only by Run
	actions  map[overview.Action]chan struct{} // capacity 1 each; further actions are dropped
	changed  chan struct{}                     // capacity 1; requests an immediate report

	mu     sync.Mutex // guards the fields below
	status overview.ImportReport
	// frozen is true once the switch has begun or the import has ended. The statistics then stay fixed, and the caller sets the stage.
	frozen bool
}

// NewReporter returns a reporter whose reports copy their names and addresses from first. dial connects to the node.
func NewReporter(f *Follower, first overview.ImportReport, dial func() (*redisconn.Conn, error)) *Reporter {
	const idLength = 12
	first.ID = strings.ToLower(rand.Text()[:idLength])
	return &Reporter{
		follower: f, watcher: &watcher{follower: f, answered: time.Now(), keys: -1, clients: -1},
		dial: dial, status: first, changed: make(chan struct{}, 1),
		actions: map[overview.Action]chan struct{}{overview.Switch: make(chan struct{}, 1), overview.Stop: make(chan struct{}, 1)},
	}
}

// Switch returns a channel that receives a value when the console requests the switch.
func (r *Reporter) Switch() <-chan struct{} { return r.actions[overview.Switch] }

// Stop returns a channel that receives a value when the console requests that the import stop.
func (r *Reporter) Stop() <-chan struct{} { return r.actions[overview.Stop] }

// Run sends reports until ctx is done, and then a final one. It returns early if the node does not support reports, or the user may
// not send them.
func (r *Reporter) Run(ctx context.Context) {
	watching, end := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer end()
	defer r.disconnect()
	if !r.report(ctx) {
		return
	}
	running.Go(func() { r.watcher.run(watching) })
	each := time.NewTicker(reportEvery)
	defer each.Stop()
	for last := false; !last; {
		select {
		case <-ctx.Done():
		case <-each.C:
		case <-r.changed:
		}
		last = ctx.Err() != nil
		last = !r.report(ctx) || last
	}
}

// report sends one report, and forwards any requested action. It returns false if the node will reject all further reports.
func (r *Reporter) report(ctx context.Context) bool {
	action, err := r.send(context.WithoutCancel(ctx)) // the final report follows the cancellation
	if redisconn.IsReply(err) {
		return !errcode.IsUnknown(err) && !errcode.Is(err, errcode.NoPerm, errcode.UnknownInRedis6)
	}
	if err != nil {
		r.disconnect()
	}
	select {
	case r.actions[overview.Action(action)] <- struct{}{}:
	default:
	}
	return true
}

func (r *Reporter) send(ctx context.Context) (action string, err error) {
	if r.conn == nil {
		conn, err := r.dial()
		if err != nil {
			return "", err
		}
		r.conn = conn
	}
	r.mu.Lock()
	r.measureLocked()
	text, err := json.Marshal(r.status)
	r.mu.Unlock()
	if err != nil {
		return "", err
	}
	return r.conn.Do(ctx, "MILLRACE", "MOVEREPORT", text).Text()
}

func (r *Reporter) disconnect() {
	if r.conn != nil {
		_ = r.conn.Close() // no writes are pending
		r.conn = nil
	}
}

func (r *Reporter) measureLocked() {
	if r.frozen {
		return
	}
	now := time.Now()
	r.status.InStep, r.status.Waiting = false, 0
	r.follower.describe(&r.status, now)
	r.watcher.describe(&r.status, now)
}

// freeze stops updating the statistics, applies change to the report, and triggers an immediate send.
func (r *Reporter) freeze(change func(*overview.ImportReport)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.measureLocked()
	r.frozen = true
	change(&r.status)
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Switching reports that the Redis is about to reject writes.
func (r *Reporter) Switching() {
	r.freeze(func(m *overview.ImportReport) { m.Stage, m.Fenced = overview.Switching, true })
}

// Succeeded reports that the import has succeeded.
func (r *Reporter) Succeeded(o *Outcome) {
	r.freeze(func(m *overview.ImportReport) {
		m.Stage, m.Moved, m.Compared, m.Took, m.Left = overview.Moved, o.Keys, o.Keys, o.Pause.Seconds(), o.Skipped.listed()
	})
}

// Stopped reports that an operator has stopped the import.
func (r *Reporter) Stopped() {
	r.freeze(func(m *overview.ImportReport) { m.Stage, m.Fenced = overview.Stopped, r.follower.Fenced() })
}

// Failed reports why the import has failed. The text must not contain a password.
func (r *Reporter) Failed(why string) {
	r.freeze(func(m *overview.ImportReport) {
		m.Stage, m.Error, m.Fenced = overview.Failed, truncate(why, maxError), r.follower.Fenced()
	})
}
