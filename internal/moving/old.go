package moving

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/resp/wire"
)

// Old is the running Redis or Valkey whose data moves.
type Old struct {
	Name           string // for messages
	Dial           func(context.Context) (net.Conn, error)
	User, Password string
}

// patience is how long a Redis may say nothing. It pings its replicas each 10 s.
const patience = 60 * time.Second

// asked is a connection to a Redis for ordinary commands. Any goroutine may use it. It connects again when the connection breaks, so the
// commands must be such that may run twice.
type asked struct {
	old      *Old
	ctx      context.Context
	mu       sync.Mutex // covers what follows
	conn     redis.Conn
	database any // the selected one, nil: the first
}

func (a *asked) ask(name string, args ...any) (any, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	reply, err := a.conn.Do(name, args...)
	if a.conn.Err() != nil {
		if err := a.reconnect(); err != nil {
			return nil, err
		}
		reply, err = a.conn.Do(name, args...)
	}
	if name == "SELECT" && err == nil {
		a.database = args[0]
	}
	return reply, err
}

func (a *asked) reconnect() error {
	again, err := a.old.connect(a.ctx)
	if err != nil {
		return err
	}
	_ = a.conn.Close() // it was broken
	a.conn = again.conn
	if a.database != nil {
		_, err = a.conn.Do("SELECT", a.database)
	}
	return err
}

// close ends the connection.
func (a *asked) close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.conn.Close()
}

// connect returns a connection for ordinary commands.
func (o *Old) connect(ctx context.Context) (*asked, error) {
	conn, err := o.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := redis.NewConn(conn, patience, patience)
	if login := o.login(); login != nil {
		if _, err := c.Do(login[0], toAny(login[1:])...); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	_, _ = c.Do("CLIENT", "SETNAME", clientName) // without it the import counts itself as a client
	return &asked{old: o, ctx: ctx, conn: c}, nil
}

// hasAll returns an error if the Redis has only a part of the data, or if others decide what it has.
func (a *asked) hasAll() error {
	info, err := a.info("replication")
	if err != nil {
		return err
	}
	if info["role"] == "slave" {
		return fmt.Errorf("it is a replica: name the server that programs write to, %s", net.JoinHostPort(info["master_host"], info["master_port"]))
	}
	if info, err = a.info("cluster"); err == nil && info["cluster_enabled"] == "1" {
		err = errors.New("it is a node of a Redis Cluster, and has only a part of the keys: import the dump.rdb of each node")
	}
	return err
}

// info returns a section of INFO.
func (a *asked) info(section string) (map[string]string, error) {
	text, err := redis.String(a.ask("INFO", section))
	info := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			info[name] = value
		}
	}
	return info, err
}

// login returns the command that logs in, nil for none.
func (o *Old) login() []string {
	switch {
	case o.User != "":
		return []string{"AUTH", o.User, o.Password}
	case o.Password != "":
		return []string{"AUTH", o.Password}
	}
	return nil
}

func toAny[T any](all []T) []any {
	out := make([]any, len(all))
	for i, v := range all {
		out[i] = v
	}
	return out
}

// link is a connection on which the Redis takes us for a replica.
type link struct {
	net.Conn
	from *bufio.Reader
}

// say sends a command.
func (l *link) say(words ...string) error {
	b := wire.AppendArray(nil, len(words))
	for _, word := range words {
		b = wire.AppendBulkString(b, word)
	}
	_, err := l.Write(b)
	return err
}

// line returns the next line that is not empty. A Redis sends empty ones while it has nothing else to say.
func (l *link) line() (string, error) {
	for {
		if err := l.SetReadDeadline(time.Now().Add(patience)); err != nil {
			return "", err
		}
		text, err := l.from.ReadString('\n')
		if err != nil {
			return "", err
		}
		if text = strings.TrimSpace(text); text != "" {
			return text, nil
		}
	}
}

// ask sends a command, and returns the line that answers it.
func (l *link) ask(words ...string) (string, error) {
	if err := l.say(words...); err != nil {
		return "", err
	}
	reply, err := l.line()
	if text, refused := strings.CutPrefix(reply, "-"); refused && err == nil {
		err = fmt.Errorf("%w: %s", errRefused, text)
	}
	return reply, err
}

// errRefused is the error for a reply that says no.
var errRefused = errors.New("the Redis refuses")
