package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/resp/wire"
)

// scenario is a list of turns on an empty server. In each turn one connection sends a pipeline, split over several writes.
type scenario struct {
	protos []wire.Proto // protocol of each connection
	turns  []turn
}

// turn is one pipeline from one connection.
type turn struct {
	conn  int
	cmds  []clientInput
	write []float64 // offsets at which the bytes are split, as fractions of their length
}

// clientInput is one command, or bytes that are not a valid command.
type clientInput struct {
	args [][]byte
	raw  string // used instead of args: an inline command, or a protocol violation
	ends bool   // the server closes the connection
}

// clientHole is a placeholder in an argument for a client ID, which the server assigns.
const clientHole = "%client"

// bytes returns the input in wire format. ids holds the client IDs of the connections.
func (i clientInput) bytes(ids []string) string {
	if i.raw != "" {
		return i.raw
	}
	b := wire.AppendArray(nil, len(i.args))
	for _, a := range i.args {
		if n, ok := strings.CutPrefix(string(a), clientHole); ok {
			a = []byte(ids[int(n[0]-'0')%len(ids)])
		}
		b = wire.AppendBulk(b, a)
	}
	return string(b)
}

// diffHoles holds the values for the placeholders in command shapes. There are few names, so that commands often use the same key.
var diffHoles = map[byte][]string{
	'k': {"a", "a", "b", "c", "s", "s", "t"}, 's': {"s", "s", "s", "t", "a"},
	'v': commandstest.KeyHoles['v'], 'n': commandstest.KeyHoles['n'], 'f': commandstest.KeyHoles['f'],
	'd': {"0", "0", "1", "1", "2", "16", "-1", "x"},
	'g': {"g", "g", "h", "nog"}, 'o': {"x", "x", "y"},
	'i': {"0", "1", "1-0", "1-1", "2-0", "2-1", "3", "3-2", "5-0", "7", "7-7", "9-9", "12-0"}, 'r': {"-", "+", "(3", "2", "5-0", "(1-1"},
	'm': {"0", "1", "2", "3", "5", "100", "-1"},
	'N': {"0", "-1", "x", "", "1.5", "9223372036854775807", "-9223372036854775808"}, 'M': {"1", "2", "3", "5"}, 'h': {"ch", "ch", "news", "n"}, 'p': {"ch*", "n*", "*", "[cn]*", "news"},
	'C': {clientHole + "0", clientHole + "1", clientHole + "2", clientHole + "3"},
}

func grammar(shapes ...string) *commandstest.Grammar {
	return &commandstest.Grammar{Shapes: shapes, Holes: diffHoles, Cut: 60, Odd: 40}
}

// uncut returns a grammar that never truncates commands. It is for commands that reveal server-specific state if arguments are
// omitted.
func uncut(shapes ...string) *commandstest.Grammar {
	g := grammar(shapes...)
	g.Cut = 0
	return g
}

// family is a group of commands with its selection weight.
type family struct {
	weight int
	*commandstest.Grammar
}

