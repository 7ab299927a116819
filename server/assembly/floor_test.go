package assembly

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

const belowFloor = feature.Floor - 1

// wantFloor checks the levels of the replicas themselves, which Levels may round up.
func wantFloor(t *testing.T, p *process) {
	t.Helper()
	for _, pt := range p.partitions.All() {
		if pt.Level() != feature.Floor {
			t.Errorf("partition %s is at level %d, want %d", pt.ID, pt.Level(), feature.Floor)
		}
	}
}

func TestStandaloneNodeServesOnlyAtTheFloor(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s, two := newSite(t), servertest.InPartitions(2)
		s.table = commandstest.TableAt(4)
		p, c := s.start("n0", two)
		c.Expect(t, `
			XADD jobs * k a
			XADD jobs * k a
			XGROUP CREATE jobs g 0
			XQ.SET jobs GROUP g ACKWAIT 9000000 ORDERBY k
			XREADGROUP GROUP g c STREAMS jobs >
			XPENDING jobs g => ^.2
			SET soon v PX 60000`)
		must.OK(t, p.stop(t))
		time.Sleep(2 * time.Minute)

		s.table = nil
		p, c = s.start("n0", two)
		wantFloor(t, p)
		waittest.Until(t, "the ordered group is converted", func() bool { return strings.Contains(fmt.Sprint(c.Must(t, "XQ.INFO jobs")), "lag-blocked 1") })
		c.Expect(t, "DBSIZE => ^1$")
		must.OK(t, p.stop(t))

		s.table = commandstest.TableAt(belowFloor)
		if err := s.launch("n0", two).wait(t); !errors.Is(err, replication.ErrNewer) {
			t.Errorf("a version below the floor ends with %v", err)
		}
		s.table = commandstest.TableAt(feature.Floor)
		_, c = s.start("n0", two)
		c.Expect(t, "XLEN jobs => ^2$")
	})
}

// mixed is a cluster of three nodes whose versions change.
type mixed struct {
	*site
	nodes [3]*process
}

// newMixed starts a cluster of the version below the floor.
func newMixed(s *site) *mixed {
	c := &mixed{site: s}
	for i := range c.nodes {
		c.run(belowFloor, i)
	}
	waittest.Until(s.t, "all are voters", func() bool { return c.nodes[0].votersEverywhere(3) })
	return c
}

func (c *mixed) host(i int) string { return fmt.Sprint("n", i) }

func (c *mixed) client(i int) *servertest.Client { return c.dial(c.host(i)) }

// begin starts a node with the version that supports a level.
func (c *mixed) begin(level uint32, i int) *process {
	c.table = commandstest.TableAt(level)
	join := func(config *config.Config) {
		if i > 0 {
			config.Join = c.host(0) + ":7000"
		}
	}
	c.nodes[i] = c.launch(c.host(i), servertest.Clustered, servertest.InPartitions(3), join)
	return c.nodes[i]
}

// run starts nodes together, and waits until they serve.
func (c *mixed) run(level uint32, nodes ...int) {
	for _, i := range nodes {
		c.begin(level, i)
	}
	for _, i := range nodes {
		c.nodes[i].awaitReady(c.t)
	}
}

func (c *mixed) stop(nodes ...int) {
	for _, i := range nodes {
		must.OK(c.t, c.nodes[i].stop(c.t))
	}
}

func inMixed(t *testing.T, test func(t *testing.T, c *mixed)) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newMixed(newSite(t))
		addEntries(t, c.client(0))
		test(t, c)
	})
}

func (c *mixed) wantEntries(i int) {
	c.t.Helper()
	c.client(i).Expect(c.t, "XLEN a => ^100$\nXLEN b => ^100$\nSET k v")
}

func TestNodeExitsBesideARunningNodeBelowTheFloor(t *testing.T) {
	inMixed(t, func(t *testing.T, c *mixed) {
		c.stop(1)
		c.run(feature.Floor, 1)
		c.stop(0)
		err := c.begin(feature.Newest, 0).wait(t)
		if !errors.Is(err, cluster.ErrOldPeer) {
			t.Fatalf("got %v, want ErrOldPeer", err)
		}
		wantMentions(t, "the error", err, "n2:7000", "upgrade all nodes to 0.8.0 first, or stop all nodes")
		c.run(belowFloor, 0)
		c.wantEntries(0)
	})
}

