package schedule_test

import (
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/storage/vfs"
)

var seedFlag = flag.Uint64("seed", 0, "the only seed of TestOneBackupAsLongAsOneNodeCan; 0: a few that are always the same")

// step is the delay between the turns of successive nodes.
const step = 10 * time.Minute

// member is a node of a cluster.
type member struct {
	node
	id       string
	of       cluster
	lacks    bool                              // has no backup location
	refused  atomic.Bool                       // every file system call of this node fails
	schedule atomic.Pointer[schedule.Schedule] // nil while the node is down
	stop     func()
}

// cluster lists its members in backup order. They share a directory.
type cluster []*member

func newCluster(members int) cluster {
	c := make(cluster, members)
	for i := range c {
		c[i] = &member{id: string(rune('a' + i)), of: c}
		c[i].others = c[i].peerStatus
	}
	return c
}

// peerStatus returns the backup status of the other nodes.
func (m *member) peerStatus() (all []schedule.Other) {
	for _, o := range m.of {
		if s := o.schedule.Load(); s != nil && o != m {
			k := s.Stats()
			all = append(all, schedule.Other{HasPlace: k.Every > 0, Makes: k.Makes})
		}
	}
	return all
}

func (m *member) plan() schedule.Plan {
	if m.lacks {
		return schedule.Plan{}
	}
	return schedule.Plan{To: "backups", Every: every, Keep: 1000}
}

func (m *member) start(t *testing.T, in backupDir) {
	t.Helper()
	s, stop := backupDir{vfs.WithFaults(in.FS, func(vfs.Op) error {
		if m.refused.Load() {
			return errors.New("refused")
		}
		return nil
	})}.follow(t, m.id, &m.node, m.plan())
	m.schedule.Store(s)
	m.stop = stop
}

// each applies change to all members.
func (c cluster) each(change func(at int, n *node)) {
	for i, m := range c {
		m.set(func(n *node) { change(i, n) })
	}
}

// made returns how many backups each member has made.
func (c cluster) made() []int {
	all := make([]int, len(c))
	c.each(func(at int, n *node) { all[at] = n.made })
	return all
}

// completed returns the times of the completed backups in the directory.
func (d backupDir) completed(t *testing.T) (times []string) {
	t.Helper()
	names, err := d.ReadDir("backups")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if at, is := strings.CutSuffix(name, ".backup"); is {
			times = append(times, strings.TrimPrefix(at, "millrace-c1-"))
		}
	}
	return times
}

// A backup that the first node does not make is made by the next node 10 minutes later, and by no other.
func TestNextNodeMakesWhatIsLate(t *testing.T) {
	for _, row := range []struct {
		name  string
		first func(m *member)
		after time.Duration // time from the start of the interval until the backup is complete
		made  []int         // backups per node, over two intervals
	}{
		{"all is well", func(*member) {}, 0, []int{2, 0, 0}},
		{"the node has no place", func(m *member) { m.lacks = true }, step, []int{0, 2, 0}},
		{"it hangs", func(m *member) { m.hangs = true }, step, []int{0, 2, 0}},
		{"its store fails", func(m *member) { m.refused.Store(true) }, step, []int{0, 2, 0}},
		{"its state can't be written", func(m *member) { m.err = errors.New("no leader") }, step, []int{0, 2, 0}},
		{"the backup takes long", func(m *member) { m.took = time.Hour }, time.Hour, []int{2, 0, 0}},
		{"the backup takes longer than an interval", func(m *member) { m.took = 10 * time.Hour }, every + step, []int{1, 1, 0}},
		{"its clock is ahead", func(m *member) { m.clock = 2 * step }, 0, []int{2, 0, 0}},
		{"its clock is behind", func(m *member) { m.clock = -2 * step }, 0, []int{1, 1, 0}}, // its first backup belongs to the interval before
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c, f := newCluster(3), newBackupDir(t, vfs.NewMem())
				c.each(func(at int, n *node) { n.turn = at })
				row.first(c[0])
				for _, m := range c {
					m.start(t, f)
				}
				if row.after > 0 {
					pass(row.after - 1)
					if got := f.completed(t); got != nil {
						t.Errorf("too early there is %s", got)
					}
					pass(1)
				}
				if got := f.completed(t); len(got) != 1 {
					t.Errorf("after %v there is %s", row.after, got)
				}
				c.each(func(_ int, n *node) { n.changes++ })
				pass(2*every - 30*time.Minute - time.Since(began))
				if got := c.made(); !slices.Equal(got, row.made) {
					t.Errorf("the nodes have made %v, want %v", got, row.made)
				}
				c.each(func(_ int, n *node) { n.hangs = false })
				pass(time.Minute)
			})
		})
	}
}

