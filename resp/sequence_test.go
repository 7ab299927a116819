package resp_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

const (
	okReply = "+OK\r\n"
	// queuedReplies answer MULTI and one command, and execReplies also their EXEC.
	queuedReplies = okReply + "+QUEUED\r\n"
	execReplies   = queuedReplies + "*1\r\n" + okReply
)

// scripted is a connection whose requests the test answers in place of a partition.
type scripted struct {
	*client
	f *fixture
}

// startPipeline sends commands that are separated by semicolons, in one write.
func startPipeline(t *testing.T, level uint32, pipeline string) scripted {
	f := start(t, resp.Options{Level: func() uint32 { return level }}, "")
	f.router.set(func() { f.router.accepts, f.router.holding = true, true })
	var text strings.Builder
	for line := range strings.SplitSeq(pipeline, ";") {
		text.WriteString(command(strings.Fields(line)...))
	}
	s := scripted{f.dial(), f}
	s.send("%s", text.String())
	return s
}

// describe shows a sequence in brackets, a transaction in parentheses, and a run in braces.
func describe(q *replication.Request) string {
	if q.Run != nil {
		var texts []string
		for _, part := range q.Parts() {
			texts = append(texts, describe(part))
		}
		return "{" + strings.Join(texts, "; ") + "}"
	}
	if q.Exec == nil {
		return string(bytes.Join(q.Args, []byte(" ")))
	}
	var units []string
	for unit := range q.Units() {
		var texts []string
		for _, c := range unit {
			texts = append(texts, describe(c))
		}
		text := strings.Join(texts, "; ")
		if !unit[0].Step.Has(replication.Single) {
			text = "(" + text + ")"
		}
		units = append(units, text)
	}
	if q.Sequence {
		return "[" + strings.Join(units, "; ") + "]"
	}
	return units[0]
}

// submitted waits for the next requests, which must be those that the session submits together.
func (s scripted) submitted(want string) (requests []*replication.Request) {
	s.t.Helper()
	return s.match(s.takeHeld(), want)
}

// submittedApart is like submitted, and splits runs first.
func (s scripted) submittedApart(want string) (requests []*replication.Request) {
	s.t.Helper()
	for _, q := range s.takeHeld() {
		if q.Run != nil {
			requests = append(requests, q.Split()...)
		} else {
			requests = append(requests, q)
		}
	}
	return s.match(requests, want)
}

func (s scripted) takeHeld() (requests []*replication.Request) {
	r := s.f.router
	r.await(func() bool { return len(r.held) > 0 })
	r.set(func() { requests, r.held = r.held, nil })
	return requests
}

func (s scripted) match(requests []*replication.Request, want string) []*replication.Request {
	s.t.Helper()
	var got []string
	for _, q := range requests {
		got = append(got, describe(q))
	}
	if strings.Join(got, "; ") != want {
		s.t.Fatalf("the session submitted %q, want %q", got, want)
	}
	return requests
}

func (s scripted) reply(q *replication.Request, o replication.Outcome, reply string) {
	q.To.Fill(o, []byte(reply))
	s.f.server.Flush()
}

func (s scripted) run(requests ...*replication.Request) {
	for _, q := range requests {
		s.run(q.Exec...)
		s.reply(q, replication.Ran, okReply)
	}
}

func TestPipelineIsSubmittedInFewRounds(t *testing.T) {
	const tx = "multi; set a; exec; "
	const filtered, plain = "xreadgroup group g c streams filtered >", "xreadgroup group g c streams s >"
	for _, row := range []struct {
		name, pipeline string
		rounds         []string
	}{
		{"transactions", tx + "set b; multi; set c; get d; exec", []string{"[(set a); set b; (set c; get d)]"}},
		{"one transaction", "multi; set a; set b; exec", []string{"[(set a; set b)]"}},
		{"blocking commands", "blpop l 0; blpop l 0; set b", []string{"[blpop l 0; blpop l 0; set b]"}},
		{"another database", tx + "set b; select 1; set c", []string{"[(set a); set b]", "set c"}},
		{"invalid arguments", tx + "set b; picky bad; set c", []string{"[(set a); set b]", "set c"}},
		{"unfinished transaction", tx + "set b; multi; set c", []string{"[(set a); set b]"}},
		{"writes that may feed blocked clients", "rename a b; eval x 0; del b", []string{"rename a b; eval x 0; del b"}},

		{"plain reads", plain + ";" + plain + "; set b", []string{plain + "; " + plain + "; set b"}},
		{"filtered read", filtered + "; set b", []string{filtered, "set b"}},
		{"filtered reads", strings.Repeat(filtered+";", 3) + "set b", []string{filtered, "[" + filtered + "; " + filtered + "; set b]"}},
		{"other streams", filtered + "; xack s g 1-1;" + plain, []string{filtered + "; xack s g 1-1; " + plain}},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := startPipeline(t, feature.Newest, row.pipeline)
			for _, want := range row.rounds {
				s.run(s.submitted(want)...)
			}
		})
	}
}

