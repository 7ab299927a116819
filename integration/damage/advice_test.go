package damage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/servertest"
)

// inEarlyBlock is an offset in a pack file that is within the entries of one of its first blocks.
const inEarlyBlock = 25_000

// inBubble runs a test with a node whose stream s has the entries 1-1 to 600-1, and the groups that
// setup creates. The entries up to 200-1 are in one pack file, and the others in a second.
func inBubble(t *testing.T, name string, setup []string, test func(*testing.T, *site)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 1)
			s.fill(setup...)
			test(t, s)
		})
	})
}

// fill adds cold entries and a group. With setup commands, it needs a synctest bubble.
func (s *site) fill(setup ...string) {
	servertest.AddEntries(s.t, s.Client, "s", 1, 200)
	s.run("DEBUG PACK ALL")
	servertest.AddEntries(s.t, s.Client, "s", 201, 600)
	s.run("DEBUG PACK ALL", "XGROUP CREATE s g 0")
	s.run(setup...)
	if len(setup) > 0 {
		synctest.Wait() // or the log after the snapshots could have maintenance that reads the packs
	}
	s.run("SAVE", "SET k v", "SAVE")
}

// readAll returns the numbers of the entries that a group delivers until it has none.
func (s *site) readAll(stream, group string) (numbers []int) {
	for {
		delivered := deliveredIn(s.Must(s.t, fmt.Sprintf("XREADGROUP GROUP %s c COUNT 100 STREAMS %s >", group, stream)))
		if len(delivered) == 0 {
			return numbers
		}
		for _, e := range delivered {
			numbers = append(numbers, int(parseID(e.id).Ms))
			s.run(fmt.Sprintf("XACK %s %s %s", stream, group, e.id))
		}
	}
}

func wantNumbers(t *testing.T, what string, got []int, from, to int) {
	t.Helper()
	slices.Sort(got)
	if len(got) != to-from+1 || len(got) > 0 && (got[0] != from || got[len(got)-1] != to) {
		t.Errorf("%s: %d entries (%.60s), want those from %d to %d", what, len(got), fmt.Sprint(got), from, to)
	}
}

func TestRecoveryPassesNoIntactEntry(t *testing.T) {
	const queue = "XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}dead"
	others := []string{"XGROUP CREATE s ahead 500-1", "XGROUP CREATE {s}dead operator 0 MKSTREAM"}
	for name, setup := range map[string][]string{
		"plain": nil, "queue": {queue}, "filter": {"XQ.SET s GROUP g FILTER f *"}, "ordered": {queue + " ORDERBY f"},
		"limited": {queue, "XGROUP DESTROY s ahead", "XQ.SET s MAXLEN 0 ACKED REFUSE 600"},
	} {
		inBubble(t, name, slices.Concat(others, setup), func(t *testing.T, s *site) {
			for range 3 {
				for _, e := range deliveredIn(s.Must(t, "XREADGROUP GROUP g c COUNT 100 STREAMS s >")) {
					s.run("XACK s g " + e.id)
				}
			}
			if name != "limited" {
				wantNumbers(t, "the group ahead", s.readAll("s", "ahead"), 501, 600)
			}
			servertest.AddEntries(t, s.Client, "s", 601, 900)
			s.stop()
			must.OK(t, s.disk.Remove(s.packFiles()[0]))

			report := s.recover(s.start()).String()
			if !strings.Contains(report, "lost: 200 entries from 1-1 to 200-1") || strings.Count(report, "delivered again") != 1 ||
				!strings.Contains(report, `delivered again: group "g" of stream "s"`) {
				t.Errorf("the report is:\n%s", report)
			}
			time.Sleep(2 * time.Second)
			wantNumbers(t, "the group", s.readAll("s", "g"), 201, 900)
			if name != "limited" {
				wantNumbers(t, "the group ahead", s.readAll("s", "ahead"), 601, 900)
			}
			s.Expect(t, "XLEN {s}dead => ^0$")
		})
	}
}

func TestRecoveryReportsAndKeepsTheDependentOfALostJob(t *testing.T) {
	setup := []string{"XGROUP CREATE s ahead $", "XQ.SCHEDULE s next AFTER g 1 first IMPORTED 1 first 1-1 open - * f v"}
	inBubble(t, "released", setup, func(t *testing.T, s *site) {
		s.run("XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XACK s g 1-1")
		time.Sleep(time.Second)
		s.Expect(t, "XREADGROUP GROUP ahead c STREAMS s > => after:first")
		s.stop()
		must.OK(t, s.disk.Remove(s.packFiles()[0]))
		if report := s.recover(s.start()).String(); !strings.Contains(report, `possibly different: key "s"`) || !strings.Contains(report, `group "ahead"`) {
			t.Errorf("the report is:\n%s", report)
		}
		time.Sleep(time.Second)
		s.Expect(t, "XQ.JOB s g NAME next ORNEW => blocked-by first")
	})
}

