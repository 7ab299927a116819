//go:build gate

package differential

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

var updateCrossed = flag.Bool("update-crossslot", false, "rewrite the list of transcript sections that several partitions refuse")

// crossedList is a file that lists transcript sections, one per line. These sections end early on a multi-partition server, because
// one of their commands has keys in several partitions.
const crossedList = "testdata/crossslot.txt"

// partitionedTarget records the sections in which the server rejected a cross-partition command.
type partitionedTarget struct {
	*commandstest.TCP
	crossed []string
}

// Crossed implements commandstest.Partitioned.
func (p *partitionedTarget) Crossed(file, section string) {
	if name := strings.TrimRight(file+" "+section, " "); !slices.Contains(p.crossed, name) {
		p.crossed = append(p.crossed, name)
	}
}

// differing lists the sections whose replies differ with several partitions, each with the reason.
var differing = map[string]string{
	"notify.txt missed keys":            "the events of an MGET have no order across partitions",
	"script.txt SCRIPT":                 "EVAL brings a script to one partition, and EXISTS looks in all",
	"tracking.txt FLUSHALL and FLUSHDB": "each partition separately reports that all its keys are gone",
}

// Differs implements commandstest.Partitioned.
func (p *partitionedTarget) Differs(file, section string) string { return differing[file+" "+section] }

// Protocols implements commandstest.Partitioned.
func (p *partitionedTarget) Protocols(n int) []wire.Proto { return inTurn(n) }

// inTurn alternates between RESP2 and RESP3 per section, or returns both with -heavy. Alternating is enough, because the reply format
// does not depend on partitioning.
func inTurn(n int) []wire.Proto {
	both := []wire.Proto{wire.RESP2, wire.RESP3}
	if *node.Heavy {
		return both
	}
	return both[n%2 : n%2+1]
}

// The transcripts also pass with several partitions, except for the sections in crossedList. Exactly those sections are rejected.
func TestTranscriptsOverPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology; TestTranscriptsOverTCP has the same commands")
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			p := node.NewServer(t, t.TempDir(), asRedis("--listener", listener, "--partitions", "4", "--fsync", "no")...)
			tcp, err := commandstest.DialTarget(p.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer tcp.Close()
			target := &partitionedTarget{TCP: tcp}
			commandstest.PlayAll(t, transcripts, target)
			p.MustStop()
			text := strings.Join(target.crossed, "\n") + "\n"
			if *updateCrossed {
				if err := os.WriteFile(crossedList, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(crossedList)
			if err != nil {
				t.Fatal(err)
			}
			if text != string(want) {
				t.Errorf("refused sections:\n%s\nthe list has:\n%s", text, want)
			}
		})
	}
}