func TestRestOfAShortenedSequenceRunsOnce(t *testing.T) {
	s := startPipeline(t, feature.Newest, "multi; set a; exec; blpop l 0; multi; set b; exec; set c")
	q := s.submitted("[(set a); blpop l 0; (set b); set c]")[0]
	q.Exec = q.Exec[:1]
	s.run(q)
	s.expect(execReplies)
	s.run(s.submitted("blpop l 0")...)
	s.run(s.submitted("[(set b); set c]")...)
	s.expect(okReply + execReplies + okReply)
}

func TestFailedSequenceRunsAgainUnlessItTimedOut(t *testing.T) {
	for _, row := range []struct {
		outcome replication.Outcome
		reply   string
		again   bool
	}{
		{replication.Uncertain, "-UNCERTAIN the write may have run\r\n", false},
		{replication.NotRun, "-CLUSTERDOWN no leader\r\n", false},
		{replication.NotRun, "-CLUSTERDOWN\r\n", false},
		{replication.NotRun, "-MISCONF the disk is full\r\n", true},
		{replication.NotRun, "-ERR the key is -CLUSTERDOWN \r\n", true},
	} {
		s := startPipeline(t, feature.Newest, "multi; set a; exec; set b")
		s.reply(s.submitted("[(set a); set b]")[0], row.outcome, row.reply)
		if !row.again {
			s.expect(queuedReplies + row.reply + row.reply)
			continue
		}
		s.run(s.submitted("(set a)")...)
		s.run(s.submitted("set b")...)
		s.expect(execReplies + okReply)
	}
}

func TestSequenceRunsAfterAHalfClose(t *testing.T) {
	s := startPipeline(t, feature.Newest, "multi; set a; exec; set b; set c")
	s.closeWrite()
	q := s.submitted("[(set a); set b; set c]")[0]
	q.Exec = q.Exec[:1]
	s.run(q)
	s.run(s.submitted("[set b; set c]")...)
	s.expectClose(execReplies + okReply + okReply)
}

func TestReturnedAddIsNeverStoredAfterALaterOne(t *testing.T) {
	const first = "xadd t * n 1"
	returned := string(commands.AppendError(nil, commands.ErrTopicUnknown))
	for _, row := range []struct {
		later, submitted string
		overtakes        bool
	}{
		{"xadd t * n 2", "xadd t * n 2", true},
		{"multi; xadd t * n 2; exec", "[(xadd t * n 2)]", true},
		{"multi; xadd t * n 2; exec; select 0", "(xadd t * n 2)", true},
		{"multi; set a; exec; xadd t * n 2", "[(set a); xadd t * n 2]", true},
		{"xadd other * n 2", "xadd other * n 2", false},
		{"multi; set a; exec", "[(set a)]", false},
		{"multi; set a; exec; select 0", "(set a)", false},
	} {
		s := startPipeline(t, feature.Newest, first+";"+row.later)
		requests := s.submittedApart(first + "; " + row.submitted)
		s.reply(requests[0], replication.NotRun, returned)
		s.run(requests[1])
		if row.overtakes {
			s.expect("-TRYAGAIN ")
			continue
		}
		s.run(s.submitted(first)...)
		s.expect(okReply)
	}

	adds := []string{first, "xadd t * n 2", "xadd t * n 3"}
	s := startPipeline(t, feature.Newest, strings.Join(adds, ";"))
	for _, q := range slices.Backward(s.submittedApart(strings.Join(adds, "; "))) {
		s.reply(q, replication.NotRun, returned)
	}
	for _, add := range adds {
		s.run(s.submitted(add)...)
		s.expect(okReply)
	}
}
