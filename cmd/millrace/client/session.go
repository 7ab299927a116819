package client

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/xq"
)

// retryEvery is the delay between two attempts during an outage.
const retryEvery = 50 * time.Millisecond

// Session is a connection that is replaced when it fails. Concurrent calls run one at a time.
type Session struct {
	Server *Server

	mu         sync.Mutex // guards the fields below
	addr       string
	conn       *redisconn.Conn // nil if not connected
	duplex     *redisconn.Duplex
	reconnects int
}

func (s *Session) connect(ctx context.Context) (err error) {
	s.addr = s.Server.current()
	s.conn, err = s.Server.Dial(s.addr)
	if err != nil {
		return err
	}
	s.duplex = redisconn.NewDuplex(s.conn)
	s.conn.Do(ctx, "MILLRACE", "PROXY") // if it is rejected, see redisconn.RequireForwarding
	s.Server.discover(ctx, s.conn, s.addr)
	if s.Server.Database != "" {
		err = s.conn.Do(ctx, "SELECT", s.Server.Database).Err()
	}
	if err := cmp.Or(s.conn.Err(), err); err != nil {
		s.Close()
		return err
	}
	return nil
}

// Close closes the connection. No other call may be running.
func (s *Session) Close() {
	if s.conn != nil {
		_ = s.conn.Close() // no writes are pending
		s.conn = nil
	}
}

// Reconnects returns a number that grows whenever a reply may have been lost.
func (s *Session) Reconnects() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reconnects
}

// Retry calls attempt until its connection stays usable, and it returns no transient error.
func (s *Session) Retry(ctx context.Context, attempt func(*redisconn.Duplex) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began := time.Now()
	for failed := false; ; failed = true {
		done, err := s.try(ctx, attempt)
		if done {
			if failed {
				s.Server.report(s.addr, nil)
			}
			return err
		}
		s.Close()
		s.reconnects++
		if words := strings.Fields(redisconn.ReplyOf(err)); len(words) == 3 && errcode.Is(err, errcode.Moved) {
			s.Server.prefer(words[2])
		} else {
			s.Server.report(s.addr, err)
			s.Server.avoid(s.addr)
		}
		if s.Server.Wait > 0 && time.Since(began) > s.Server.Wait {
			return fmt.Errorf("%s is unavailable after %v (--wait): %w", s.addr, s.Server.Wait, err)
		}
		if !syncx.Sleep(ctx, retryEvery) {
			return fmt.Errorf("interrupted while %s is unavailable: %w", s.addr, err)
		}
	}
}

func (s *Session) try(ctx context.Context, attempt func(*redisconn.Duplex) error) (done bool, err error) {
	if s.conn == nil {
		if err := s.connect(context.WithoutCancel(ctx)); err != nil {
			return redisconn.IsReply(err) && !IsTransient(err), err
		}
	}
	err = attempt(s.duplex)
	if s.conn.Err() != nil {
		s.Close()
		return err == nil, err
	}
	return !IsTransient(err), err
}

// Raw runs a command that is safe to repeat, and returns its encoded reply.
func (s *Session) Raw(ctx context.Context, args ...any) (reply []byte, err error) {
	err = s.Retry(ctx, func(d *redisconn.Duplex) (err error) {
		reply, err = Exchange(d, args)
		return err
	})
	return reply, err
}

// Do is like Raw, but decodes the reply.
func (s *Session) Do(ctx context.Context, args ...any) *redis.Cmd {
	return decoded(s.Raw(ctx, args...))
}

// Change runs a command that must not be applied twice.
func (s *Session) Change(ctx context.Context, args ...any) *redis.Cmd {
	var reply []byte
	var unknown error
	err := s.Retry(ctx, func(d *redisconn.Duplex) (err error) {
		// The connection may have failed while it was idle, as during a prompt.
		if _, err := Exchange(d, []any{"PING"}); redisconn.IsFailure(err) {
			return err
		}
		reply, err = Exchange(d, args)
		if IsUncertain(err) {
			unknown = fmt.Errorf("%v may or may not have been applied: %w", args[0], err)
			return nil
		}
		return err
	})
	return decoded(reply, cmp.Or(unknown, err))
}

// XQ returns the typed client for this session.
func (s *Session) XQ(ctx context.Context) xq.Client {
	return xq.Client{
		Do:   func(args ...any) *redis.Cmd { return s.Do(ctx, args...) },
		Once: func(args ...any) *redis.Cmd { return s.Change(ctx, args...) },

		Pipeline: func(commands [][]any) []*redis.Cmd { return s.pipeline(ctx, commands) },
	}
}

// pipeline is like Do for several small reads. After an outage, it repeats all of them.
func (s *Session) pipeline(ctx context.Context, commands [][]any) []*redis.Cmd {
	replies := make([]*redis.Cmd, len(commands))
	failed := s.Retry(ctx, func(d *redisconn.Duplex) (transient error) {
		var err error
		for _, args := range commands {
			err = cmp.Or(err, d.WriteCommand(args))
		}
		if err := cmp.Or(err, d.Flush()); err != nil {
			return err
		}
		for i := range replies {
			reply, err := d.ReadOwned()
			if err != nil {
				return err
			}
			err = ErrorOf(reply)
			if replies[i] = decoded(reply, err); IsTransient(err) {
				transient = err
			}
		}
		return transient
	})
	for i := 0; i < len(replies) && failed != nil; i++ {
		replies[i] = decoded(nil, failed)
	}
	return replies
}

// Exchange runs one command within Retry, and returns its encoded reply.
func Exchange(d *redisconn.Duplex, args []any) ([]byte, error) {
	if err := cmp.Or(d.WriteCommand(args), d.Flush()); err != nil {
		return nil, err
	}
	reply, err := d.ReadOwned()
	if err != nil {
		return nil, err
	}
	err = ErrorOf(reply)
	if errcode.IsUnknown(err) {
		err = redisconn.Error(fmt.Sprintf("ERR unknown command %v: this needs a current Millrace server", args[0]))
	}
	return reply, err
}

func decoded(reply []byte, err error) *redis.Cmd {
	if err != nil {
		return redis.NewCmdResult(nil, err)
	}
	return redisconn.Value(redisconn.DecodeOwned(reply))
}
