package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/resp/wire"
)

// inRESP2 plays transcripts in the protocol whose replies the manual shows.
type inRESP2 struct{ *commandstest.TCP }

func (inRESP2) Protocols(int) []wire.Proto    { return []wire.Proto{wire.RESP2} }
func (inRESP2) Differs(string, string) string { return "" }
func (inRESP2) Crossed(string, string)        {}

func TestSessionsOfDeliveryRules(t *testing.T) {
	t.Parallel()
	target := must.Get(commandstest.DialTarget(node.NewServer(t, t.TempDir()).Addr))(t)
	defer target.Close()
	for _, name := range []string{"delivery-rules", "keyed-streams"} {
		session, path := "== "+name+"\n", filepath.Join(t.TempDir(), name+".txt")
		for line := range strings.Lines(string(must.Get(os.ReadFile("../../docs/build/" + name + ".md"))(t))) {
			if text, is := strings.CutPrefix(line, "    "); is {
				session += text
			}
		}
		if err := os.WriteFile(path, []byte(session), 0o600); err != nil || strings.Count(session, "\n> ") < 20 {
			t.Fatal(err, session)
		}
		commandstest.Play(t, path, inRESP2{target})
	}
}

// Comparing an entry that is this large exhausts a step.
func TestReadWithoutBlockTakesSeveralSteps(t *testing.T) {
	t.Parallel()
	c := node.NewServer(t, t.TempDir(), "--partitions", "2").Client()
	set := []any{"XQ.SET", "a", "GROUP", "g"}
	for i := range 64 {
		set = append(set, "FILTER", "k", i)
	}
	for range 20 {
		node.MustDo(t, c, "XADD", "a", "*", "k", strings.Repeat("x", 256<<10))
	}
	id := node.MustDo(t, c, "XADD", "a", "*", "k", 7).(string)
	node.MustDo(t, c, "XGROUP", "CREATE", "a", "g", "$")
	node.MustDo(t, c, "XGROUP", "CREATE", "b", "g", "0", "MKSTREAM") // in the other partition
	node.MustDo(t, c, set...)
	for _, streams := range [][]any{{"a", ">"}, {"b", "a", ">", ">"}} {
		node.MustDo(t, c, "XGROUP", "SETID", "a", "g", "0")
		reply := node.MustDo(t, c, append([]any{"XREADGROUP", "GROUP", "g", "c", "STREAMS"}, streams...)...)
		if !strings.Contains(fmt.Sprint(reply), id) {
			t.Errorf("%v: got %v", streams, reply)
		}
	}
}