// families holds the commands that Millrace shares with Redis 7.0. Commands that depend on the clock or on randomness are either
// excluded or have their replies blanked by the rules in differences_test.go.
var families = append([]family{
	{30, &commandstest.Grammar{Shapes: commandstest.KeyShapes, Holes: diffHoles, Cut: 60, Odd: 60}},
	{30, grammar("XADD %s %i f v", "XADD %s %i f v g w", "XADD %s * f v", "XADD %s 5-* f v", "XADD %s NOMKSTREAM MAXLEN %M %i f v", "XADD %s MAXLEN = %M %i f v", "XADD %s MINID %i %i f v",
		"XLEN %s", "XRANGE %s %r %r", "XRANGE %s %r %r COUNT %m", "XREVRANGE %s %r %r COUNT %m", "XDEL %s %i", "XDEL %s %i %i", "XTRIM %s MAXLEN %m", "XTRIM %s MINID %i",
		"XREAD COUNT %m STREAMS %s %s %i %i", "XREAD STREAMS %s %i", "XREAD STREAMS %s $", "XSETID %s 20-0 ENTRIESADDED 30 MAXDELETEDID 2-0")},
	{30, grammar("XGROUP CREATE %s %g %i", "XGROUP CREATE %s %g 0 MKSTREAM", "XGROUP CREATE %s %g $ MKSTREAM ENTRIESREAD %m", "XGROUP SETID %s %g %i", "XGROUP DESTROY %s %g",
		"XGROUP CREATECONSUMER %s %g %o", "XGROUP DELCONSUMER %s %g %o", "XREADGROUP GROUP %g %o COUNT %m STREAMS %s >", "XREADGROUP GROUP %g %o STREAMS %s %s > >",
		"XREADGROUP GROUP %g %o NOACK STREAMS %s >", "XREADGROUP GROUP %g %o STREAMS %s %i", "XREADGROUP GROUP %g %o COUNT 2 STREAMS %s 0", "XACK %s %g %i", "XACK %s %g %i %i",
		"XPENDING %s %g", "XPENDING %s %g %r %r %m", "XPENDING %s %g - + 10 %o", "XPENDING %s %g IDLE 9999999 - + 10", "XCLAIM %s %g %o 0 %i %i", "XCLAIM %s %g %o 0 %i FORCE", "XCLAIM %s %g %o 0 %i JUSTID",
		"XCLAIM %s %g %o 0 %i RETRYCOUNT %m LASTID %i", "XCLAIM %s %g %o 9999999 %i", "XAUTOCLAIM %s %g %o 0 %i COUNT %m", "XAUTOCLAIM %s %g %o 0 0 JUSTID", "XAUTOCLAIM %s %g %o 9999999 0",
		"XINFO GROUPS %s", "XINFO CONSUMERS %s %g", "XINFO STREAM %s", "XINFO STREAM %s FULL", "XINFO STREAM %s FULL COUNT %m")},
	{10, grammar("EXPIRE %k 500000", "EXPIRE %k 500000 NX", "EXPIRE %k 500000 XX", "PEXPIRE %k 500000000", "SET %k %v EX 500000", "SETEX %k 500000 %v", "PSETEX %k 500000000 %v", "GETEX %k PX 500000000",
		"TTL %k", "PTTL %k", "EXPIRETIME %k", "EXPIRE %k -1", "EXPIREAT %k 1", "EXPIRE %k %N", "PEXPIREAT %k %n GT", "EXPIREAT %k 4000000000 %v", "EXPIREAT %k 4000000000 NX GT", "EXPIREAT %k 4000000000 XX GT",
		"SET %k %v PXAT 1", "RESTORE %k 0 x ABSTTL", "RESTORE %k -1 x")},
	{25, grammar("MULTI", "MULTI", "EXEC", "EXEC", "EXEC", "DISCARD", "WATCH %k", "WATCH %k", "WATCH %k %k %s", "UNWATCH", "EXEC x", "MULTI x", "DISCARD x", "WATCH")},
	{10, grammar("SUBSCRIBE %h", "SUBSCRIBE %h %h", "PSUBSCRIBE %p", "PSUBSCRIBE %p %p", "SSUBSCRIBE %h", "UNSUBSCRIBE", "UNSUBSCRIBE %h", "PUNSUBSCRIBE", "PUNSUBSCRIBE %p", "SUNSUBSCRIBE %h %h", "SUNSUBSCRIBE",
		"RESET", "RESET", "RESET", "PUBSUB CHANNELS", "PUBSUB CHANNELS %p", "PUBSUB NUMSUB %h %h", "PUBSUB NUMPAT", "PUBSUB SHARDNUMSUB %h", "PUBSUB SHARDCHANNELS", "PUBSUB FOO", "PING", "PING m")},
	{12, scriptFamily},
	{8, &commandstest.Bits},
	{12, grammar("PUBLISH %h %v", "PUBLISH %h %v", "PUBLISH %h %v", "SPUBLISH %h %v")},
	{10, grammar("SELECT %d", "SELECT 0", "SELECT 0", "SWAPDB %d %d", "MOVE %k %d", "COPY %k %k DB %d", "FLUSHDB", "FLUSHALL", "FLUSHALL ASYNC", "FLUSHDB FOO", "KEYS *", "KEYS %p", "SCAN 0 COUNT 1000", "SCAN 0 COUNT 1000 MATCH ?",
		"SCAN 0 COUNT 1000 TYPE stream", "SCAN x", "SCAN 0 COUNT 0", "RANDOMKEY", "TYPE %k", "TOUCH %k %k", "OBJECT ENCODING %k", "OBJECT REFCOUNT %k", "OBJECT FREQ %k", "OBJECT FOO %k", "OBJECT IDLETIME %k")},
	{8, uncut("CLIENT ID", "CLIENT SETNAME %h", "CLIENT SETNAME %v", "CLIENT GETNAME", "CLIENT UNBLOCK %C", "CLIENT UNBLOCK %C ERROR", "CLIENT UNBLOCK %C TIMEOUT", "CLIENT UNBLOCK %v", "CLIENT FOO", "CLIENT", "CLIENT NO-EVICT on",
		"CLIENT GETREDIR", "CLIENT REPLY FOO", "CLIENT KILL ID 0", "CLIENT PAUSE -1", "PING", "PING %v", "ECHO %v", "ECHO", "HELLO 3", "HELLO 2", "HELLO 4", "HELLO x", "HELLO 3 FOO", "HELLO 3 SETNAME %h", "HELLO", "AUTH x", "AUTH default x",
		"RESET", "COMMAND GETKEYS SET a b", "COMMAND INFO GET x", "WAIT 0 0", "WAIT x 0", "WAIT 0 -1", "NOSUCH %v %v", "GET|x", "QUITE", "CONFIG GET nosuch", "CONFIG GET databases", "CONFIG SET nosuch x", "LASTSAVE x", "DEBUG", "TIME x",
		"SLOWLOG FOO", "SLOWLOG GET -2", "MEMORY USAGE nosuch", "MEMORY USAGE nosuch SAMPLES -1", "LATENCY FOO", "ACL WHOAMI", "ACL CAT foo", "READONLY", "CLUSTER INFO", "SAVE x", "BGSAVE FOO", "INFO nosuch")},
}, collectionFamilies...)

