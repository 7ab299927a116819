package damage

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/storage/vfs"
)

// outage makes the opens or the reads of some files fail, or hang if err is 0.
type outage struct {
	op    vfs.OpKind
	files string // a part of their paths
	err   syscall.Errno

	until atomic.Pointer[time.Time]
	met   atomic.Bool
}

func outages(files ...string) (all []*outage) {
	for _, op := range []vfs.OpKind{vfs.OpOpen, vfs.OpRead} {
		for _, err := range []syscall.Errno{syscall.EMFILE, syscall.ENOMEM, syscall.EIO, 0} {
			for _, part := range files {
				all = append(all, &outage{op: op, files: part, err: err})
			}
		}
	}
	return all
}

func (o *outage) String() string {
	if o.err == 0 {
		return fmt.Sprintf("%v of %s hangs", o.op, o.files)
	}
	return fmt.Sprintf("%v of %s: %v", o.op, o.files, o.err)
}

func (o *outage) begin(lasts time.Duration) { o.until.Store(new(time.Now().Add(lasts))) }

func (o *outage) hook(op vfs.Op) error {
	until := o.until.Load()
	if until == nil || time.Now().After(*until) || op.Kind != o.op || !strings.Contains(op.Path, o.files) {
		return nil
	}
	o.met.Store(true)
	if o.err != 0 {
		return o.err
	}
	time.Sleep(time.Until(*until))
	return nil
}

// wantNoHarm checks that an outage was met, and has left no trace.
func (s *site) wantNoHarm(o *outage) {
	s.t.Helper()
	if !o.met.Load() {
		s.t.Error("nothing has met the outage")
	}
	for _, text := range []string{"damaged", "discard", "halted", "recover"} {
		if s.log.Has(text) {
			s.t.Errorf("the log says %q", text)
		}
	}
	s.Expect(s.t, "INFO persistence => pack_damaged:0")
	must.OK(s.t, s.backUp())
}

// These run in real time, because commands wait for each other on locks.
func TestNodeOutlastsErrorsThatPass(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 25 seconds; TestCommandsWaitDuringAShortageAndReportNoDamage has short errors")
	t.Parallel()
	const script = "EVAL redis.call('incr','n')return(redis.call('xrange','s','400-1','400-1')) 0"
	var all sync.WaitGroup // regardless of -parallel
	defer all.Wait()
	for _, o := range outages(".packs", ".snap", ".seg") {
		if o.op == vfs.OpOpen && o.files == ".seg" {
			continue // the log keeps its files open
		}
		all.Go(func() {
			t.Run(o.String(), func(t *testing.T) {
				s := newSiteWith(t, 1, o.hook)
				s.fill()
				s.run("SET k w")
				lasts := 25 * time.Second
				if o.err == syscall.EIO {
					lasts = 15 * time.Second
				}
				o.begin(lasts)
				scripts, worker := s.dial(), s.dial()
				if o.files != ".packs" {
					s.run("DEBUG RELOAD NOSAVE")
				}
				must.OK(t, worker.SendLines("XREADGROUP GROUP g c COUNT 1 STREAMS s >"))
				time.Sleep(100 * time.Millisecond)
				must.OK(t, scripts.SendLines(script))
				reply := worker.Replies(t, 1)[0]
				for strings.HasPrefix(fmt.Sprint(reply), "TRYAGAIN") {
					reply = worker.Do(t, "XREADGROUP GROUP g c COUNT 1 STREAMS s >")
				}
				if _, failed := reply.(resptest.Error); failed || deliveredIn(reply)[0].id != "1-1" {
					t.Errorf("the worker gets %.200v", fmt.Sprint(reply))
				}
				scripts.ExpectNext(t, `^\[\[400-1 `)
				s.Expect(t, "GET n => ^1$\nGET k => ^w$")
				s.wantNoHarm(o)
			})
		})
	}
}

func TestStartOutlastsErrorsThatPassOrFailsWithoutBlamingTheData(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts a hundred nodes; TestCommandsWaitDuringAShortageAndReportNoDamage has short errors")
	suite.Heavy(t, suite.NoRace, "starts a hundred nodes")
	for _, o := range outages(".packs", ".snap", ".seg") {
		for _, lasts := range []time.Duration{15 * time.Second, time.Hour} {
			if lasts == time.Hour && (o.err == 0 || o.err == syscall.EIO && o.files == ".packs") {
				continue // a start waits for the former, and the latter is damage
			}
			t.Run(fmt.Sprint(o, " for ", lasts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					o := &outage{op: o.op, files: o.files, err: o.err}
					s := newSiteWith(t, 1, o.hook)
					s.fill()
					s.run("XREADGROUP GROUP g c COUNT 300 STREAMS s >")
					s.stop()
					o.begin(lasts)
					err := s.start()
					if err != nil && (lasts < time.Hour || assembly.EndingOf(err) != assembly.Failed || strings.Contains(err.Error(), "recover")) {
						t.Errorf("the node exits with ending %d: %v", assembly.EndingOf(err), err)
					}
					o.begin(0)
					if err != nil {
						must.OK(t, s.start())
					}
					wantNumbers(t, "the group", s.readAll("s", "g"), 301, 600)
					if o.err != syscall.EIO || lasts < time.Hour {
						s.wantNoHarm(o)
					}
				})
			})
		}
	}
}

func TestRecoveryLosesNothingToErrorsThatPass(t *testing.T) {
	for _, err := range []syscall.Errno{syscall.EMFILE, syscall.EIO} {
		inBubble(t, err.Error(), nil, func(t *testing.T, s *site) {
			s.stop()
			// The files open, and then their packs cannot be read.
			o, reads := &outage{op: vfs.OpRead, files: "/data/packs/", err: err}, 0
			s.faults = func(op vfs.Op) error {
				if op.Kind == vfs.OpRead && op.N > 50_000 && strings.Contains(op.Path, o.files) && reads == 0 {
					reads++
					o.begin(15 * time.Second)
				}
				return o.hook(op)
			}
			report, failed := assembly.Recover(t.Context(), s.outside(), s.config(), []string{s.dir}, "/new", s.logger())
			if failed != nil || len(report.Lost) > 0 || !o.met.Load() {
				t.Errorf("%v, %v; the outage was met: %t", report, failed, o.met.Load())
			}
		})
	}
}

func TestLastingIOErrorIsReportedAndDropped(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 20 seconds; TestDropDeletesExactlyTheLostEntries has other damage")
	t.Parallel()
	for _, op := range []vfs.OpKind{vfs.OpOpen, vfs.OpRead} {
		t.Run(op.String(), func(t *testing.T) {
			t.Parallel()
			o := &outage{op: op, files: "000001.packs", err: syscall.EIO}
			s := newSiteWith(t, 1, o.hook)
			s.fill()
			o.begin(time.Hour)
			s.Expect(t, "XRANGE s - + COUNT 1 => ^TRYAGAIN")
			s.awaitWarning("200 entries from 1-1 to 200-1")
			s.Expect(t, "XRANGE s - + COUNT 1 => ^ERR cannot read cold entries.*input/output error")
			s.dropLost()
			wantNumbers(t, "the group", s.readAll("s", "g"), 201, 600)
			s.awaitWarning("")
		})
	}
}
