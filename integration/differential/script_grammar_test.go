package differential

import (
	"crypto/sha1"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands/commandstest"
)

// scriptFamily runs scripts: new ones, and a few repeated ones so that some EVALSHA calls succeed.
var scriptFamily = &commandstest.Grammar{
	Shapes: []string{"EVAL %L 1 %k %v", "EVAL %L 1 %k %v", "EVAL %L 1 %k %v", "EVAL %L 2 %k %s %v %v", "EVAL %L %n %k %v", "EVAL_RO %L 1 %k %v", "EVAL %F 1 %k %v", "EVALSHA %H 1 %k %v", "EVALSHA %H 1 %k %v",
		"EVALSHA_RO %H 1 %k %v", "SCRIPT LOAD %F", "SCRIPT EXISTS %H %H", "SCRIPT FLUSH", "SCRIPT FLUSH ASYNC", "SCRIPT FLUSH FOO", "SCRIPT FOO", "SCRIPT KILL"},
	Holes: diffHoles, Cut: 60, Odd: 60,
	Made: map[byte]func(*rand.Rand) string{
		'L': drawScript,
		'F': func(r *rand.Rand) string { return scriptsAgain[r.IntN(len(scriptsAgain))] },
		'H': func(r *rand.Rand) string {
			return fmt.Sprintf("%x", sha1.Sum([]byte(scriptsAgain[r.IntN(len(scriptsAgain))])))
		},
	},
}

var scriptsAgain = []string{
	"if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0",
	"return redis.call('GET', KEYS[1])",
	"local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIREAT', KEYS[1], 4000000000) end return n",
	"return {KEYS[1], ARGV}",
	"return nil +",
}

// inScript holds the commands that scripts call. Their replies depend only on earlier commands, because a script could hide a time
// value from the rules in differences_test.go.
var inScript = &commandstest.Grammar{
	Shapes: append(slices.DeleteFunc(slices.Clone(commandstest.KeyShapes), func(shape string) bool {
		return shape[0] == 'X' || strings.Contains(shape, "EXPIRETIME") || strings.HasPrefix(shape, "OBJECT")
	}), "XADD %s %i f v", "XLEN %s", "XDEL %s %i", "XTRIM %s MAXLEN %m", "XGROUP CREATE %s %g 0", "XACK %s %g %i", "PING", "ECHO %v", "FOO %v", "EVAL x 0", "MULTI", "SUBSCRIBE ch"),
	Holes: withExpressions(diffHoles), Cut: 60, Odd: 60,
}

// collectionsInScript are commands on collections that scripts call.
var collectionsInScript = []*commandstest.Grammar{
	scripted(commandstest.Lists), scripted(commandstest.Hashes), scripted(commandstest.Sets), scripted(commandstest.SortedSets), scripted(commandstest.Sorts),
}

// scripted returns the grammar without commands that are too long for a line of Lua, or whose replies may differ.
func scripted(g commandstest.Grammar) *commandstest.Grammar {
	g = *unblocked(g) // 7.0 forbids these in scripts
	g.Shapes = slices.DeleteFunc(g.Shapes, func(shape string) bool {
		words := strings.Fields(shape)
		return len(words) > 20 || slices.Contains(strings.Fields(freeOrder+" object"), strings.ToLower(words[0])) || strings.HasPrefix(shape, "SORT_RO") && strings.Contains(shape, "BY")
	})
	g.Holes = withExpressions(g.Holes)
	return &g
}

// expressionMark is the prefix of Lua expressions that may fill the placeholders of a command in a script.
const expressionMark = "\x00="

func withExpressions(holes map[byte][]string) map[byte][]string {
	all := maps.Clone(holes)
	for hole, expressions := range map[byte]string{'k': "KEYS[1] say(a)", 's': "KEYS[1] say(b)", 'v': "ARGV[1] say(a) say(b) n t[1]", 'm': "n #t"} {
		for expression := range strings.FieldsSeq(expressions) {
			all[hole] = append(slices.Clip(all[hole]), expressionMark+expression)
		}
	}
	return all
}

// scriptPrelude starts every script. say converts any value to a canonical string, independent of key order, and call returns only the
// text of an error. No script therefore depends on table order, or on fields that only Redis has.
const scriptPrelude = `local function say(v) if type(v) ~= "table" then return tostring(v) end local all = {}
for k, x in pairs(v) do all[#all + 1] = say(k) .. "=" .. say(x) end table.sort(all) return "{" .. table.concat(all, " ") .. "}" end
local function call(...) local r = redis.pcall(...) if type(r) == "table" then return r.err or r end return r end
local a, b, n, t = KEYS[1], ARGV[1], 3, {1, "x"}
`

// scriptWriter generates a script. The script's variables are a and b of any type, the integer n, and the table t.
type scriptWriter struct {
	*rand.Rand
	strings.Builder
}

func drawScript(r *rand.Rand) string {
	w := &scriptWriter{Rand: r}
	w.WriteString(scriptPrelude)
	for range 1 + w.IntN(5) {
		w.statement(2)
	}
	fmt.Fprintf(w, "return %s", w.one(w.value(2), "a", "b", "n", "t", "say(t)", "say(a)", "{a, b, n}", "{a, {b, t}}", w.command("redis.call"), w.command("redis.pcall"),
		"redis.status_reply(say(a))", "redis.error_reply(say(b))", "{ok = a}", "{err = b}", "#t, a"))
	return w.String()
}