// collectionFamilies are the commands on lists, hashes, sets and sorted sets.
var collectionFamilies = []family{
	{15, unblocked(commandstest.Lists)}, {15, unblocked(commandstest.Hashes)}, {15, unblocked(commandstest.Sets)}, {15, unblocked(commandstest.SortedSets)}, {15, unblocked(commandstest.Sorts)},
}

// unblocked returns the grammar without blocking commands.
func unblocked(g commandstest.Grammar) *commandstest.Grammar {
	g.Shapes = slices.DeleteFunc(slices.Clone(g.Shapes), func(shape string) bool { return shape[0] == 'B' })
	return &g
}

// blocking holds the commands that may block until another connection writes. No XREAD names a key twice, because 7.0 would then block
// with only the first of its IDs, whereas 7.2 re-executes the whole command.
var blocking = grammar("XREAD BLOCK 0 STREAMS %s $", "XREAD BLOCK 0 COUNT 1 STREAMS s t %i $", "XREADGROUP GROUP %g %o BLOCK 0 STREAMS %s >", "XREADGROUP GROUP %g %o BLOCK 0 COUNT 2 STREAMS t s > >",
	"XREAD BLOCK 1 STREAMS %s $", "XREADGROUP GROUP %g %o BLOCK 1 STREAMS %s >", "XREAD BLOCK -1 STREAMS %s $", "XREAD BLOCK x STREAMS %s $", "XREADGROUP GROUP %g %o BLOCK 0 STREAMS %s 0",
	"BLPOP %k %k 0", "BRPOP %k 0", "BLMOVE %k %k LEFT RIGHT 0", "BRPOPLPUSH %k %k 0", "BLMPOP 0 2 %k %k RIGHT COUNT %m", "BZPOPMIN %k %k 0", "BZPOPMAX %k 0", "BZMPOP 0 2 %k %k MIN COUNT %m", "BLPOP %k -1")

// inlines holds requests that are not RESP arrays. endings holds protocol errors that close the connection.
var inlines = []string{"PING\r\n", "  GET   a\n", "set b \"x y\"\r\n", "\r\n", "*0\r\n", "*-1\r\n", "GET 'a'\r\n", "ECHO \"\\x41\\n\"\r\n"}

var endings = []string{"*x\r\n", "*1\r\nPING\r\n", "*1\r\n$x\r\n", "*1\r\n$-1\r\n", "*01\r\n", "*1\r\n$600000000\r\n", "GET \"a\r\n", "*2147483648\r\n", severed[0], severed[1], "QUIT\r\n", "*3\r\n$3\r\nSET\r\n+a\r\n"}

// severed holds requests that close the connection immediately. Unsent replies may be lost.
var severed = []string{"POST / HTTP/1.1\r\n", "Host: a\r\n"}

// drawScenario generates a random scenario of about n commands.
func drawScenario(r *rand.Rand, from []family, n int) *scenario {
	sc := &scenario{}
	for range 3 + r.IntN(3) {
		sc.protos = append(sc.protos, []wire.Proto{wire.RESP2, wire.RESP3}[r.IntN(2)])
	}
	for n > 0 {
		t := turn{conn: r.IntN(len(sc.protos)), cmds: drawPipeline(r, from)}
		for range r.IntN(6) {
			t.write = append(t.write, r.Float64())
		}
		slices.Sort(t.write)
		n -= len(t.cmds)
		sc.turns = append(sc.turns, t)
	}
	return sc
}

