package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// stored holds the ID of each token in the final content of the journals.
type stored map[string]history.ID

func (ids stored) has(token string) bool {
	_, found := ids[token]
	return found
}

// newest returns the ID of the last token in a reply, or zero.
func (ids stored) newest(reply any) (id history.ID) {
	for _, token := range tokensOf(reply) {
		id = ids[token]
	}
	return id
}

// JournalKeys returns the keys of the streams and topics that the pipelines write.
func (w *Workload) JournalKeys() (keys []string) {
	for _, c := range w.pipeliners {
		for _, j := range c.journals {
			keys = append(keys, j.key)
		}
	}
	return keys
}

// CheckPipelines compares the replies to the deep pipelines with the final state, and returns the
// first violation. Call it after Stop, once abandoned commands have finished.
func (w *Workload) CheckPipelines(c Conn) error {
	ids := stored{}
	for _, key := range w.JournalKeys() {
		if err := ids.read(c, key); err != nil {
			return fmt.Errorf("journal %s: %w", key, err)
		}
	}
	for _, p := range w.pipelines() {
		if err := p.check(ids); err != nil {
			return fmt.Errorf("pipeline %s: %w\n%v", p.name, err, p)
		}
	}
	return nil
}

// PipelineError returns the first error reply or missing reply that only a fault can explain. Call
// it after Stop.
func (w *Workload) PipelineError() error {
	for _, p := range w.pipelines() {
		for _, s := range p.steps {
			if !s.ok() && !s.mayFail && s.reply != "QUEUED" {
				return fmt.Errorf("pipeline %s: got %v, want no error", p.name, s)
			}
		}
	}
	return nil
}

// PipelineSummary counts the deep pipelines and the outcomes of their commands. Call it after Stop.
func (w *Workload) PipelineSummary() string {
	outcomes, fed := map[history.Outcome]int{}, 0
	for _, p := range w.pipelines() {
		for _, s := range p.steps {
			outcomes[s.outcome]++
			if slices.Contains(tokensOf(s.reply), "#fed") {
				fed++
			}
		}
	}
	return fmt.Sprintf("%d deep pipelines, commands %v, %d replies with fed data", len(w.pipelines()), outcomes, fed)
}

func (w *Workload) pipelines() (all []*pipeline) {
	for _, c := range w.pipeliners {
		all = append(all, c.sent...)
	}
	return all
}

// read adds the tokens of a journal.
func (ids stored) read(c Conn, key string) error {
	reply, err := One(c, "XRANGE", key, "-", "+")
	if err != nil {
		return err
	}
	entries, err := entriesOf(reply)
	for _, e := range entries {
		if ids.has(e.Payload) {
			return fmt.Errorf("a command ran twice: got %s at %v and %v, want it once", e.Payload, ids[e.Payload], e.ID)
		}
		ids[e.Payload] = e.ID
	}
	return err
}

func (p *pipeline) check(ids stored) error {
	last := map[*journal]write{}
	for _, w := range p.writes {
		if err := cmp.Or(w.checkDatabase(), w.checkOutcome(ids)); err != nil {
			return err
		}
		if !ids.has(w.token) {
			continue
		}
		if earlier := last[w.journal]; ids[w.token].Compare(ids[earlier.token]) < 0 {
			return fmt.Errorf("commands were reordered: got %v at %v, want it after %v at %v", w, ids[w.token], earlier, ids[earlier.token])
		}
		last[w.journal] = w
	}
	for _, check := range p.checks {
		if err := check(ids); err != nil {
			return err
		}
	}
	return nil
}

// added reports whether the reply confirms an entry.
func (w write) added() bool { return w.ok() && w.reply != nil }

// checkDatabase checks that the write ran in another database if, and only if, a SELECT has run.
func (w write) checkDatabase() error {
	selected := history.Refused
	if w.selects != nil {
		selected = w.selects.outcome
	}
	switch {
	case selected == history.Refused && w.ok() && !w.added():
		return fmt.Errorf("got %v, want an ID: no SELECT has run", w)
	case selected == history.OK && w.added():
		return fmt.Errorf("got %v, want nil after %v", w, w.selects)
	}
	return nil
}

// checkOutcome checks that the journal agrees with the reply.
func (w write) checkOutcome(ids stored) error {
	switch {
	case w.added() && ids[w.token].String() != w.reply:
		return fmt.Errorf("an acknowledged entry is lost: got ID %v in the journal, want that of %v", ids[w.token], w)
	case !w.added() && w.outcome != history.Unknown && ids.has(w.token):
		return fmt.Errorf("a rejected command ran: got an entry at %v, want none for %v", ids[w.token], w)
	}
	return nil
}

// checkSees checks that a read of the last entry reflects the acknowledged writes before an index.
// Topics are exempt: with a full disk, their reads end at the lowest floor.
func (p *pipeline) checkSees(ids stored, read *step, j *journal, index int) error {
	if !read.ok() || j.topic {
		return nil
	}
	for _, w := range p.writes {
		if w.journal == j && w.index < index && w.added() && ids.newest(read.reply).Compare(ids[w.token]) < 0 {
			return fmt.Errorf("a command ran too early: got %v, want it to see %v", read, w)
		}
	}
	return nil
}

// checkMisses checks that a read reflects no write that was sent after a command.
func (p *pipeline) checkMisses(ids stored, read *step, j *journal, command *step) error {
	for _, w := range p.writes {
		if w.journal == j && w.index > command.index && ids.has(w.token) && ids.newest(read.reply).Compare(ids[w.token]) >= 0 {
			return fmt.Errorf("%v ran before %v was answered: got %v, want an earlier entry", w, command, read)
		}
	}
	return nil
}

// checkTokens checks the tokens in the reply of a command, unless the command failed.
func checkTokens(s *step, want ...string) error {
	if s.ok() && !slices.Equal(tokensOf(s.reply), want) {
		return fmt.Errorf("got %v, want the tokens %q", s, want)
	}
	return nil
}

// checkAtLeast checks the integer reply of a command, unless the command failed.
func checkAtLeast(s *step, want int) error {
	if n, is := s.reply.(int64); s.ok() && (!is || n < int64(want)) {
		return fmt.Errorf("got %v, want an integer of at least %d", s, want)
	}
	return nil
}

func allOK(steps ...*step) bool {
	return !slices.ContainsFunc(steps, func(s *step) bool { return !s.ok() })
}

// String lists the commands and their results.
func (p *pipeline) String() string {
	var b strings.Builder
	for _, s := range p.steps {
		fmt.Fprintf(&b, "  %v\n", s)
	}
	return b.String()
}
