package console

import (
	"github.com/millrace-io/millrace/server/web/loopback"

	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// session is a connection on which a user runs commands one at a time, as in redis-cli.
type session struct {
	wire net.Conn
	in   *bufio.Reader
	prompt
	expiry *time.Timer // runs while the session is idle
}

// newSession turns a request's connection into a session. shown is the prompt that the user sees; the session selects the same
// database.
func newSession(ctx context.Context, conn *loopback.Conn, shown prompt) (*session, error) {
	s := &session{wire: conn.Wire, in: bufio.NewReader(conn.Wire)}
	err := s.wire.SetDeadline(time.Time{})
	if err == nil && shown.multi {
		err = errors.New("the transaction's connection was closed; none of its commands ran")
	}
	if err == nil && shown.db != 0 {
		nowhere := &screen{out: bufio.NewWriter(io.Discard)}
		err = s.run(ctx, []string{"SELECT", strconv.Itoa(shown.db)}, nowhere)
	}
	if err == nil && s.db != shown.db {
		err = fmt.Errorf("cannot select database %d", shown.db)
	}
	if err != nil {
		_ = s.wire.Close()
		return nil, err
	}
	return s, nil
}

// endless is the reply count of commands that reply until the connection closes.
const endless = -1

// replies returns the number of replies to expect for a command.
func (s *session) replies(args []string) int {
	switch name := strings.ToUpper(args[0]); {
	case s.multi:
		return 1
	case strings.HasSuffix(name, "UNSUBSCRIBE"):
		return max(1, len(args)-1)
	case strings.HasSuffix(name, "SUBSCRIBE"), name == "MONITOR", name == "QUIT":
		return endless
	}
	return 1
}

// run runs a command and prints its replies. On error, including cancellation of ctx, it closes the connection.
func (s *session) run(ctx context.Context, args []string, out *screen) error {
	stop := context.AfterFunc(ctx, func() { _ = s.wire.Close() }) // interrupts a blocked command
	err := ctx.Err()
	if err == nil {
		err = s.exchange(args, out)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = s.wire.Close() // err takes precedence
	}
	return err
}

func (s *session) exchange(args []string, out *screen) error {
	command := wire.AppendArray(nil, len(args))
	for _, a := range args {
		command = wire.AppendBulkString(command, a)
	}
	if _, err := s.wire.Write(command); err != nil {
		return err
	}
	out.plain = isPlain(args)
	subscribes := strings.HasSuffix(strings.ToUpper(args[0]), "SUBSCRIBE")
	for left := s.replies(args); left != 0; {
		kind, err := out.print(s.in, "", "\n")
		if err != nil {
			return err
		}
		if s.in.Buffered() == 0 || left == 1 {
			if err := out.out.Flush(); err != nil {
				return err
			}
		}
		s.after(args, kind)
		switch {
		case left == endless && kind == '-':
			return nil
		case left == endless && out.remaining <= 0:
			return errFull
		case left > 0 && (kind != '>' || subscribes): // otherwise it is a push message that preceded the reply
			left--
		}
	}
	return nil
}

// isPlain reports whether the reply to a command is human-readable text.
func isPlain(args []string) bool {
	command := strings.ToUpper(args[0])
	if command == "INFO" || command == "LOLWUT" {
		return true
	}
	return len(args) > 1 && slices.Contains([]string{
		"CLIENT LIST", "CLIENT INFO", "CLUSTER INFO", "CLUSTER NODES", "LATENCY DOCTOR", "LATENCY GRAPH", "MEMORY DOCTOR", "MEMORY MALLOC-STATS",
	}, command+" "+strings.ToUpper(args[1]))
}
