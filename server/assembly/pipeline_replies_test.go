package assembly

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/servertest"
)

// largeValue is the V in the commands of these tests.
var largeValue = strings.Repeat("v", 256<<10)

const (
	largeUnits = 40
	// minLargeRounds is the fewest sequences in which largeUnits replies stay below 2 MiB each.
	minLargeRounds = largeUnits / 8
)

// expand returns the commands of a unit n times, with V as a large value and # as the unit's number.
func expand(unit string, n int) (lines []string) {
	for i := range n {
		lines = append(lines, servertest.LinesOf(strings.NewReplacer(" V", " "+largeValue, "#", fmt.Sprint(i)).Replace(unit))...)
	}
	return lines
}

// wantLargeReplies checks that each unit of a pipeline returns a large value.
func wantLargeReplies(t *testing.T, c *servertest.Client, lines []string) {
	t.Helper()
	if got := strings.Count(fmt.Sprint(c.Exchange(t, lines...)), largeValue); got != largeUnits {
		t.Errorf("%.60s: got %d values, want %d", lines[len(lines)-2], got, largeUnits)
	}
}

func TestPipelineWithLargeRepliesRunsInParts(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, with one client at a time")
	const group = "XGROUP CREATE k g 0 MKSTREAM"
	for _, level := range []uint32{feature.Floor, feature.Newest} {
		must.OK(t, live(t, newDisk(), commandstest.TableAt(level), func(c *servertest.Client) {
			c.DoWords(t, "CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0")
			wantLargeReplies(t, c, slices.Concat(expand("RPUSH k V", largeUnits), expand("BLPOP k 0", largeUnits)))
		}))
	}
	p := start(t, newDisk(), onePartition)
	dial(t, p).DoWords(t, "CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0")
	for _, row := range []struct{ setup, each, unit string }{
		{"PING", "RPUSH k V", "BLPOP k 0"},
		{"PING", "RPUSH k V", "BLMPOP 0 1 k LEFT COUNT 1"},
		{"PING", "RPUSH k V", "MULTI; LPOP k 1; EXEC"},
		{"PING", "ZADD k 1 V#", "BZPOPMIN k 0"},
		{"PING", "SET k# V", "MULTI; GETDEL k#; EXEC"},
		{group, "XADD k * f V", "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS k >"},
		{"XQ.TOPIC k SHARDS 2; " + group, "XADD k * f V", "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS k >"},
		{"SET k V", "PING", "MULTI; GET k; INCR n; EXEC"},
		{"SET k V", "PING", "MULTI; INCR n; EXEC; GET k"},
		{"SET k V", "PING", "MULTI; EVAL return(redis.call('get',KEYS[1])) 1 k; EXEC"},
		{"HSET k large V", "HSET k # v", "MULTI; HGET k large; INCR n; EXEC"},
		{"RPUSH k V", "RPUSH k v", "MULTI; LRANGE k 0 -1; INCR n; EXEC"},
		{"XADD k * f V", "XADD k * f v", "MULTI; XRANGE k - +; INCR n; EXEC"},
		{"SET V 1", "PING", "MULTI; KEYS v*; INCR n; EXEC"},
	} {
		setup, c := dial(t, p), dial(t, p)
		setup.Must(t, "FLUSHALL")
		must.OK(t, firstError(setup.Exchange(t, slices.Concat(expand(row.setup, 1), expand(row.each, largeUnits))...)))
		began := p.applied()
		wantLargeReplies(t, c, expand(row.unit, largeUnits))
		if rounds := p.applied() - began; rounds < minLargeRounds {
			t.Errorf("%s took %d log entries, so one built over 2 MiB of replies", row.unit, rounds)
		}
	}
}

func TestPipelineOfLargeReadsIsThrottled(t *testing.T) {
	p := start(t, newDisk(), onePartition)
	c, other := dial(t, p), dial(t, p)
	other.Must(t, "SET k "+largeValue)
	const units = 400 // more than the sockets hold
	must.OK(t, c.SendLines(expand("MULTI; GET k; EXEC", units)...))
	c.Replies(t, 1)
	other.Must(t, "SET k small")
	if last := c.Replies(t, 3*units-1)[3*units-2]; fmt.Sprint(last) != "[small]" {
		t.Error("the last reply was built before the client had read the first ones")
	}
}

// No estimate foresees these replies, but a client that reads them must not lose them.
func TestRepliesOfASequenceDoNotExceedTheOutputLimitTogether(t *testing.T) {
	p := start(t, newDisk(), onePartition)
	c := dial(t, p)
	c.DoWords(t, "CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
	c.Exchange(t, expand("RPUSH k V", largeUnits)...)
	wantLargeReplies(t, dial(t, p), expand("MULTI; EVAL return(redis.call('lpop','k')) 0; EXEC", largeUnits))

	c.Must(t, "SET k "+largeValue)
	must.OK(t, c.SendLines(servertest.LinesOf("MULTI; INCR n; EXEC; MULTI; GET k; GET k; GET k; GET k; GET k; EXEC; PING")...))
	for range 12 {
		if _, err := c.Next(); err != nil {
			return
		}
	}
	t.Error("a transaction whose own reply exceeds the limit did not end the connection")
}

func TestSmallRepliesFromLargeValuesShareTheirRounds(t *testing.T) {
	p := start(t, newDisk(), onePartition)
	c := dial(t, p)
	c.Exchange(t, "XGROUP CREATE s g 0 MKSTREAM", "SET bits "+largeValue, "HSET h large "+largeValue)
	c.Exchange(t, expand("RPUSH l "+largeValue[:1000]+"; XADD s * f "+largeValue[:1000]+"; HSET h # v", 3000)...)
	for _, unit := range []string{
		"BLPOP l 0", unitWithBlock, "MULTI; LRANGE l 0 0; HGET h 1; XRANGE s - + COUNT 1; INCR n; EXEC", "MULTI; SETBIT bits 7 1; EXEC",
	} {
		wantSharedRounds(t, dial(t, p), p, unit)
	}
}
