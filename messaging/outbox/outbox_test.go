package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/memory"
	"github.com/millrace-io/millrace/messaging/outbox"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

const dir = "/shop/outbox"

func mustOpen(t *testing.T, disk vfs.FS, to messaging.Broker, maxBytes int64) *outbox.Outbox {
	t.Helper()
	o, err := outbox.OpenOn(disk, dir, to, maxBytes)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// start runs an outbox until stop is called. stop returns the error of Run.
func start(o *outbox.Outbox) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- o.Run(ctx) }()
	return func() error {
		cancel()
		return <-ended
	}
}

func message(id string) messaging.Message {
	return messaging.Message{ID: id, Topic: "orders", Key: "ann", Value: []byte("tea"), Time: time.Unix(1, 2)}
}

func mustPublish(t *testing.T, o *outbox.Outbox, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if err := o.Publish(t.Context(), message(id)); err != nil {
			t.Fatal(err)
		}
	}
}

func mustEnd(t *testing.T, ends ...func() error) {
	t.Helper()
	for _, end := range ends {
		if err := end(); err != nil {
			t.Fatal(err)
		}
	}
}

func ids(msgs []messaging.Message) string {
	var all []string
	for _, m := range msgs {
		all = append(all, m.ID)
	}
	return strings.Join(all, " ")
}

// system is a target that fails while err returns an error.
type system struct {
	memory.Broker
	mu  sync.Mutex
	err func(m messaging.Message) error
}

func newSystem() *system {
	s := &system{}
	s.Fail = func(_ string, m messaging.Message) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.err == nil {
			return nil
		}
		return s.err(m)
	}
	return s
}

func (s *system) fail(err func(m messaging.Message) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func down(messaging.Message) error { return syscall.ECONNREFUSED }

func TestMessagesWaitWhileTheTargetIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := newSystem()
		target.fail(down)
		o := mustOpen(t, vfs.NewMem(), target, 0)
		var logged strings.Builder
		o.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		stop := start(o)
		var want []string
		for day := range 3 {
			for i := range 100 {
				want = append(want, fmt.Sprint(day, "-", i))
			}
			mustPublish(t, o, want[100*day:]...)
			time.Sleep(24 * time.Hour)
		}
		if n := len(target.Published("orders")); n > 0 {
			t.Fatalf("%d messages came through", n)
		}
		target.fail(nil)
		time.Sleep(time.Minute)
		if got := ids(target.Published("orders")); got != strings.Join(want, " ") {
			t.Errorf("published: %s", got)
		}
		mustEnd(t, stop, o.Close)
		if lines := strings.Count(logged.String(), "\n"); lines != 2 {
			t.Errorf("the outage has %d lines in the log:\n%s", lines, &logged)
		}
	})
}

func TestRefusedMessagesHoldUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := newSystem()
		target.fail(func(m messaging.Message) error {
			if strings.HasPrefix(m.ID, "bad") {
				return messaging.Permanent(errors.New("no permission"))
			}
			return nil
		})
		disk := vfs.NewMem()
		o := mustOpen(t, disk, target, 0)
		mustPublish(t, o, "1", "bad1", "2", "bad2", "bad3", "3")
		stop := start(o)
		synctest.Wait()
		if got := ids(target.Published("orders")); got != "1 2 3" {
			t.Errorf("published: %s", got)
		}
		mustEnd(t, stop, o.Close)

		o = mustOpen(t, disk, target, 0)
		var refused string
		err := o.Refused(func(msgs []messaging.Message, cause string) bool {
			refused += ids(msgs) + ": " + cause + "\n"
			return msgs[0].ID == "bad2"
		})
		if want := "bad1: no permission\nbad2: no permission\nbad3: no permission\n"; err != nil || refused != want {
			t.Errorf("%v, refused:\n%s", err, refused)
		}
		target.fail(nil) // the permission has been granted
		stop = start(o)
		synctest.Wait()
		if got := ids(target.Published("orders")); got != "1 2 3 bad1 bad3" {
			t.Errorf("published: %s", got)
		}
		target.fail(func(messaging.Message) error { return messaging.Permanent(errors.New("wrong password")) })
		mustPublish(t, o, "4")
		synctest.Wait()
		target.fail(nil)
		time.Sleep(time.Hour)
		synctest.Wait()
		if got := ids(target.Published("orders")); got != "1 2 3 bad1 bad3 4" {
			t.Errorf("published after an hour: %s", got)
		}
		mustEnd(t, stop, o.Close)
	})
}