// The next node also takes over when intervals are shorter than 10 minutes.
func TestNextNodeWithShortIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := newCluster(2), newBackupDir(t, vfs.NewMem())
		c.each(func(at int, n *node) { n.turn = at })
		c[0].refused.Store(true)
		for _, m := range c {
			m.start(t, f)
			m.schedule.Load().SetPlan(schedule.Plan{To: "backups", Every: time.Minute, Keep: 1000})
		}
		pass(step)
		if got := f.completed(t); !slices.Equal(got, []string{"20000101T001000Z"}) {
			t.Errorf("there is %s", got)
		}
	})
}

// An idle cluster creates no new backups, and no node considers a backup overdue.
func TestNobodyIsLateAfterAQuietTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := newCluster(3), newBackupDir(t, vfs.NewMem())
		c.each(func(at int, n *node) { n.turn, n.others = at, nil })
		for _, m := range c {
			m.start(t, f)
		}
		pass(3*every - time.Minute)
		c.each(func(_ int, n *node) { n.changes, n.took = 1, time.Minute })
		pass(3 * time.Minute)
		if got, want := c.made(), []int{2, 0, 0}; !slices.Equal(got, want) {
			t.Errorf("the nodes have made %v, want %v", got, want)
		}
	})
}

// If backups are delayed because the first node has no backup location, that node logs it once.
func TestFirstNodeWithoutALocationLogsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := newCluster(2), newBackupDir(t, vfs.NewMem())
		c[0].lacks, c[1].turn = true, 1
		left := func(want bool, warnings int) {
			t.Helper()
			if got, says := c[0].schedule.Load().Stats().Left, strings.Count(c[0].log.String(), "has no backup-to"); got != want || says != warnings {
				t.Errorf("left to others: %t, want %t; %d warnings, want %d", got, want, says, warnings)
			}
		}
		c[0].start(t, f)
		left(false, 0) // alone
		c[1].start(t, f)
		pass(3 * step)
		left(true, 1)
		c[0].set(func(n *node) { n.turn = 1 })
		pass(step)
		left(false, 1)
		c[0].set(func(n *node) { n.turn = 0 })
		pass(step)
		left(true, 2)
		c[0].schedule.Load().SetPlan(schedule.Plan{To: "backups", Every: every, Keep: 9})
		left(false, 2)
	})
}

// As long as one node can make backups, there is one in each interval. No node makes an unneeded backup, unless two
// nodes were late together.
func TestOneBackupAsLongAsOneNodeCan(t *testing.T) {
	suite.Heavy(t, suite.Gate, "320 random intervals; the other tests in this file have fixed ones")
	first, last := uint64(1), uint64(8)
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	for seed := first; seed <= last; seed++ {
		synctest.Test(t, func(t *testing.T) { playIntervals(t, seed) })
	}
}

// states are the states of a member in an interval. In the last two it can make a backup.
var states = []string{"down", "lacks", "refused", "fails", "hangs", "slow", "well"}

const able = 5

func playIntervals(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	c, f := newCluster(2+rng.IntN(6)), newBackupDir(t, vfs.NewMem())
	c.each(func(_ int, n *node) { n.lively = true })
	could, wasted := true, 0
	pass(every - time.Minute) // the next interval begins in a minute
	for interval := range 40 {
		can, plays := false, ""
		for _, m := range c {
			state := rng.IntN(len(states))
			m.setState(t, f, states[state])
			can = can || state >= able
			plays += " " + states[state]
		}
		c.assignTurns()
		slot := time.Now().Add(time.Minute)
		pass(every)
		got, made := f.completed(t), 0
		for _, n := range c.made() {
			made += n
		}
		if can && !slices.Contains(got, slot.UTC().Format("20060102T150405Z")) {
			t.Fatalf("-seed %d, interval %d,%s: no backup", seed, interval, plays)
		}
		if made-len(got) > wasted && could {
			t.Fatalf("-seed %d, interval %d,%s: %d backups were made for nothing", seed, interval, plays, made-len(got)-wasted)
		}
		could, wasted = can, made-len(got)
	}
	for _, m := range c {
		m.setState(t, f, "down")
	}
	pass(time.Minute)
}

// setState puts the member into one of the states.
func (m *member) setState(t *testing.T, in backupDir, state string) {
	m.set(func(n *node) {
		n.hangs, n.took, n.err = state == "hangs", 0, nil
		switch state {
		case "fails":
			n.err = errors.New("no leader")
		case "slow":
			n.took = 45 * time.Minute
		}
	})
	m.refused.Store(state == "refused")
	m.lacks = state == "lacks"
	switch s := m.schedule.Load(); {
	case state == "down" && s != nil:
		m.schedule.Store(nil)
		m.stop()
	case state != "down" && s == nil:
		m.start(t, in)
	case s != nil:
		s.SetPlan(m.plan())
	}
}

// assignTurns assigns turns to the running members.
func (c cluster) assignTurns() {
	turn := 0
	for _, m := range c {
		if m.schedule.Load() != nil {
			m.set(func(n *node) { n.turn = turn })
			turn++
		}
	}
}
