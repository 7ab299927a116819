package resp_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

// answerRun gives each command of a run its reply.
func (s scripted) answerRun(q *replication.Request, replies ...string) {
	each := q.To.(replication.RunReplier).Commands()
	for _, reply := range replies {
		each.Fill(replication.Ran, []byte(reply))
	}
	s.reply(q, replication.Ran, "")
}

func TestAdjacentWritesFormARun(t *testing.T) {
	large := "expire " + strings.Repeat("k", 3000) + " 1"
	for _, row := range []struct{ name, pipeline, want string }{
		{"one write", "del a", "del a"},
		{"different commands", "del a; xack s g 1-1; xadd s * f v", "{del a; xack s g 1-1; xadd s * f v}"},
		{"a command in between", "del a; del b; ping; del d; del e", "{del a; del b}; {del d; del e}"},
		{"a refused command", "del a; xadd s x f v; del b; del c", "del a; {del b; del c}"},
		{"a script", "del a; del b; eval x 0; del c", "{del a; del b}; eval x 0; del c"},
		{"another database", "del a; select 1; del b", "del a; del b"},
		{"a large command", "del a; " + large + "; del b", "del a; " + large + "; del b"},
		{"no replies", "client reply off; del a; del b", "del a; del b"},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := startPipeline(t, feature.Newest, row.pipeline)
			s.run(s.submitted(row.want)...)
		})
	}
}

func TestRefusalOfARunAnswersEachCommand(t *testing.T) {
	s := startPipeline(t, feature.Newest, "del a; del b; del c; ping")
	s.reply(s.submitted("{del a; del b; del c}")[0], replication.Uncertain, "-UNCERTAIN\r\n")
	s.expect(strings.Repeat("-UNCERTAIN\r\n", 3) + "+PONG\r\n")
}

func TestDroppedRunClosesItsConnection(t *testing.T) {
	s := startPipeline(t, feature.Newest, "del a; del b")
	s.reply(s.submitted("{del a; del b}")[0], replication.Dropped, "")
	s.expectClose("")
}

func TestPartsOfARunKeepTheirPlace(t *testing.T) {
	s := startPipeline(t, feature.Newest, "del a; del b; del c; get d")
	requests := s.submitted("{del a; del b; del c}; get d")
	parts := requests[0].Split()
	s.reply(requests[1], replication.Ran, ":4\r\n")
	for _, i := range []int{2, 0, 1} {
		s.reply(parts[i], replication.Ran, "+"+describe(parts[i])+"\r\n")
	}
	s.expect("+del a\r\n+del b\r\n+del c\r\n:4\r\n")

	s.send("%s", command("del", "e")+command("del", "f"))
	s.run(s.submitted("del e; del f")...) // runs pause after a split
}

func TestCommandThatReturnsFromARunIsRetriedAlone(t *testing.T) {
	s := startPipeline(t, feature.Newest, "del a; xadd t * f 1; del b; xadd t * f 2")
	returns := "-" + commands.ErrTopicUnknown.Error() + "\r\n"
	s.answerRun(s.submitted("{del a; xadd t * f 1; del b; xadd t * f 2}")[0], ":1\r\n", returns, ":3\r\n", returns)
	s.reply(s.submitted("xadd t * f 1")[0], replication.Ran, ":2\r\n")
	s.reply(s.submitted("xadd t * f 2")[0], replication.Ran, ":4\r\n")
	s.expect(":1\r\n:2\r\n:3\r\n:4\r\n")
}

func TestReturnedEntryDoesNotFollowOneOfALaterRun(t *testing.T) {
	s := startPipeline(t, feature.Newest, "xadd t * f 1; eval x 0; del a; xadd t * f 2")
	requests := s.submitted("xadd t * f 1; eval x 0; {del a; xadd t * f 2}")
	s.reply(requests[0], replication.Ran, "-"+commands.ErrTopicUnknown.Error()+"\r\n")
	s.run(requests[1])
	s.answerRun(requests[2], ":0\r\n", "+1-1\r\n")
	s.expect("-TRYAGAIN the topic was deleted")
}

func TestRepliesOfARunCountTowardTheOutputLimit(t *testing.T) {
	large := "+" + strings.Repeat("x", 50<<10) + "\r\n"
	for limit, fits := range map[int64]bool{100 << 10: false, 1 << 20: true} {
		limits := resp.DefaultLimits()
		limits.Output.Hard = limit
		f := start(t, resp.Options{}, "")
		f.server.SetLimits(limits)
		f.router.set(func() { f.router.holding = true })
		s := scripted{f.dial(), f}
		s.send("%s", strings.Repeat(command("del", "a"), 3))
		s.answerRun(s.submitted("{del a; del a; del a}")[0], large, large, large)
		if fits {
			s.expect(strings.Repeat(large, 3))
		} else {
			s.expectClose("")
		}
	}
}

func TestLargeNoteKeepsACommandOutOfARun(t *testing.T) {
	f := start(t, resp.Options{}, "")
	f.router.set(func() { f.router.holding, f.router.note = true, make([]byte, 3000) })
	s := scripted{f.dial(), f}
	s.send("%s", strings.Repeat(command("del", "a"), 2))
	s.run(s.submitted("del a; del a")...)
}

func TestCommandsOfARunCountAsUnfinished(t *testing.T) {
	f := start(t, resp.Options{MaxUnfinished: 2}, "")
	f.router.set(func() { f.router.holding = true })
	s := scripted{f.dial(), f}
	s.send("%s", strings.Repeat(command("del", "a"), 3))
	s.run(s.submitted("{del a; del a}")...)
	s.run(s.submitted("del a")...)
	s.expect(strings.Repeat(okReply, 3))
}
