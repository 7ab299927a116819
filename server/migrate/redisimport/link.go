package redisimport

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// link is a connection on which the import acts as a replica.
type link struct {
	net.Conn
	from *bufio.Reader
}

// send sends a command.
func (l *link) send(words ...string) error {
	b := wire.AppendArray(nil, len(words))
	for _, word := range words {
		b = wire.AppendBulkString(b, word)
	}
	_, err := l.Write(b)
	return err
}

// line returns the next non-empty line. Redis sends empty lines as keepalives.
func (l *link) line() (string, error) {
	for {
		if err := l.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
			return "", err
		}
		text, err := l.from.ReadString('\n')
		if err != nil {
			return "", err
		}
		text = strings.TrimSpace(text)
		if text != "" {
			return text, nil
		}
	}
}

// do sends a command, and returns the reply line.
func (l *link) do(words ...string) (string, error) {
	if err := l.send(words...); err != nil {
		return "", err
	}
	reply, err := l.line()
	if text, refused := strings.CutPrefix(reply, "-"); refused && err == nil {
		err = fmt.Errorf("%w: %s", errRefused, text)
	}
	return reply, err
}

// errRefused wraps an error reply.
var errRefused = errors.New("the source rejected the request")
