package commands_test

import (
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The commands run in a fake cluster, with each kind of routing. With redirect they also
// run after a replica and a leader have failed, or the node's own disk has stalled, while a partition has no leader.
func TestClusterTranscripts(t *testing.T) {
	for _, world := range []string{"proxy", "redirect", "down", "stalled"} {
		t.Run(world, func(t *testing.T) {
			join := func(m *commands.Machine) commands.Cluster {
				topology := commandstest.ThreeNodes()
				if world == "down" {
					topology.Nodes[1].State, topology.Nodes[2].State = commands.NodeDown, commands.NodeDown
					topology.Partitions[1].Leader = 0
				}
				if world == "stalled" {
					topology.Nodes[0].Stalled = true
					topology.Partitions[0].Leader, topology.Partitions[1].Leader = 0, topology.Nodes[1].ID
				}
				c := commandstest.NewCluster(topology)
				c.Machine, c.Redirect = m, world != "proxy"
				return c
			}
			commandstest.PlayAll(t, filepath.Join("testdata", "cluster_"+world), commandstest.NewClusterCore(join))
		})
	}
}

func TestTranscripts(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	commandstest.PlayAll(t, "testdata", commandstest.NewCore())
}

func TestTranscriptsWithPacks(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	commandstest.PlayAll(t, "testdata", commandstest.NewPackingCore(newSeed(t)))
}
