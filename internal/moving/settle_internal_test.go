package moving

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/integration/node"
)

func TestMain(m *testing.M) { os.Exit(node.Tests{M: m}.Run()) }

// settling returns a loader for a new node, a function that plays commands of a Redis there, and one that asks the node for a number.
func settling(t *testing.T) (l *Loader, play func(...string), ask func(string) int64) {
	conn, err := redis.Dial("tcp", node.Standalone(t))
	if err != nil {
		t.Fatal(err)
	}
	l = NewLoader(conn, false)
	t.Cleanup(func() { l.Close(); _ = conn.Close() })
	p := &player{to: l, hooks: hooks{refused: func(_ played, err error) error { return err }}}
	play = func(lines ...string) {
		for _, line := range lines {
			if err := p.play(bytes.Fields([]byte(line))); err != nil {
				t.Fatal(err)
			}
		}
	}
	return l, play, func(line string) (n int64) {
		words := strings.Fields(line)
		if err := l.ask(func(reply any) error { n, _ = reply.(int64); return nil }, words[0], toAny(words[1:])...); err != nil {
			t.Fatal(err)
		}
		return n
	}
}

// Keys that live long are settled before the change, and all others in it, whatever has happened to them in between.
func TestEachKeyIsSettledInTheEnd(t *testing.T) {
	for name, between := range map[string][]string{
		"stays":    {"SET other v EX 7200"},
		"renamed":  {"RENAME short other"},
		"copied":   {"COPY short other"},
		"queued":   {"EXEC"},
		"moved":    {"SELECT 1", "SET other v EX 7200", "MOVE other 0", "SELECT 0"},
		"exchange": {"SELECT 1", "SET other v EX 7200", "SWAPDB 0 1", "SELECT 0"},
	} {
		t.Run(name, func(t *testing.T) {
			l, play, ask := settling(t)
			play("SET long v EX 7200", "SET short v EX 119")
			if name == "queued" {
				play("MULTI", "SET other v EX 7200")
			}
			if err := l.settleEarly(); err != nil {
				t.Fatal(err)
			}
			if long, short := ask("PTTL long"), ask("PTTL short"); long >= far || short < far {
				t.Errorf("before the change the keys live for %d and %d ms", long, short)
			}
			play(between...)
			if err := errors.Join(l.settleLast(), l.use(0)); err != nil {
				t.Fatal(err)
			}
			if other, short := ask("TTL other"), ask("TTL short"); other <= 0 || other > 7200 || short > 119 {
				t.Errorf("after the change the keys live for %d and %d s", other, short)
			}
		})
	}
}

// A settled key may expire while a command that prolongs it is on its way.
func TestChangeThatComesTooLateFails(t *testing.T) {
	l, play, _ := settling(t)
	play("SET long v EX 600")
	if err := l.settleEarly(); err != nil {
		t.Fatal(err)
	}
	l.postponed.until -= time.Hour.Milliseconds() // as if that time had passed
	if err := l.settleLast(); !errors.Is(err, errTooSlow) {
		t.Errorf("got %v", err)
	}
}
