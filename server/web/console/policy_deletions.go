package console

import (
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// confirmDeletions asks for confirmation if an XQ.SET command deletes entries or a group.
func (r *request) confirmDeletions(database int, command []string) error {
	if !r.may(arguments(command)...) {
		return nil // the node rejects the command
	}
	words := make([]overview.Text, len(command))
	for i, w := range command {
		words[i] = overview.Text(w)
	}
	p := subjectOf(database, words[1], "")
	if len(words) > 3 && words[2] == "GROUP" {
		return r.confirmGroupIdle(p.To(words[3]), policyOf(words[4:]))
	}
	s, err := r.completeStream(p)
	if err != nil {
		return err
	}
	excess := r.excess(s, policyOf(words[2:]))
	if excess == "" {
		return nil
	}
	return r.confirm("Apply the new retention to "+p.Stream.String()+"? This deletes "+excess+".", "Apply and delete")
}

func (r *request) confirmGroupIdle(p subject, next policy) error {
	if !next.has("GROUPIDLE") {
		return nil
	}
	g, err := r.group(p)
	if err != nil {
		return err
	}
	if old := policyOf(g.Settings); old.has("GROUPIDLE") && old.number("GROUPIDLE") <= next.number("GROUPIDLE") {
		return nil
	}
	text := "Delete consumer group " + p.Group.String() + " once it has been idle for " + next.short("GROUPIDLE", 0) + "?"
	q := &question{text, "Apply", "The group now has " + overview.Count(g.Pending, "pending entry", "pending entries") + ". The entries remain in the stream."}
	return q.ask(r)
}

// excess describes the entries that a retention policy would delete now, such as "491 of 501 entries".
// It returns "" only if there are certainly none.
func (r *request) excess(s *overview.Stream, limits policy) string {
	deletable := deletableEntries(s, limits)
	if deletable <= 0 {
		return ""
	}
	n, exact, err := r.countExcess(s, limits)
	qualifier := ""
	switch {
	case err != nil: // the user may lack permission to count
		qualifier, n = "up to ", deletable
	case n == 0 && exact:
		return ""
	case !exact:
		qualifier = "about "
	case limits.has("ACKED"):
		qualifier = "up to "
	}
	return qualifier + overview.Number(int64(min(n, deletable))) + " of " + overview.Count(int(s.Length), "entry", "entries")
}

// deletableEntries returns an upper bound on the number of entries that ACKED does not protect.
func deletableEntries(s *overview.Stream, limits policy) int {
	n := int(s.Length)
	if !limits.has("ACKED") {
		return n
	}
	if s.InAll == 0 {
		return 0 // without groups, no entry is acknowledged
	}
	for i := range s.Groups {
		n = min(n, int(s.Length)-int(s.Groups[i].Lag))
	}
	return n
}

// countExcess counts the entries beyond the limits. For MAXBYTES, it assumes entries of equal size.
func (r *request) countExcess(s *overview.Stream, limits policy) (n int, exact bool, err error) {
	exact = true
	if limits.has("MAXLEN") {
		n = beyondMaxLen(s, int(limits.number("MAXLEN")))
	}
	if oldest := time.Now().UnixMilli() - limits.number("MAXAGE"); limits.has("MAXAGE") && oldest > s.First {
		expired, err := r.do("MILLRACE", "COUNT", s.Name, "-", "("+idAt(time.UnixMilli(oldest))).Int()
		if err != nil {
			return 0, false, err
		}
		exact = s.Topic == nil || n == 0 // the two limits may affect different shards
		n = max(n, expired)
	}
	if !limits.has("MAXBYTES") {
		return n, exact, nil
	}
	info, err := r.do("XQ.INFO", s.Name).Result()
	size, limit := redisconn.FieldsOf(info).Int("bytes"), limits.number("MAXBYTES")
	if err != nil || size <= limit {
		return n, exact, err
	}
	fitting := float64(s.Length) * float64(limit) / float64(size)
	return max(n, beyondMaxLen(s, int(fitting))), false, nil
}
