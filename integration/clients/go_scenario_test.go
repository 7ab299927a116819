package clients

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

// library is the set of calls that the scenario needs from a Go client. The methods pass on the library's results unchanged. The
// library is responsible for reconnecting after a kill.
type library interface {
	name() string
	createGroup(ctx context.Context, stream string) error
	add(ctx context.Context, stream, n string) (id string, err error)
	// read returns new entries for a consumer of the group. It blocks for up to wait: forever if wait is 0, and not at all if wait is
	// negative.
	read(ctx context.Context, stream, consumer string, count int, wait time.Duration) ([]delivered, error)
	ack(ctx context.Context, stream, id string) error
	autoClaim(ctx context.Context, stream, consumer, from string) (next string, ids []string, err error)
	// transact adds amount to total and appends an entry to the ledger, unless total changes concurrently. It calls meanwhile between
	// WATCH and EXEC.
	transact(ctx context.Context, amount int, meanwhile func()) (total int64, id string, refused bool, err error)
	increment(ctx context.Context, key string) error
	// subscribe returns once the subscription is confirmed. The returned channel receives the messages, even after a kill.
	subscribe(ctx context.Context, channel string) (<-chan string, error)
	close()
}

type delivered struct{ id, n string }

// goProgram runs the scenario with a Go library, in this process.
func goProgram(connect func(addr string) (library, error)) program {
	return func(ctx context.Context, t *testing.T, addr string) *dialogue {
		in, answers := io.Pipe()
		out, said := io.Pipe()
		d := &dialogue{said: make(chan string), answers: answers}
		go func() {
			err := runLibrary(ctx, connect, addr, &script{ctx: ctx, in: bufio.NewReader(in), out: said})
			if err != nil {
				d.setTrouble(err.Error())
			}
			said.Close()
			in.CloseWithError(fmt.Errorf("the client has ended: %w", io.ErrClosedPipe))
		}()
		go func() {
			d.read(ctx, out)
			close(d.said)
		}()
		return d
	}
}

func runLibrary(ctx context.Context, connect func(addr string) (library, error), addr string, s *script) error {
	lib, err := connect(addr)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer lib.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // stops the goroutines started by subscribe
	s.ctx, s.lib, s.got.Library = ctx, lib, lib.name()
	for i, step := range []func() error{
		s.start, s.addUntilStopped, s.distribute, s.timeOut, s.wait, s.listen, s.transactions, // before the kills
		s.addUntilStopped, s.wait, s.receive, s.claim, s.drain, s.transactions,
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	line, err := json.Marshal(s.got)
	if err != nil {
		return err
	}
	return s.say("RESULT", string(line))
}

// script is one run of the scenario with a Go library.
type script struct {
	ctx   context.Context // spans the whole run
	lib   library
	in    *bufio.Reader
	out   io.Writer
	news  <-chan string
	added int
	got   result
}

func (s *script) say(words ...string) error {
	_, err := fmt.Fprintln(s.out, strings.Join(words, " "))
	return err
}

// retry repeats a call until it succeeds, as an application does while its server is down.
func (s *script) retry(call func() error) error {
	for {
		err := call()
		if err == nil || s.ctx.Err() != nil {
			return err
		}
		pause(s.ctx)
	}
}

// pause sleeps briefly, to avoid spinning while the server is down.
func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(10 * time.Millisecond):
	}
}

// pass sends text on the channel, unless the run has ended.
func pass(ctx context.Context, texts chan<- string, text string) {
	select {
	case texts <- text:
	case <-ctx.Done():
	}
}

func (s *script) start() error {
	if err := s.lib.createGroup(s.ctx, "jobs"); err != nil {
		return err
	}
	return s.lib.createGroup(s.ctx, "wake")
}