func drawPipeline(r *rand.Rand, from []family) (cmds []clientInput) {
	if r.IntN(40) == 0 {
		return drawSilence(r, from[0])
	}
	for range 1 + r.IntN(8) {
		cmds = append(cmds, clientInput{args: drawCommand(r, from)})
	}
	switch n := r.IntN(100); {
	case n < 10:
		// A blocking command goes last, because it delays all later commands.
		cmds = append(cmds, clientInput{args: shareable(func() [][]byte { return blocking.Draw(r) })})
	case n < 14:
		i := r.IntN(len(cmds) + 1)
		cmds = slices.Insert(cmds, i, drawInline(r))
	case n < 16:
		end := clientInput{raw: endings[r.IntN(len(endings))], ends: true}
		if slices.Contains(severed, end.raw) {
			return []clientInput{end}
		}
		cmds = append(cmds, end)
	}
	return cmds
}

func drawInline(r *rand.Rand) clientInput {
	raw := inlines[r.IntN(len(inlines))]
	args, err := commandstest.SplitArgs(strings.ReplaceAll(strings.TrimSpace(raw), "'", `"`))
	if err != nil {
		panic(fmt.Sprintf("%q: %v", raw, err))
	}
	if len(args) > 0 && args[0][0] == '*' {
		args = nil
	}
	return clientInput{raw: raw, args: args}
}

// drawSilence returns a pipeline with replies turned off, for one command or for many. The connection is reset first, because the test
// cannot attribute missing replies inside a transaction.
func drawSilence(r *rand.Rand, plain family) []clientInput {
	words := func(s string) clientInput {
		args, _ := commandstest.SplitArgs(s)
		return clientInput{args: args}
	}
	if r.IntN(2) == 0 {
		return []clientInput{words("RESET"), words("CLIENT REPLY SKIP"), {args: plain.Draw(r)}, {args: plain.Draw(r)}}
	}
	cmds := []clientInput{words("RESET"), words("CLIENT REPLY OFF")}
	for range r.IntN(5) {
		cmds = append(cmds, clientInput{args: plain.Draw(r)})
	}
	return append(cmds, words("CLIENT REPLY ON"), words("HELLO 3"))
}

type newerForm struct {
	why     string
	matches func(name string, args [][]byte) bool
}

// newer lists the command forms that Redis 7.0 lacks or handles incorrectly, each with the reason why Millrace is right. They are
// never generated.
var newer = []newerForm{
	{"XREAD takes + for the last entry since 7.4", func(name string, args [][]byte) bool {
		return name == "xread" && slices.ContainsFunc(args, func(a []byte) bool { return string(a) == "+" })
	}},
	{"SCAN refuses a negative cursor since 7.4", func(name string, args [][]byte) bool {
		return name == "scan" && len(args) > 1 && strings.HasPrefix(string(args[1]), "-")
	}},
	{"in Redis the pattern * does not match the empty name of a channel, only as a whole pattern of KEYS", func(name string, args [][]byte) bool {
		return (strings.HasSuffix(name, "subscribe") || strings.HasSuffix(name, "publish")) && slices.ContainsFunc(args, func(a []byte) bool { return len(a) == 0 })
	}},
}

// shareable calls draw until it returns a command that is not listed in newer.
func shareable(draw func() [][]byte) [][]byte {
	for {
		args := draw()
		name := strings.ToLower(string(args[0]))
		if !slices.ContainsFunc(newer, func(n newerForm) bool { return n.matches(name, args) }) {
			return args
		}
	}
}

func drawCommand(r *rand.Rand, from []family) [][]byte {
	return shareable(func() [][]byte { return drawAny(r, from) })
}

func drawAny(r *rand.Rand, from []family) [][]byte {
	sum := 0
	for _, f := range from {
		sum += f.weight
	}
	n := r.IntN(sum)
	for _, f := range from {
		if n < f.weight {
			return f.Draw(r)
		}
		n -= f.weight
	}
	panic("unreachable")
}

// shared returns the families without the commands that only one of the two servers supports.
func shared(a, b *diffConn) (both []family, err error) {
	for _, f := range families {
		g := *f.Grammar
		g.Shapes = nil
		for _, shape := range f.Shapes {
			var known [2]string
			for i, s := range []*diffConn{a, b} {
				if known[i], err = s.commandInfo(strings.Fields(shape)); err != nil {
					return nil, err
				}
			}
			if known[0] == known[1] {
				g.Shapes = append(g.Shapes, shape)
			}
		}
		both = append(both, family{f.weight, &g})
	}
	return both, nil
}

// commandInfo returns what a server reports about a command, and about its subcommand if it has one.
func (d *diffConn) commandInfo(words []string) (string, error) {
	names := []string{"COMMAND", "INFO", words[0]}
	if len(words) > 1 {
		names = append(names, words[0]+"|"+words[1])
	}
	f, err := d.Ask(names...)
	if err != nil {
		return "", err
	}
	known := ""
	for _, c := range f.List {
		known += fmt.Sprint(!c.Null)
	}
	return known, nil
}