func TestRecoveryKeepsThePipelineOfAStoppedGroup(t *testing.T) {
	inBubble(t, "blocking read", nil, func(t *testing.T, s *site) {
		s.Exchange(t, "XADD other 1-1 f v", "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >", "XADD s 601-1 f v")
		s.run("RENAME s renamed", "XREADGROUP GROUP g c COUNT 300 STREAMS renamed >")
		s.stop()
		must.OK(t, s.disk.Remove(s.packFiles()[0]))
		if report := s.recover(s.start()).String(); !strings.Contains(report, `group "g" of stream "renamed"`) {
			t.Errorf("the report is:\n%s", report)
		}
		wantNumbers(t, "the group", s.readAll("renamed", "g"), 201, 601)
	})
}

func TestNodeStartsAgainAfterReportingDamage(t *testing.T) {
	damages := map[string]func(*site){
		"missing file": func(s *site) { must.OK(s.t, s.disk.Remove(s.packFiles()[0])) },
		"flipped bit": func(s *site) {
			s.flipBit(s.packFiles()[0], inEarlyBlock)
			_ = s.backUp() // finds it
		},
	}
	ends := map[string]func(*site){
		"stop": (*site).stop,
		"kill": func(s *site) {
			time.Sleep(3 * time.Second)
			s.kill()
		},
	}
	for kind, damage := range damages {
		for how, end := range ends {
			inBubble(t, kind+", "+how, []string{"XQ.SET s GROUP g FILTER f *"}, func(t *testing.T, s *site) {
				s.run("XREADGROUP GROUP g c COUNT 300 STREAMS s >")
				damage(s)
				s.awaitWarning("pack files")
				end(s)
				must.OK(t, s.start())
				wantNumbers(t, "the group", s.readAll("s", "g"), 301, 600)
			})
		}
	}
	inBubble(t, "stop before the report", nil, func(t *testing.T, s *site) {
		s.run("XREADGROUP GROUP g c COUNT 300 STREAMS s >")
		damages["missing file"](s)
		s.stop()
		must.OK(t, s.start())
	})
}

func TestNodeStartsAgainAfterReportingDamageOnAFullDisk(t *testing.T) {
	setup := []string{"XQ.SET s GROUP g FILTER f *"}
	loseOnDiskWith := func(s *site, free int64) {
		s.run("SETRANGE large 1000000 x") // a snapshot needs 1 MB, and three are reserved
		s.run("XREADGROUP GROUP g c COUNT 300 STREAMS s >")
		must.OK(s.t, s.disk.Remove(s.packFiles()[0]))
		s.disk.SetLimit(s.disk.Used() + free)
		s.awaitWarning("pack files")
		time.Sleep(3 * time.Second)
	}
	inBubble(t, "space for one snapshot", setup, func(t *testing.T, s *site) {
		loseOnDiskWith(s, 2_000_000)
		s.kill()
		s.disk.SetLimit(1 << 40)
		must.OK(t, s.start())
		wantNumbers(t, "the group", s.readAll("s", "g"), 301, 600)
	})
	inBubble(t, "no space", setup, func(t *testing.T, s *site) {
		loseOnDiskWith(s, 100_000)
		if s.finding("unsafe-to-stop") == "" {
			t.Error("health does not warn against a stop")
		}
		s.disk.SetLimit(1 << 40)
		time.Sleep(3 * time.Second)
		if text := s.finding("unsafe-to-stop"); text != "" {
			t.Errorf("with free space, health says %q", text)
		}
		s.kill()
		must.OK(t, s.start())
		wantNumbers(t, "the group", s.readAll("s", "g"), 301, 600)
	})
}

func TestRestartRebuildsWhatTheLogStillHas(t *testing.T) {
	for name, saves := range map[string][]string{"after the newest snapshot": nil, "after the older snapshot": {"SAVE"}} {
		for _, found := range []bool{true, false} {
			if !found && saves != nil {
				continue // a start reads no pack that its snapshot references
			}
			inBubble(t, fmt.Sprint(name, ", found: ", found), nil, func(t *testing.T, s *site) {
				servertest.AddEntries(t, s.Client, "s", 601, 700)
				s.run("DEBUG PACK ALL")
				s.run(saves...)
				s.flipBit(s.packFiles()[2], inEarlyBlock)
				if found {
					_ = s.backUp()
					s.awaitWarning("Restart the node")
					time.Sleep(3 * time.Second)
				}
				s.kill()
				must.OK(t, s.start())
				time.Sleep(time.Second)
				wantNumbers(t, "the group", s.readAll("s", "g"), 1, 700)
				s.awaitWarning("")
			})
		}
	}
}

