package differential

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/resp/wire"
)

// deepUnits is the maximum number of units in a deep pipeline.
const deepUnits = 80

// The connections of a deep pipeline's scenario.
const (
	deepSender = iota
	deepFeeder
	deepSubscriber
	deepWaiters // the first of them
)

// partitioning is whether transactions must stay within a hash tag.
type partitioning bool

const (
	onePartition      partitioning = false
	severalPartitions partitioning = true
)

// deepTags are in different partitions, if there are three. In the commands below, @ stands for a tag.
var deepTags = []string{"{a}", "{b}", "{c}"}

// deepPlain holds commands that never block. Their replies reveal the order and number of earlier ones.
var deepPlain = []string{
	"INCR @n", "INCR @n", "GET @n", "APPEND @text %v", "HINCRBY @hash f 1", "LPUSH @n wrong-type",
	"RPUSH @list %v", "RPUSH @list %v %v", "LPOP @list", "LRANGE @list 0 -1", "LLEN @moved",
	"XADD @stream 1-* f %v", "XADD @stream 1-* f %v", "XLEN @stream", "XREVRANGE @stream + - COUNT 1",
	"XREADGROUP GROUP g c COUNT 1 STREAMS @stream >", "XACK @stream g 1-0 1-2 1-3", "XPENDING @stream g",
	"PING", "ECHO %v", "PUBLISH news %v",
}

// deepBlocking holds commands that may block, and for each the command that feeds it. Those without
// one time out.
var deepBlocking = []struct{ command, feed string }{
	{"BLPOP @list 0", "RPUSH @list fed"},
	{"BLPOP @none @list 0", "RPUSH @list fed more"},
	{"BLMOVE @list @moved LEFT RIGHT 0", "RPUSH @list fed"},
	{"BLMOVE @moved @list RIGHT LEFT 0", "RPUSH @moved fed"},
	{"XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS @stream >", "XADD @stream 1-* f fed"},
	{"XREADGROUP GROUP g d BLOCK 0 STREAMS @stream >", "XADD @stream 1-* f fed"},
	{"XREAD COUNT 2 BLOCK 0 STREAMS @stream 0", "XADD @stream 1-* f fed"},
	{"XREAD BLOCK 0 STREAMS @stream $", "XADD @stream 1-* f fed"},
	{"BLPOP @list 0.002", ""},
	{"BLMOVE @list @moved LEFT RIGHT 0.002", ""},
	{"XREADGROUP GROUP g c COUNT 1 BLOCK 1 STREAMS @stream >", ""},
	{"XREAD BLOCK 1 STREAMS @stream $", ""},
}

// deepSetup creates the keys of a tag, and deepState reads them.
var (
	deepSetup = []string{"XGROUP CREATE @stream g 0 MKSTREAM", "SET @n 0"}
	deepState = []string{
		"GET @n", "GET @text", "HGET @hash f", "LRANGE @list 0 -1", "LRANGE @moved 0 -1", "XLEN @stream", "XPENDING @stream g",
	}
)

// deepPipeline is a long pipeline of one connection, in which any command may block.
type deepPipeline struct {
	turn
	proto wire.Proto
	feeds map[int]string // by the index of a command that may block indefinitely
	deepVariant
}

// deepDrawing builds a deepPipeline.
type deepDrawing struct {
	deepPipeline
	r            *rand.Rand
	tag          string
	partitioning partitioning
}

func drawDeep(r *rand.Rand, p partitioning) *deepPipeline {
	d := &deepDrawing{r: r, tag: node.OneOf(r, deepTags...), partitioning: p}
	d.proto = node.OneOf(r, wire.RESP2, wire.RESP3)
	d.feeds = map[int]string{}
	d.deepVariant = drawVariant(r, d.tag)
	wanders := r.IntN(2) == 0
	for range 1 + r.IntN(deepUnits) {
		if wanders && r.IntN(3) == 0 {
			d.tag = node.OneOf(r, deepTags...)
		}
		d.addUnit()
	}
	for range r.IntN(3) {
		d.write = append(d.write, r.Float64())
	}
	slices.Sort(d.write)
	return &d.deepPipeline
}

func (d *deepDrawing) add(line string) {
	var args [][]byte
	for word := range strings.FieldsSeq(strings.ReplaceAll(line, "@", d.tag)) {
		if word == "%v" {
			word = fmt.Sprint("v", len(d.cmds), ".", len(args))
		}
		args = append(args, []byte(word))
	}
	d.cmds = append(d.cmds, clientInput{args: args})
}

