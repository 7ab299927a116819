package differential

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"strings"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// deepVariant combines a deep pipeline with another feature. The zero value adds nothing.
type deepVariant struct {
	setup []string // like deepSetup
	units []string // make up half of the pipeline; semicolons separate their commands
	// neverBlocks excludes the commands of deepBlocking, except in transactions.
	neverBlocks bool
	waiters     []deepWaiter

	// These apply only to Millrace. Redis would drop replies, whereas Millrace must deliver them all.
	outputLimit string
	halfCloses  bool
}

// deepWaiter is a client that is blocked before the pipeline begins. feed serves it, if it still is at the end.
type deepWaiter struct{ command, feed string }

func drawVariant(r *rand.Rand, tag string) deepVariant {
	switch r.IntN(8) {
	case 0:
		return largeReplies
	case 1:
		return halfClose
	case 2, 3:
		v := blockedClients
		for range 1 + r.IntN(5) {
			w := node.OneOf(r, waiterKinds...)
			v.waiters = append(v.waiters, deepWaiter{strings.ReplaceAll(w.command, "@", tag), strings.ReplaceAll(w.feed, "@", tag)})
		}
		return v
	}
	return deepVariant{}
}

var largeValue = strings.Repeat("x", 200_000)

var largeReplies = deepVariant{
	setup: []string{"RPUSH @large a" + largeValue + " b" + largeValue, "SET @blob " + largeValue},
	units: []string{
		"BLMOVE @large @large LEFT RIGHT 0",
		"MULTI; GET @blob; INCR @n; EXEC",
		"MULTI; LRANGE @large 0 -1; EXEC",
		"MULTI; RPOPLPUSH @large @large; EXEC",
	},
	outputLimit: "3mb",
}

// halfClose has commands that may block, but find data.
var halfClose = deepVariant{
	units: []string{
		"RPUSH @ready %v; BLPOP @none @ready 0",
		"RPUSH {c}ready %v; BLPOP {a}none {b}none {c}ready 0",
		"XADD @stream 1-* f %v; XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS @stream >",
		"XADD @stream 1-* f %v; XREAD COUNT 1 BLOCK 0 STREAMS @stream 0",
	},
	neverBlocks: true,
	halfCloses:  true,
}

var blockedClients = deepVariant{
	setup: []string{"XGROUP CREATE @jobs g 0 MKSTREAM"},
	units: []string{
		"RPUSH @queue %v", "LPOP @queue", "LLEN @queue", "DEL @queue @scores", "LPOP @next",
		"RPUSH @source %v; RENAME @source @queue; LPOP @queue",
		"RPUSH @source %v; COPY @source @queue; DEL @queue",
		"RPUSH @source %v; LMOVE @source @queue LEFT RIGHT; LPOP @queue",
		"MULTI; RPUSH @queue %v; EXEC; LPOP @queue",
		"EVAL return(redis.call('rpush',KEYS[1],ARGV[1])) 1 @queue %v; LPOP @queue",
		"ZADD @scores 1 %v; ZPOPMAX @scores",
		"ZADD @members 1 %v; ZUNIONSTORE @scores 1 @members; DEL @scores",
		"XADD @answer 1-* f %v; DEL @answer",
		"XADD @answer 1-* f %v; XTRIM @answer MAXLEN 0",
		"XADD @jobs 1-* f %v; XREADGROUP GROUP g c STREAMS @jobs >",
		"XADD @jobs 1-* f %v; XTRIM @jobs MAXLEN 0",
	},
	neverBlocks: true,
}

var waiterKinds = []deepWaiter{
	{"BLPOP @queue 0", "RPUSH @queue fed"},
	{"BLPOP @none @queue 0", "RPUSH @queue fed"},
	{"BLMOVE @queue @next LEFT RIGHT 0", "RPUSH @queue fed"},
	{"BZPOPMIN @scores 0", "ZADD @scores 0 fed"},
	{"XREAD COUNT 1 BLOCK 0 STREAMS @answer $", "XADD @answer 1-* f fed"},
	{"XREADGROUP GROUP g w COUNT 1 BLOCK 0 STREAMS @jobs >", "XADD @jobs 1-* f fed"},
}

// beginVariant sets the output limit, and blocks the waiters in their order.
func (s *diffServer) beginVariant(v deepVariant) error {
	if v.outputLimit != "" && s.isMillrace {
		f, err := s.control.Ask("CONFIG", "SET", "client-output-buffer-limit", "normal "+v.outputLimit+" 0 0")
		if err != nil || f.Text != "OK" {
			return errors.Join(fmt.Errorf("CONFIG SET: %v", f), err)
		}
	}
	for i, w := range v.waiters {
		conn := s.conns[deepWaiters+i]
		if _, err := io.WriteString(conn, node.Encode(strings.Fields(w.command)...)); err != nil {
			return err
		}
		blocked, err := conn.pending(func() (bool, error) {
			n, err := s.blockedClients()
			return n == i+1, err
		})
		if !blocked {
			return errors.Join(fmt.Errorf("%s does not block", w.command), err)
		}
	}
	return nil
}

// withWaiters serves all waiters that remain, and appends the reply of each.
func (s *diffServer) withWaiters(lines []string, v deepVariant) ([]string, error) {
	for i, w := range v.waiters {
		if _, err := s.conns[deepFeeder].withReplies(nil, []string{"SELECT 0", w.feed}); err != nil {
			return lines, err
		}
		f, err := s.conns[deepWaiters+i].Next()
		if err != nil {
			return lines, fmt.Errorf("%s: %w", w.command, err)
		}
		lines = append(lines, fmt.Sprintf("a blocked client, %s: %v", w.command, f))
	}
	return lines, nil
}

// abridged replaces the end of a large reply with its checksum.
func abridged(f *resptest.Frame) string {
	text := f.String()
	if len(text) < len(largeValue) {
		return text
	}
	return fmt.Sprintf("%.40s... (%d bytes, checksum %x)", text, len(text), crc32.ChecksumIEEE([]byte(text)))
}