func TestQueueWorksAroundLostJobs(t *testing.T) {
	const queue = "XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 5 {s}dead"
	for name, settings := range map[string]string{"queue": queue, "ordered": queue + " ORDERBY f", "filter": queue + " FILTER f *"} {
		setup := []string{settings, "XQ.SET s MAXLEN 0 ACKED", "XREADGROUP GROUP g c COUNT 5 STREAMS s >"}
		inBubble(t, name, setup, func(t *testing.T, s *site) {
			path := s.packFiles()[0]
			s.stop()
			must.OK(t, s.disk.Rename(path, "/away"))
			must.OK(t, s.start())
			s.Expect(t, `
				XGROUP SETID s g 200-1
				XACK s g 1-1 => ^1$
				XQ.NACK s g c FATAL IDS 1 2-1 => ^\[1\]$
				XQ.ABORT s 3-1 => ^\[1\]$
				XREADGROUP GROUP g c STREAMS s 0 => ^\[\[s \[\]\]\]$`)
			time.Sleep(2 * time.Second)
			wantNumbers(t, "without the file", s.readAll("s", "g"), 201, 600)
			s.Expect(t, "XLEN s => ^200$\nXAUTOCLAIM s g other 0 - => ^\\[0-0 \\[\\] \\[\\]\\]$")

			s.stop()
			must.OK(t, s.disk.Rename("/away", path))
			must.OK(t, s.start())
			time.Sleep(11 * time.Second)
			wantNumbers(t, "with the file", s.readAll("s", "g"), 4, 5)
			s.Expect(t, "XRANGE {s}dead - + => dead-id 2-1\nXPENDING s g => ^\\[0 ")
		})
	}
}

// damageTwoBlocks flips a bit in two blocks of one pack, which are not adjacent, and returns the warning.
func damageTwoBlocks(s *site) string {
	s.flipBit(s.packFiles()[0], inEarlyBlock)
	s.flipBit(s.packFiles()[0], 3*inEarlyBlock)
	if s.backUp() == nil {
		s.t.Fatal("a backup succeeds")
	}
	return s.awaitWarning("drop-lost")
}

// unreadable returns the numbers of the entries that XRANGE fails on.
func (s *site) unreadable() (numbers []int) {
	for i := 1; i <= 600; i++ {
		if _, failed := s.Do(s.t, fmt.Sprintf("XRANGE s %d-1 %d-1", i, i)).(error); failed {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

func TestHealthNamesTheLostEntries(t *testing.T) {
	inBubble(t, "XDEL", nil, func(t *testing.T, s *site) {
		warning, lost := damageTwoBlocks(s), s.unreadable()
		half := len(lost) / 2
		want := fmt.Sprintf("Stream s: %d entries from %d-1 to %d-1, %[1]d entries from %[4]d-1 to %[5]d-1.", half, lost[0], lost[half-1], lost[half], lost[len(lost)-1])
		if !strings.Contains(warning, want) {
			t.Errorf("health says %q, want %q", warning, want)
		}
		for _, i := range lost {
			s.run(fmt.Sprintf("XDEL s %d-1", i))
		}
		time.Sleep(5 * time.Second)
		must.OK(t, s.backUp())
		s.awaitWarning("")
	})
}

func TestDropDeletesExactlyTheLostEntries(t *testing.T) {
	for name, damage := range map[string]func(*site){
		"blocks": func(s *site) { damageTwoBlocks(s) },
		"file":   func(s *site) { must.OK(s.t, s.disk.Remove(s.packFiles()[0])) },
	} {
		inBubble(t, name, nil, func(t *testing.T, s *site) {
			s.Expect(t, "MILLRACE LOST => \"entries\":0")
			stale := s.lost().Digest
			damage(s)
			s.awaitWarning("drop-lost")
			s.Expect(t, "MILLRACE LOST DROP "+stale+" => have changed")
			lost := s.unreadable()
			if dropped := s.dropLost(); dropped.Entries != uint64(len(lost)) {
				t.Errorf("%d entries are dropped, but %d were unreadable", dropped.Entries, len(lost))
			}
			must.OK(t, s.backUp())
			s.kill()
			must.OK(t, s.start())
			got := append(s.readAll("s", "g"), lost...)
			wantNumbers(t, "the delivered and the lost entries", got, 1, 600)
			s.run("XADD s MAXLEN 500 601-1 f v")
			s.awaitWarning("")
		})
	}
}

func TestVerifyFindsTheDamageInAllFiles(t *testing.T) {
	inBubble(t, "two files", nil, func(t *testing.T, s *site) {
		for _, path := range s.packFiles() {
			s.flipBit(path, inEarlyBlock)
		}
		s.run("MILLRACE LOST VERIFY")
		if dropped := s.dropLost(); len(dropped.Ranges) != 2 {
			t.Errorf("dropped: %+v", dropped)
		}
		must.OK(t, s.backUp())
	})
}

func TestDamageThatLosesNoEntryIsRepairedInPlace(t *testing.T) {
	inBubble(t, "table of contents", nil, func(t *testing.T, s *site) {
		s.stop()
		info, err := s.disk.Stat(s.packFiles()[0])
		must.OK(t, err)
		s.flipBit(s.packFiles()[0], info.Size()-12)
		must.OK(t, s.start())
		time.Sleep(10 * time.Second)
		s.awaitWarning("")
		if !s.log.Has("pack-damaged") {
			t.Error("the node has not noticed the damage")
		}
		wantNumbers(t, "the group", s.readAll("s", "g"), 1, 600)
	})
}