func (d *deepDrawing) addUnit() {
	switch n := d.r.IntN(20); {
	case len(d.units) > 0 && d.r.IntN(2) == 0:
		for line := range strings.SplitSeq(node.OneOf(d.r, d.units...), ";") {
			d.add(line)
		}
	case n < 9, d.neverBlocks && n >= 11 && n < 15:
		d.add(node.OneOf(d.r, deepPlain...))
	case n < 11:
		d.add(node.OneOf(d.r, "DBSIZE", "DBSIZE", "SELECT 0", "SELECT 1", "MGET {a}n {b}n {c}n", "NOSUCH"))
	case n < 15:
		b := node.OneOf(d.r, deepBlocking...)
		if b.feed != "" {
			d.feeds[len(d.cmds)] = strings.ReplaceAll(b.feed, "@", d.tag)
		}
		d.add(b.command)
	default:
		d.addTransaction()
	}
}

// addTransaction adds a transaction. It may abort because of WATCH, an invalid command or DISCARD.
func (d *deepDrawing) addTransaction() {
	if d.r.IntN(6) == 0 {
		d.add("WATCH @n")
		d.add(node.OneOf(d.r, "INCR @n", "GET @n"))
	}
	d.add("MULTI")
	for range d.r.IntN(5) {
		switch n := d.r.IntN(20); {
		case n < 3:
			d.add(node.OneOf(d.r, "SELECT 0", "SELECT 1"))
		case n < 4:
			d.add(node.OneOf(d.r, "NOSUCH", "INCR", "MULTI"))
		case n < 6:
			d.add(node.OneOf(d.r, deepBlocking...).command) // does not block here
		case n < 7 && d.partitioning == onePartition:
			d.add(node.OneOf(d.r, "DBSIZE", "MGET {a}n {b}n {c}n"))
		default:
			d.add(node.OneOf(d.r, deepPlain...))
		}
	}
	if d.r.IntN(8) == 0 {
		d.add("DISCARD")
	} else {
		d.add("EXEC")
	}
}

// runDeep runs deep pipelines until the budget of commands is used up, or one shows a difference.
func (p *serverPair) runDeep(first uint64, budget int, partitioning partitioning) {
	p.t.Helper()
	commands, blocked := 0, 0
	for s := first; commands < budget; s++ {
		d := drawDeep(rand.New(rand.NewPCG(s, 9)), partitioning)
		blocks := map[int]bool{}
		want, err := p.theirs.playDeep(d, func(i int, _ []string) (bool, error) {
			waits, err := p.theirs.redisSenderBlocks()
			blocks[i] = waits
			return waits, err
		})
		if err != nil {
			p.t.Fatalf("-seed %d: Redis: %v", s, err)
		}
		got, err := p.ours.playDeep(d, func(i int, lines []string) (bool, error) {
			if !slices.EqualFunc(lines, want[:min(len(lines), len(want))], same) {
				return false, errors.New("not awaited after a difference, because it could block forever")
			}
			if !blocks[i] {
				return false, nil
			}
			blocked++
			return p.ours.senderBlocks()
		})
		if err != nil {
			got = append(got, "then "+err.Error())
		}
		if !slices.EqualFunc(got, want, same) {
			sc := &scenario{protos: []wire.Proto{d.proto}, turns: []turn{d.turn}}
			p.t.Fatalf("-seed %d, a deep pipeline with the blocked clients %v:\n%s\n%s", s, d.waiters, transcript(sc), firstDiff(got, want))
		}
		commands += len(d.cmds)
	}
	p.t.Logf("-seed %d: %d commands in deep pipelines, of which %d were fed", first, commands, blocked)
}

// firstDiff is like formatDiff, but omits most of the lines after the first difference.
func firstDiff(got, want []string) string {
	end := 10
	for i := 0; i < min(len(got), len(want)) && same(got[i], want[i]); i++ {
		end++
	}
	return formatDiff(got[:min(end, len(got))], want[:min(end, len(want))])
}