func (s *script) addUntilStopped() error {
	for {
		n, id := fmt.Sprint(s.added+1), ""
		err := s.retry(func() (err error) {
			id, err = s.lib.add(s.ctx, "jobs", n)
			return err
		})
		if err != nil {
			return err
		}
		s.added++
		if err := s.say("ADDED", n, id); err != nil {
			return err
		}
		if answer, err := s.in.ReadString('\n'); err != nil || answer == "STOP\n" {
			return err
		}
	}
}

// distribute delivers four entries each to ann and bob, who each acknowledge two.
func (s *script) distribute() error {
	for _, consumer := range []string{"ann", "bob"} {
		entries, err := s.lib.read(s.ctx, "jobs", consumer, 4, -1)
		if err != nil || len(entries) != 4 {
			return fmt.Errorf("%s read %v: %w", consumer, entries, err)
		}
		for _, entry := range entries[:2] {
			if err := s.ack("jobs", entry.id); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *script) timeOut() error {
	entries, err := s.lib.read(s.ctx, "wake", "ann", 1, 20*time.Millisecond)
	s.got.TimedOut = len(entries) == 0
	return err
}

func (s *script) wait() error {
	if err := s.say("BLOCKING"); err != nil {
		return err
	}
	var entries []delivered
	err := s.retry(func() (err error) {
		entries, err = s.lib.read(s.ctx, "wake", "ann", 1, 0)
		return err
	})
	for _, entry := range entries {
		s.got.Woken = append(s.got.Woken, entry.n)
		if err := s.ack("wake", entry.id); err != nil {
			return err
		}
	}
	return err
}

func (s *script) ack(stream, id string) error {
	return s.retry(func() error { return s.lib.ack(s.ctx, stream, id) })
}

func (s *script) listen() (err error) {
	if s.news, err = s.lib.subscribe(s.ctx, "news"); err != nil {
		return err
	}
	return s.receive()
}

func (s *script) receive() error {
	if err := s.say("LISTENING"); err != nil {
		return err
	}
	select {
	case text := <-s.news:
		s.got.Heard = append(s.got.Heard, text)
		return nil
	case <-s.ctx.Done():
		return fmt.Errorf("no message: %w", s.ctx.Err())
	}
}

// transactions runs one transaction that succeeds and one that is aborted. A library may not notice until WATCH that the kill broke
// its connection.
func (s *script) transactions() error {
	round, refused := tx{}, false
	err := s.retry(func() (err error) {
		round.Total, round.ID, refused, err = s.lib.transact(s.ctx, 10, func() {})
		return err
	})
	if err != nil || refused {
		return fmt.Errorf("transaction: refused %v, %w", refused, err)
	}
	var conflict error
	err = s.retry(func() (err error) {
		_, _, round.Refused, err = s.lib.transact(s.ctx, 100, func() { conflict = s.lib.increment(s.ctx, "total") })
		return err
	})
	s.got.Transactions = append(s.got.Transactions, round)
	return errors.Join(err, conflict)
}

// claim claims the entries that ann and bob left pending.
func (s *script) claim() error {
	for from := "0-0"; ; {
		var next string
		var ids []string
		err := s.retry(func() (err error) {
			next, ids, err = s.lib.autoClaim(s.ctx, "jobs", "cid", from)
			return err
		})
		if err != nil {
			return err
		}
		for _, id := range ids {
			if err := s.ack("jobs", id); err != nil {
				return err
			}
		}
		s.got.Claimed = append(s.got.Claimed, ids...)
		from = next
		if from == "0-0" {
			return nil
		}
	}
}

// drain reads and acknowledges entries until there are none.
func (s *script) drain() error {
	for {
		var entries []delivered
		err := s.retry(func() (err error) {
			entries, err = s.lib.read(s.ctx, "jobs", "cid", 7, -1)
			return err
		})
		if err != nil || len(entries) == 0 {
			return err
		}
		for _, entry := range entries {
			if err := s.ack("jobs", entry.id); err != nil {
				return err
			}
			s.got.Processed = append(s.got.Processed, entry.id)
		}
	}
}
