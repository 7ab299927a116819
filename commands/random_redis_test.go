package commands_test

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// keyGrammar makes commands on keys and strings.
var keyGrammar = commandstest.Grammar{Shapes: commandstest.KeyShapes, Holes: commandstest.KeyHoles}

func TestRandomKeysAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine runs the commands")
	compareRandomly(t, &keyGrammar)
}

func TestRandomSortedSetsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.SortedSets)
}

func TestRandomHashesAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Hashes)
}

func TestRandomListsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Lists)
}

func TestRandomBitsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Bits)
}

func TestRandomGeoAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Geo)
}

func TestRandomSetsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Sets)
}

func TestRandomSortsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareRandomly(t, &commandstest.Sorts)
}

// unorderedCommands are commands whose replies have no order in Redis.
var unorderedCommands = []string{"HGETALL", "HKEYS", "HVALS", "HSCAN", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SSCAN", "ZSCAN"}

// setEncodings are the encodings of sets, smallest first. In Redis a set that shrinks keeps its encoding, and 7.0 has no listpack
// sets.
var setEncodings = []any{"intset", "listpack", "hashtable"}

// isUnordered reports whether the order of the reply is unspecified in Redis. That includes ties in SORT with BY and ALPHA.
func isUnordered(words []string) bool {
	return slices.Contains(unorderedCommands, words[0]) || words[0] == "SORT_RO" && slices.Contains(words, "BY") && slices.Contains(words, "ALPHA")
}

// sortAll sorts the strings in a reply.
func sortAll(reply any) {
	list, _ := reply.([]any)
	for _, e := range list {
		sortAll(e)
	}
	slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
}

// compareRandomly checks that random commands get exactly the same replies as from a real Redis. It reports a difference with all
// commands since the databases were last empty.
func compareRandomly(t *testing.T, grammar *commandstest.Grammar) {
	redis := &realRedis{t, redistest.Dial(t)}
	s := newSeed(t)
	r := rand.New(rand.NewPCG(s, 3))
	core := commandstest.NewCore()
	var conn commandstest.Conn
	var history []string
	for i := range *randomCommands / 4 {
		if i%100 == 0 {
			redis.do("FLUSHALL")
			redis.do("SELECT", "0")
			conn, _ = core.Reset(wire.RESP2)
			history = nil
		}
		words := texts(grammar.Draw(r))
		if r.IntN(20) == 0 {
			words = texts((&commandstest.Grammar{Shapes: drawShapes, Holes: grammar.Holes}).Draw(r))
		}
		history = append(history, fmt.Sprintf("%.300q", words))
		got := replyOf(t, conn, words)
		want := redis.doOrFollow(words, got)
		if isUnordered(words) {
			sortAll(got)
			sortAll(want)
		}
		if words[0] == "OBJECT" && slices.Contains(setEncodings, got) && slices.Index(setEncodings, got) < slices.Index(setEncodings, want) {
			continue
		}
		if !reflect.DeepEqual(got, want) {
			for _, line := range history {
				t.Log(line)
			}
			t.Fatalf("%.300q\n got %#v\nwant %#v", words, got, want)
		}
	}
}

func texts(args [][]byte) []string {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	return words
}

// replyOf runs a command in this process, and returns its reply as parseReply does.
func replyOf(t *testing.T, conn commandstest.Conn, words []string) any {
	t.Helper()
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	reply, err := conn.Do(args)
	if err != nil {
		t.Fatalf("%q: %v", words, err)
	}
	return parseReply(t, bufio.NewReader(bytes.NewReader(reply)))
}