// playDeep sends a pipeline to the emptied server. It returns a line for each reply, and for the
// state at the end and whenever a command is blocked. blocks reports whether the command with an
// index is blocked, and is called with the lines of all earlier commands.
func (s *diffServer) playDeep(d *deepPipeline, blocks func(int, []string) (bool, error)) (lines []string, err error) {
	if err := s.prepareDeep(d); err != nil {
		return nil, err
	}
	sender := s.conns[deepSender]
	if err := s.write(sender, d.turn); err != nil {
		return nil, err
	}
	if d.halfCloses && s.isMillrace {
		if err := sender.Conn.(*net.TCPConn).CloseWrite(); err != nil {
			return nil, err
		}
	}
	for i, u := range d.cmds {
		waits := false
		if d.feeds[i] != "" {
			if waits, err = blocks(i, lines); err != nil {
				return lines, fmt.Errorf("command %d %q: %w", i, u.args, err)
			}
		}
		if waits {
			lines = append(lines, fmt.Sprintf("command %d %q blocks", i, u.args))
			if lines, err = s.withDeepState(lines); err != nil {
				return lines, err
			}
			// The sender may be in either database, and must not resume between the two writes.
			feed := []string{"MULTI", "SELECT 0", d.feeds[i], "SELECT 1", d.feeds[i], "EXEC"}
			if lines, err = s.conns[deepFeeder].withReplies(lines, feed); err != nil {
				return lines, err
			}
		}
		f, err := sender.Next()
		if err != nil {
			return lines, fmt.Errorf("command %d %q: %w", i, u.args, err)
		}
		lines = append(lines, fmt.Sprintf("command %d %q: %v", i, u.args, abridged(f)))
	}
	if lines, err = s.withDeepState(lines); err != nil {
		return lines, err
	}
	return s.withWaiters(lines, d.deepVariant)
}

func (s *diffServer) prepareDeep(d *deepPipeline) error {
	others := slices.Repeat([]wire.Proto{wire.RESP2}, deepWaiters-1+len(d.waiters))
	if err := s.reset(append([]wire.Proto{d.proto}, others...)); err != nil {
		return err
	}
	if _, err := s.conns[deepFeeder].withReplies(nil, forEachTag(slices.Concat(deepSetup, d.setup))); err != nil {
		return err
	}
	if _, err := s.conns[deepSubscriber].Ask("SUBSCRIBE", "news"); err != nil {
		return err
	}
	return s.beginVariant(d.deepVariant)
}

// senderBlocks waits until the sender has a reply, or the server reports a blocked client.
func (s *diffServer) senderBlocks() (bool, error) {
	return s.conns[deepSender].pending(func() (bool, error) {
		n, err := s.blockedClients()
		return n == 1, err
	})
}

// redisSenderBlocks is like senderBlocks, but returns false if a later command is the blocked one. It
// relies on Redis sending all pending replies before it reads further requests.
func (s *diffServer) redisSenderBlocks() (bool, error) {
	if waits, err := s.senderBlocks(); !waits {
		return false, err
	}
	_, err := s.control.Ask("PING")
	return !s.conns[deepSender].readable(), err
}

// withDeepState appends the values of all keys, and the messages that were published.
func (s *diffServer) withDeepState(lines []string) ([]string, error) {
	lines, err := s.conns[deepFeeder].withReplies(lines, forEachTag(deepState))
	if err != nil {
		return lines, err
	}
	subscriber := s.conns[deepSubscriber]
	_, err = subscriber.Ask("PING") // its reply follows the last message
	lines = append(lines, fmt.Sprint("messages: ", subscriber.Messages))
	subscriber.Messages = nil
	return lines, err
}

// forEachTag repeats commands for each tag, in both databases.
func forEachTag(commands []string) (all []string) {
	for db := range 2 {
		all = append(all, fmt.Sprint("SELECT ", db))
		for _, tag := range deepTags {
			for _, c := range commands {
				all = append(all, strings.ReplaceAll(c, "@", tag))
			}
		}
	}
	return all
}

// withReplies pipelines commands, and appends one line for each reply.
func (d *diffConn) withReplies(lines, commands []string) ([]string, error) {
	var text strings.Builder
	for _, c := range commands {
		text.WriteString(node.Encode(strings.Fields(c)...))
	}
	if _, err := io.WriteString(d, text.String()); err != nil {
		return lines, err
	}
	for _, c := range commands {
		f, err := d.Next()
		if err != nil {
			return lines, fmt.Errorf("%s: %w", c, err)
		}
		lines = append(lines, fmt.Sprintf("another connection, %.100s: %v", c, f))
	}
	return lines, nil
}
