//go:build gate

package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// followerDiffers lists the transcript sections whose replies differ on a follower, each with the reason.
var followerDiffers = map[string]string{
	"cluster.txt CLUSTER":              "it is about a standalone node",
	"millrace.txt there is no cluster": "the same",
	"replicaof.txt nobody's replica":   "ROLE lists the other nodes",
	"server.txt ROLE":                  "the same",
	"server.txt WAIT":                  "a majority has what is acknowledged",
	"server.txt WAITAOF":               "the same",
	"server.txt in a transaction":      "the same",
}

// followerTarget is a node that is not the leader.
type followerTarget struct{ *commandstest.TCP }

// Crossed implements commandstest.Partitioned. With one partition, no command is rejected.
func (followerTarget) Crossed(string, string) {}

// Differs implements commandstest.Partitioned.
func (followerTarget) Differs(file, section string) string { return followerDiffers[file+" "+section] }

// Protocols implements commandstest.Partitioned.
func (followerTarget) Protocols(n int) []wire.Proto { return inTurn(n) }

// Any node accepts any command, so the transcripts also pass on a follower.
func TestTranscriptsOverFollower(t *testing.T) {
	suite.Heavy(t, suite.Trials, "a further topology; TestDifferentialOverFollower compares a follower with Redis")
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, node.Variant(listener == node.DefaultListener, func(t *testing.T) {
			c := node.NewCluster(t, asRedis("--listener", listener)...)
			target, err := commandstest.DialTarget(c.Nodes[c.Follower()].Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer target.Close()
			commandstest.PlayAll(t, transcripts, followerTarget{target})
			c.Stop()
		}))
	}
}

// memberOnly lists the commands whose replies on a cluster member differ from those of a standalone Redis, which has cluster support
// disabled and no replicas.
var memberOnly = []string{"asking", "cluster", "readonly", "readwrite", "role", "wait", "waitaof"}

// Random commands reveal no difference between a follower and a real Redis.
func TestDifferentialOverFollower(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology; TestDifferential has the same commands")
	t.Parallel()
	redis := redistest.Start(t)
	for _, listener := range node.Listeners {
		t.Run(listener, node.Variant(listener == node.DefaultListener, func(t *testing.T) {
			c := node.NewCluster(t, "--listener", listener, "--redis-version", "7.4.0")
			d := newServerPair(t, redis, c.Nodes[c.Follower()].Addr)
			for _, f := range d.families {
				f.Shapes = slices.DeleteFunc(f.Shapes, func(shape string) bool {
					return slices.Contains(memberOnly, strings.ToLower(strings.Fields(shape)[0]))
				})
			}
			d.run(node.StartSeed(t), differentialBudget()/2)
			d.close()
			c.Stop()
		}))
	}
}
