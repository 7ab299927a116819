package console

import (
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// confirmDeletions asks for confirmation if an XQ.SET command deletes entries, a group or records of jobs.
func (r *request) confirmDeletions(database int, command []string) error {
	if !r.may(redisconn.Args(command)...) {
		return nil // the node rejects the command
	}
	words := display.Texts(command)
	p := subjectOf(database, words[1], "")
	if len(words) > 3 && words[2] == "GROUP" {
		return r.confirmGroupPolicy(p.To(words[3]), beforeUnset(words[4:]))
	}
	s, err := r.completeStream(p)
	if err != nil {
		return err
	}
	excess := r.excess(s, slices.Concat(beforeUnset(words[2:])...))
	if excess == "" {
		return nil
	}
	return r.confirm("Apply the new retention to "+p.Stream.String()+"? This deletes "+excess+".", "Apply and delete")
}

// beforeUnset returns the options that a command of replaceCommand sets.
func beforeUnset(words []display.Text) policy {
	all := policyOf(words)
	if unset := slices.IndexFunc(all, func(option []display.Text) bool { return option[0] == "UNSET" }); unset >= 0 {
		return all[:unset]
	}
	return all
}

func (r *request) confirmGroupPolicy(p subject, next policy) error {
	g, err := r.group(p)
	if err != nil {
		return err
	}
	old := policyOf(g.Settings)
	loss := old.historyLoss(next)
	if g.IsQueue() && !next.has("ACKWAIT") {
		s, err := r.completeStream(subjectOf(p.Database, p.Stream, ""))
		if err != nil {
			return err
		}
		if lost := s.LostJobs(g); lost != "" {
			loss = strings.TrimSpace(loss + " Retention can then delete " + lost + ".")
		}
	}
	if !next.has("GROUPIDLE") || old.has("GROUPIDLE") && old.number("GROUPIDLE") <= next.number("GROUPIDLE") {
		if loss == "" {
			return nil
		}
		return r.confirm("Apply the new settings to "+p.Group.String()+"? "+loss, "Apply and delete")
	}
	text := "Delete consumer group " + p.Group.String() + " once it has been idle for " + next.short("GROUPIDLE", 0) + "?"
	q := &question{text, "Apply", "The group now has " + display.Count(g.Pending, "pending entry", "pending entries") + ". The entries remain in the stream. " + loss}
	return q.ask(r)
}

// excess describes the entries that retention settings would delete now; see overview.Stream.Excess.
func (r *request) excess(s *overview.Stream, settings []display.Text) string {
	return s.Excess(settings, overview.Measure{
		CountBefore: func(at time.Time) (int, error) { return r.xq().Count(string(s.Name), "-", "("+idAt(at)) },
		Bytes: func() (int64, error) {
			info, err := r.xq().Info(string(s.Name))
			return info.Bytes, err
		},
		Newest: func(n int) ([][][]byte, error) { return r.xq().NewestFields(string(s.Name), n) },
	})
}
