package xq

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Queue is a work queue.
type Queue struct {
	Stream, Group string
	DeadLetters   string // where the fields of dead jobs are found; empty for nowhere
}

// FullJob is a job with the fields of its entry, dead letter or schedule.
type FullJob struct {
	xqreply.Job
	Fields   [][]byte // alternating names and values; nil if they are gone or unreadable
	InStream bool     // the stream has the job's entry
	Recurs   bool     // it is a recurring schedule

	unreadable error
}

// KnownFields returns Fields or, if those are gone, the type that the history has kept.
func (j *FullJob) KnownFields() [][]byte {
	if j.Fields == nil && j.Type != "" {
		return [][]byte{[]byte("type"), []byte(j.Type)}
	}
	return j.Fields
}

// fieldsBatch is how many entries one pipeline reads.
const fieldsBatch = 100

// WithFields adds the fields to some jobs, or to consecutive scheduled ones. It omits those that the node refuses to read.
func (c Client) WithFields(q Queue, jobs []xqreply.Job) ([]FullJob, error) {
	all := make([]FullJob, len(jobs))
	for i, j := range jobs {
		all[i].Job = j
	}
	if len(jobs) > 0 && jobs[0].ID == "" {
		return all, c.readSchedules(q.Stream, all)
	}
	for batch := range slices.Chunk(all, fieldsBatch) {
		if err := c.readEntries(q, batch); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (c Client) readEntries(q Queue, jobs []FullJob) error {
	var commands [][]any
	var readers []*FullJob
	read := func(j *FullJob, stream, id string) {
		commands, readers = append(commands, []any{"XRANGE", stream, id, id}), append(readers, j)
	}
	for i := range jobs {
		j := &jobs[i]
		read(j, q.Stream, j.ID)
		if j.DeadID != "" && q.DeadLetters != "" {
			read(j, q.DeadLetters, j.DeadID)
		}
	}
	for i, reply := range c.ReadAll(commands) {
		j, isEntry := readers[i], i == 0 || readers[i-1] != readers[i]
		found, err := reply.Slice()
		switch {
		case redisconn.IsFailure(err):
			return err
		case err != nil:
			j.unreadable = err
		case len(found) > 0 && isEntry:
			j.Fields, j.InStream = FieldsOf(found[0]), true
		case len(found) > 0:
			j.addDeadLetter(FieldsOf(found[0]))
		}
	}
	return nil
}

// addDeadLetter fills in what the job's entry and record lack.
func (j *FullJob) addDeadLetter(fields [][]byte) {
	own, _, attempts := xqreply.SplitDeadLetter(fields)
	if !j.InStream {
		j.Fields = own
	}
	if j.Failed == nil {
		j.Failed = attempts
	}
}

func (c Client) readSchedules(stream string, jobs []FullJob) error {
	// XQ.JOBS lists the jobs that wait for others last, and with their fields.
	for ; len(jobs) > 0 && jobs[len(jobs)-1].Waits != nil; jobs = jobs[:len(jobs)-1] {
		j := &jobs[len(jobs)-1]
		j.Fields = bytesOf(redisconn.Args(j.Waits.Fields))
	}
	if len(jobs) == 0 {
		return nil
	}
	found, err := c.Scheduled(stream, strconv.FormatInt(jobs[0].Due, 10), nameBefore(jobs[0].Name), len(jobs))
	if redisconn.IsFailure(err) {
		return err
	}
	byName := map[string]Scheduled{}
	for _, s := range found {
		byName[s.Name] = s
	}
	for i := range jobs {
		s := byName[jobs[i].Name]
		jobs[i].Fields, jobs[i].Recurs, jobs[i].unreadable = bytesOf(s.Fields), s.EveryMs > 0 || s.Cron != "", err
	}
	return nil
}

// nameBefore returns a text that sorts just before a name.
func nameBefore(name string) string {
	if name == "" {
		return ""
	}
	start, last := name[:len(name)-1], name[len(name)-1]
	if last == 0 {
		return start
	}
	return start + string([]byte{last - 1}) + "\xff\xff\xff\xff"
}

// Matching is like WithFields, and keeps the jobs that pass a filter, which may be nil. With a filter,
// unreadable fields are an error, and a job whose fields are gone matches only by its type.
func (c Client) Matching(q Queue, jobs []xqreply.Job, only *filter.Filter) ([]FullJob, error) {
	all, err := c.WithFields(q, jobs)
	if err != nil || only == nil {
		return all, err
	}
	for _, j := range all {
		if j.Fields == nil && j.unreadable != nil {
			return nil, fmt.Errorf("read the fields of job %s for the filter: %w", cmp.Or(j.ID, j.Name), j.unreadable)
		}
	}
	return slices.DeleteFunc(all, func(j FullJob) bool { return !only.Matches(j.KnownFields()) }), nil
}

// eachPage calls fn with the pages of the jobs in a state, until it returns false or an error.
func (c Client) eachPage(q Queue, state string, size int, fn func([]xqreply.Job) (bool, error)) error {
	for cursor := ""; ; {
		page, next, err := c.Jobs(q.Stream, q.Group, state, cursor, size)
		if err != nil {
			return err
		}
		if more, err := fn(page); err != nil || !more || next == "" {
			return err
		}
		cursor = next
	}
}

// EachJob calls fn for the jobs in a state that pass a filter, which may be nil, until it returns false.
func (c Client) EachJob(q Queue, state string, only *filter.Filter, fn func(FullJob) bool) error {
	return c.eachPage(q, state, fieldsBatch, func(page []xqreply.Job) (bool, error) {
		jobs, err := c.Matching(q, page, only)
		return !slices.ContainsFunc(jobs, func(j FullJob) bool { return !fn(j) }), err
	})
}