func (w *scriptWriter) one(texts ...string) string { return texts[w.IntN(len(texts))] }

func (w *scriptWriter) statement(deep int) {
	kind := w.IntN(12)
	if deep == 0 {
		kind = w.IntN(8)
	}
	switch kind {
	case 0, 1, 2:
		fmt.Fprintf(w, "%s = %s", w.one("a", "b", "t.x", "t[#t + 1]"), w.value(2))
	case 3:
		fmt.Fprintf(w, "n = %s", w.number())
	case 4, 5, 6:
		w.WriteString(w.command("redis.call"))
	case 7:
		w.WriteString(w.one("table.insert(t, 1, a)", "table.remove(t)", "a, b = b, a", "error((say(a):gsub('%c', '?')))", "assert(a, 'no a')", "redis.call('PUBLISH', 'ch', say(b))"))
	case 8, 9:
		fmt.Fprintf(w, "if %s then ", w.one("a", "a == b", "a ~= false", "n > 2", "t.x", "a < b", "type(a) == 'table'"))
		w.statement(deep - 1)
		w.WriteString("else ")
		w.statement(deep - 1)
		w.WriteString("end")
	case 10:
		fmt.Fprintf(w, "for i = 1, %d do ", 1+w.IntN(3))
		w.statement(deep - 1)
		w.WriteString("end")
	default:
		w.WriteString("t.ok, a = pcall(function() ")
		w.statement(deep - 1)
		w.WriteString("return b end)")
	}
	w.WriteByte('\n')
}

// number returns an integer expression. Redis 7.0 formats non-integers with 17 digits when it passes them to a command.
func (w *scriptWriter) number() string {
	return w.one("0", "7", "-1", "n + 1", "n - 2", "n % 3", "#t", "#say(a)", "bit.band(n, 6)", "bit.lshift(n, 2)", "bit.bnot(n)", "bit.bxor(n, 255)", "struct.size('>i4b')", "math.max(n, 2)", "math.floor(n / 2)")
}

// value returns an expression for anything except t, so that no table contains itself.
func (w *scriptWriter) value(deep int) string {
	if deep == 0 {
		return w.one("a", "b", "n", "t[1]", "t[#t]", "t.x", "KEYS[2]", "ARGV[2]", "nil", "true", "false", "0.5", "''", "'10'", "'a,b'", w.number())
	}
	v := w.value(deep - 1)
	switch w.IntN(10) {
	case 0, 1, 2:
		return w.command(w.one("call", "call", "redis.call"))
	case 3:
		return fmt.Sprintf(w.one("say(%s):upper()", "say(%s):sub(2, -2)", "say(%s):rep(2)", "say(%s):gsub('%%%%w', '<%%%%0>')", "say(%s):find('a')", "say(%s):byte(1, 3)", "string.format('%%%%5s|%%%%-4s', n, say(%s))", "say(%s):match('(%%%%a*)(%%%%d*)')"), v)
	case 4:
		return fmt.Sprintf(w.one("%s .. say(b)", "%s + 1", "%s == b", "not %s", "say(%s) .. n", "tonumber(%s)", "type(%s)", "(%s or 'none')", "{%s, n}", "{x = %s}", "#%s"), v)
	case 5:
		return fmt.Sprintf(w.one("cjson.encode({say(%s), n, true})", "cjson.encode({x = %s})", "cjson.decode(cjson.encode({%s}))", "cjson.decode(%s)", "cjson.encode(%s)"), v)
	case 6:
		return fmt.Sprintf(w.one("cmsgpack.pack(%s)", "cmsgpack.unpack(cmsgpack.pack({%s, n}))", "cmsgpack.unpack(%s)", "cmsgpack.pack(n, say(%s))"), v)
	case 7:
		return fmt.Sprintf(w.one("struct.pack('>I2s', 258, say(%s))", "struct.unpack('s', struct.pack('s', say(%s)))", "struct.unpack('<i2', say(%s))", "struct.pack('Bc0', #say(%s), 'abc')"), v)
	case 8:
		return w.one("bit.tohex(n)", "bit.tobit(n + 2^31)", "redis.sha1hex(say(a))", "table.concat(t, ',')", "select('#', unpack(t))", "say(t)")
	}
	return v
}

// command returns a call of a random command.
func (w *scriptWriter) command(function string) string {
	from := inScript
	if w.IntN(2) == 0 {
		from = collectionsInScript[w.IntN(len(collectionsInScript))]
	}
	var words []string
	for _, arg := range from.Draw(w.Rand) {
		word, ok := strings.CutPrefix(string(arg), expressionMark)
		if !ok {
			word = luaText(word)
		}
		words = append(words, word)
	}
	return fmt.Sprintf("%s(%s)", function, strings.Join(words, ", "))
}

// luaText returns s as a Lua string literal.
func luaText(s string) string {
	var b strings.Builder
	b.WriteByte('\'')
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03d`, c)
		} else {
			b.WriteByte(c)
		}
	}
	b.WriteByte('\'')
	return b.String()
}