// A rejected message stays for long, and must not pin later messages on disk.
func TestRefusedMessageKeepsNoOthersOnTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := newSystem()
		target.fail(func(m messaging.Message) error {
			if m.ID == "bad" {
				return messaging.Permanent(errors.New("too large"))
			}
			return nil
		})
		disk := vfs.NewMem()
		o := mustOpen(t, disk, target, 1<<20)
		stop := start(o)
		mustPublish(t, o, "bad")
		large := message("")
		large.Value = make([]byte, 100<<10)
		for i := range 200 {
			large.ID = fmt.Sprint(i)
			if err := o.Publish(t.Context(), large); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if used := disk.Used(); used > 8<<20 {
			t.Errorf("the directory has %d bytes", used)
		}
		n := 0
		if err := o.Refused(func([]messaging.Message, string) bool { n++; return true }); err != nil || n != 1 {
			t.Errorf("%d refused, %v", n, err)
		}
		mustEnd(t, stop, o.Close)
	})
}

func TestFullOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := newSystem()
		target.fail(down)
		o := mustOpen(t, vfs.NewMem(), target, 1000)
		stop := start(o)
		var err error
		n := 0
		for ; err == nil; n++ {
			err = o.Publish(t.Context(), message(fmt.Sprint(n)))
		}
		if !errors.Is(err, outbox.ErrFull) || messaging.Classify(err) != messaging.Blameless || n < 10 {
			t.Errorf("message %d: %v", n, err)
		}
		huge := message("huge")
		huge.Value = make([]byte, 2000)
		if err := o.Publish(t.Context(), huge); !errors.Is(err, outbox.ErrFull) || messaging.Classify(err) != messaging.Hopeless {
			t.Errorf("a message that never fits: %v", err)
		}
		time.AfterFunc(10*time.Second, func() { target.fail(nil) })
		producer := messaging.Producer{Broker: o} // it retries until there is space
		if err := producer.Publish(t.Context(), message("last")); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if got := target.Published("orders"); len(got) != n || got[n-1].ID != "last" {
			t.Errorf("published: %s", ids(got))
		}
		mustEnd(t, stop, o.Close)
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := newSystem()
		target.fail(down)
		disk := vfs.NewMem()
		o := mustOpen(t, disk, target, 0)
		stop := start(o)
		synctest.Wait()
		disk.SetLimit(disk.Used())
		large := message("")
		large.Value = make([]byte, 10<<10)
		var err error
		n := 0
		for ; err == nil; n++ {
			large.ID = fmt.Sprint(n)
			err = o.Publish(t.Context(), large)
		}
		if !errors.Is(err, log.ErrNoSpace) || messaging.Classify(err) != messaging.Blameless {
			t.Errorf("message %d: %v", n, err)
		}
		target.fail(nil) // forwarding frees space
		time.Sleep(time.Minute)
		mustPublish(t, o, "last")
		synctest.Wait()
		if got := target.Published("orders"); len(got) != n || got[n-1].ID != "last" {
			t.Errorf("%d messages were published, of %d", len(got), n)
		}
		mustEnd(t, stop, o.Close)
	})
}

// limited is a target that does not deduplicate, and accepts three messages in its first hour.
type limited struct {
	memory.Broker
	began time.Time
	got   []messaging.Message
}

func (l *limited) Publish(_ context.Context, msgs ...messaging.Message) error {
	stored := make([]bool, len(msgs))
	for i, m := range msgs {
		if len(l.got) == 3 && time.Since(l.began) < time.Hour {
			return &messaging.PartialError{Broker: l, Stored: stored, Err: errors.New("FULL")}
		}
		l.got, stored[i] = append(l.got, m), true
	}
	return nil
}

func TestStoredPartOfABatchIsNotResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := &limited{began: time.Now()}
		o := mustOpen(t, vfs.NewMem(), target, 0)
		mustPublish(t, o, "a", "b")
		mustEnd(t, func() error { return o.Publish(t.Context(), message("c"), message("d")) })
		mustPublish(t, o, "e")
		stop := start(o)
		time.Sleep(2 * time.Hour)
		mustEnd(t, stop, o.Close)
		if got := ids(target.got); got != "a b c d e" {
			t.Errorf("the target received %s", got)
		}
	})
}
