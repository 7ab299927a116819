package commands_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// keysOfEachType has the commands that create a key of each type. m is a member, a field, a group or a consumer in it.
var keysOfEachType = map[string][]string{
	"string": {"SET %s 1"},
	"list":   {"RPUSH %s 1 2 m"},
	"hash":   {"HSET %s m 1 1 2"},
	"set":    {"SADD %s 1 2 m"},
	"zset":   {"GEOADD %s 1 1 m 0 0 1"},
	"hll":    {"PFADD %s m %s"},
	"stream": {"XADD %s 1-0 m 1", "XADD %s 2-0 m 1", "XGROUP CREATE %s m 0", "XREADGROUP GROUP m m COUNT 1 STREAMS %s >"},
}

// callMaker generates random calls from a command's documented arguments. It repeats and reorders options, and uses key names and the
// command's own keywords as values.
type callMaker struct {
	*rand.Rand
	keys     []string
	keywords []string
}

func (m *callMaker) pick(words ...string) string { return words[m.IntN(len(words))] }

func (m *callMaker) learnKeywords(args []commands.Argument) {
	for _, a := range args {
		if a.Token != "" {
			m.keywords = append(m.keywords, a.Token)
		}
		m.learnKeywords(a.Args)
	}
}

func (m *callMaker) sequence(args []commands.Argument) (words []string) {
	var options [][]string
	flush := func() {
		m.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
		words = append(words, slices.Concat(options...)...)
		options = nil
	}
	for _, a := range args {
		if !a.Optional {
			flush()
			words = append(words, m.argument(a)...)
			continue
		}
		for range []int{0, 0, 0, 0, 1, 2}[m.IntN(6)] {
			options = append(options, m.argument(a))
		}
	}
	flush()
	return words
}

func (m *callMaker) argument(a commands.Argument) (words []string) {
	if a.Token != "" {
		words = append(words, a.Token)
	}
	words = append(words, m.value(a)...)
	if a.Multiple && m.IntN(3) == 0 {
		words = append(words, m.value(a)...)
	}
	return words
}

func (m *callMaker) value(a commands.Argument) []string {
	switch {
	case a.Type == "pure-token":
		return nil
	case a.Type == "oneof":
		return m.argument(a.Args[m.IntN(len(a.Args))])
	case a.Type == "block":
		return m.sequence(a.Args)
	case m.IntN(20) == 0:
		return []string{m.pick(m.keywords...)}
	case a.Type == "key":
		return []string{m.pick(m.keys...)}
	case a.Type == "string" || a.Type == "pattern":
		return []string{m.pick("m", "m", "m", "1", "1", "0", "9-0", "-", "+", ">", m.pick(m.keys...))}
	}
	return []string{m.pick("1", "1", "1", "2", "0")}
}

// createKeys flushes the database and creates the keys that want accepts.
func createKeys(a *applier, keys []string, want func(key string) bool) {
	a.do("FLUSHALL")
	for _, key := range keys {
		kind, _, _ := strings.Cut(key, ":")
		for _, command := range keysOfEachType[kind] {
			if want(key) {
				a.do(strings.Fields(strings.ReplaceAll(command, "%s", key))...)
			}
		}
	}
}

// Access control and routing see only the declared keys. So a command must neither change another key nor depend on one.
func TestCommandsTouchOnlyDeclaredKeys(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	t.Parallel()
	a, checked := newApplier(), 0
	eachCommand(func(c *commands.Command) {
		if c.Run == nil || len(c.Keys) == 0 || c.Scripts || c.Has(commands.UsesFieldsets) || c.Name == "watch" { // WATCH returns an internal position
			return
		}
		m := &callMaker{Rand: rand.New(rand.NewPCG(1, uint64(checked))), keywords: []string{"m"}}
		m.learnKeywords(c.Arguments)
		for range 40 + 40*len(m.keywords) {
			kind := typeOfKeys(m, c)
			m.keys = []string{kind + ":a", kind + ":b", kind + ":c", "missing"}
			args := append(strings.Split(c.FullName(), "|"), m.sequence(c.Arguments)...)
			if problem := touchesOthers(a, m.keys, args); problem != "" {
				t.Errorf("%s: %s", strings.Join(args, " "), problem)
				break
			}
		}
		checked++
	})
	if checked < 150 {
		t.Errorf("only %d commands were checked", checked)
	}
}

func typeOfKeys(m *callMaker, c *commands.Command) string {
	switch c.Group {
	case "string", "list", "hash", "set", "stream":
		return c.Group
	case "bitmap":
		return "string"
	case "sorted-set", "geo":
		return "zset"
	case "hyperloglog":
		return "hll"
	case "queue":
		return "stream"
	}
	return m.pick("string", "list", "set", "stream")
}

// touchesOthers runs a command twice, with all keys and with only the declared ones, and describes how it used any other key.
func touchesOthers(a *applier, keys, args []string) string {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	c, err := a.table.Find(words)
	if err != nil || c.Check != nil && c.Check(words) != nil {
		return ""
	}
	var declared []string
	for _, name := range commands.Names(new(commands.Keys).Of(c, words), words) {
		declared = append(declared, string(name))
	}
	isDeclared := func(key string) bool { return slices.Contains(declared, key) }
	others := slices.DeleteFunc(slices.Concat(keys, args), isDeclared)
	contents := func() (all []string) {
		for _, key := range others {
			all = append(all, a.do("DUMP", key)+a.do("PEXPIRETIME", key))
		}
		return all
	}
	run := func() string {
		a.index = 1 << 20 // random numbers are derived from the index
		return a.do(args...)
	}

	createKeys(a, keys, func(string) bool { return true })
	before := contents()
	reply := run()
	for i, after := range contents() {
		if after != before[i] {
			return "changes the undeclared key " + others[i]
		}
	}
	createKeys(a, keys, isDeclared)
	if alone := run(); alone != reply && (c.Patterns == nil || len(c.Patterns(words)) == 0) {
		return "reads an undeclared key: it replies " + reply + ", and without such keys " + alone
	}
	return ""
}