func TestNodeExitsIfANodeBelowTheFloorCompletesItsQuorum(t *testing.T) {
	inMixed(t, func(t *testing.T, c *mixed) {
		c.stop(0, 1, 2)
		c.begin(feature.Newest, 0)
		time.Sleep(10 * time.Second)
		c.begin(belowFloor, 1)
		if err := c.nodes[0].wait(t); !errors.Is(err, cluster.ErrOldPeer) {
			t.Fatalf("got %v, want ErrOldPeer", err)
		}
		c.run(belowFloor, 0)
		c.wantEntries(0)
	})
}

func TestNodeRaisesTheLevelUnderLeadersOfThePreviousRelease(t *testing.T) {
	for name, dead := range map[string]bool{"all up": false, "a dead member": true} {
		t.Run(name, func(t *testing.T) {
			inMixed(t, func(t *testing.T, c *mixed) {
				for i := range c.nodes {
					if c.stop(i); i < 2 || !dead {
						c.run(feature.Floor, i)
					}
				}
				c.stop(1)
				time.Sleep(10 * time.Second)
				c.client(0).Expect(t, "INFO server => millrace_level:7")
				c.run(feature.Newest, 1)
				wantFloor(t, c.nodes[1])
				c.wantEntries(0)
				c.wantEntries(1)
				c.stop(1)
				c.run(feature.Floor, 1) // a rollback
				c.wantEntries(1)
			})
		})
	}
}

func TestMajorityRaisesTheLevelAndTurnsOldNodesAway(t *testing.T) {
	inMixed(t, func(t *testing.T, c *mixed) {
		c.stop(0, 1, 2)
		c.run(feature.Newest, 0, 1)
		wantFloor(t, c.nodes[0])
		wantFloor(t, c.nodes[1])

		// Neither a node that waits for a quorum, nor one that connects, stops the others.
		c.stop(0, 1)
		old := c.begin(belowFloor, 2)
		time.Sleep(10 * time.Second)
		c.run(feature.Newest, 0, 1)
		if err := old.wait(t); !errors.Is(err, replication.ErrNewer) {
			t.Errorf("the old node ends with %v", err)
		}
		c.wantEntries(0)
		c.run(feature.Newest, 2)
		c.wantEntries(2)
		c.client(0).Must(t, "MILLRACE UPGRADE")
		wantLevel(t, "after the upgrade", c.nodes[2], feature.Newest)
	})
}

func TestStandbyFollowsALowerLevelUntilItsPromotion(t *testing.T) {
	for name, settings := range map[string][]func(*config.Config){"standalone": {following}, "cluster": {following, servertest.Clustered}} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				s := newSite(t)
				s.table = commandstest.TableAt(belowFloor)
				primary, c := s.start("n0", archiving, servertest.InPartitions(2))
				time.Sleep(10 * time.Second)
				old, _ := s.start("standby", settings...)
				must.OK(t, old.stop(t))
				s.table = nil
				p, standby := s.start("standby", settings...)
				addEntries(t, c)
				must.OK(t, primary.stop(t))
				time.Sleep(10 * time.Second)
				wantLevel(t, "as a standby", p, belowFloor)
				standby.Expect(t, "XLEN a => ^100$")

				_, err := node{p.Node}.Promote(commands.Promotion{Force: true})
				must.OK(t, err)
				standby.Expect(t, "XADD a * f v\nXADD b * f v\nXLEN b => ^101$")
				wantFloor(t, p)
			})
		})
	}
}

func TestClusterWithFullDisksReachesTheFloor(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "fills a disk")
	inMixed(t, func(t *testing.T, c *mixed) {
		c.disk.SetLimit(c.disk.Used() + 96<<20)
		for added := 1; added > 0; time.Sleep(spaceReportDelay) {
			added = addUntilFull(t, c.client(0), 200)
		}
		length := c.client(0).Must(t, "XLEN a")
		c.stop(0, 1, 2)
		c.run(feature.Newest, 0, 1, 2)
		wantFloor(t, c.nodes[0])
		c.client(0).Expect(t, fmt.Sprintf("XLEN a => ^%v$\nDEL a b => ^2$", length))
	})
}

// Otherwise a split would move data of the newer level into a log of the older one.
func TestPromotedClusterAdoptsTheLevelOfItsPartitions(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		primary, c := s.start("n0", archiving)
		addEntries(t, c)
		time.Sleep(10 * time.Second)
		alone, _ := s.start("standby", following)
		must.OK(t, alone.stop(t))
		p, standby := s.start("standby", following, servertest.Clustered)
		must.OK(t, primary.stop(t))
		must.Get(node{p.Node}.Promote(commands.Promotion{Force: true}))(t)
		time.Sleep(10 * time.Second)
		standby.Expect(t, fmt.Sprintf("MILLRACE LEVEL => level %d known", feature.Newest))
	})
}
