package commands

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// This file has XQ.SCHEDULE with AFTER, which adds a job that waits for others.

const (
	// MaxDependencies is how many names can follow AFTER.
	MaxDependencies = 10_000
	// ImportedDropped replaces the state done in IMPORTED, if the worker has dropped the result.
	ImportedDropped = "dropped"
)

var (
	errAfterOnTopic = errors.New("ERR AFTER is not supported on a topic: use a plain stream")
	errAfterSyntax  = fmt.Errorf("%w: the form is AFTER group count name... [ALWAYS] * field value", ErrSyntax)
)

// afterOptions holds the arguments from AFTER on.
type afterOptions struct {
	group       string
	names       []string // without duplicates
	always      bool
	imported    map[string]workflow.Dependency // nil without IMPORTED
	deadLetters map[string]streams.ID          // of the imported dead steps, in place of their results
}

// findAfter returns the index of AFTER in the arguments of XQ.SCHEDULE, or 0. Only NX and ONCE can precede it.
func findAfter(args [][]byte) int {
	i := 3
	for i < len(args) && (EqualFold(args[i], "nx") || EqualFold(args[i], "once")) {
		i++
	}
	if i < len(args) && EqualFold(args[i], "after") {
		return i
	}
	return 0
}

func hasAfter(args [][]byte) bool { return findAfter(args) > 0 }

func parseAfter(args [][]byte) (o scheduleOptions, err error) {
	rest := args[findAfter(args)+1:]
	if len(rest) == 0 {
		return o, errAfterSyntax
	}
	a := &afterOptions{group: string(rest[0])}
	names, rest, err := cutCounted(rest[1:], 1)
	if err != nil {
		return o, err
	}
	if len(rest) > 0 && EqualFold(rest[0], "always") {
		a.always, rest = true, rest[1:]
	}
	if len(rest) > 0 && EqualFold(rest[0], "imported") {
		if rest, err = a.readImported(rest[1:]); err != nil {
			return o, err
		}
	}
	if len(rest) < 3 || len(rest)%2 == 0 || string(rest[0]) != "*" {
		return o, errAfterSyntax
	}
	a.setNames(names)
	o = scheduleOptions{after: a, once: true, onlyNew: true}
	o.Name, o.Fields = string(args[2]), rest[1:]
	return o, checkWaitingFields(o.Fields, names)
}

// CheckWaitingJob validates the arguments of an XQ.SCHEDULE with AFTER.
func CheckWaitingJob(args [][]byte) error {
	_, err := parseAfter(args)
	return err
}

// cutCounted splits a list of items with size arguments each, which begins with their number, from what follows it.
func cutCounted(args [][]byte, size int) (list, rest [][]byte, err error) {
	if len(args) == 0 {
		return nil, nil, errAfterSyntax
	}
	n, ok := ParseInt(args[0])
	switch {
	case ok && n > MaxDependencies:
		return nil, nil, fmt.Errorf("ERR AFTER has %d names; the limit is %d: let intermediate jobs wait for parts of them", n, MaxDependencies)
	case !ok || n < 0 || int(n)*size >= len(args):
		return nil, nil, errAfterSyntax
	}
	return args[1 : 1+int(n)*size], args[1+int(n)*size:], nil
}

func (a *afterOptions) setNames(names [][]byte) {
	seen := make(map[string]bool, len(names))
	for _, text := range names {
		if name := string(text); !seen[name] {
			seen[name] = true
			a.names = append(a.names, name)
		}
	}
}

func (a *afterOptions) readImported(args [][]byte) (rest [][]byte, err error) {
	list, rest, err := cutCounted(args, 4)
	a.imported, a.deadLetters = map[string]workflow.Dependency{}, map[string]streams.ID{}
	for item := range slices.Chunk(list, 4) {
		d := workflow.Dependency{Key: workflow.Key{Name: string(item[0]), Group: a.group}, State: workflow.Done}
		var validID, validState bool
		d.ID, validID = streams.ParseID(item[1], 0)
		d.Dropped, d.Result = string(item[2]) == ImportedDropped, string(item[3])
		if !d.Dropped {
			d.State, validState = workflow.ParseState(string(item[2]))
		}
		needsID := !d.State.Final() && d.State != workflow.Missing
		if !validID || !validState && !d.Dropped || needsID && d.ID.IsZero() || d.State == workflow.Blocked || len(d.Result) > maxResult {
			return nil, fmt.Errorf("ERR IMPORTED has an invalid ID, state or result for '%s'", Quoted(item[0]))
		}
		a.imported[d.Name] = d
		if d.State == workflow.Dead {
			a.deadLetters[d.Name], _ = streams.ParseID(item[3], 0)
		}
	}
	return rest, err
}

func checkWaitingFields(fields, names [][]byte) error {
	const longestState = 16
	if bytesOf(fields)+bytesOf(names)+int64(len(names)*(len(droppedPrefix)+longestState))+maxCarriedResults > maxEntryBytes {
		return errTooLarge
	}
	for i := 0; i < len(fields) && len(names) > 0; i += 2 {
		for _, prefix := range []string{resultPrefix, droppedPrefix, failedPrefix} {
			if bytes.HasPrefix(fields[i], []byte(prefix)) {
				return fmt.Errorf("ERR the field '%s' begins with '%s', which is reserved for the outcomes of dependencies", Quoted(fields[i]), prefix)
			}
		}
	}
	return nil
}

// prefetchAfter loads the IDs of the dependencies that may be unfinished.
func prefetchAfter(t *Prefetcher, s *keyspace.StreamValue, a *afterOptions) {
	g := s.Group([]byte(a.group))
	for _, name := range a.names {
		id := a.imported[name].ID
		if id.IsZero() {
			id, _ = entryOfName(s, g, name)
		}
		if !id.IsZero() {
			id, _ = followRedrives(g, id, 0) // at that time no record has expired
			t.one(s, id, streams.PackIDs)
		}
	}
}

// scheduleAfter runs the command. s is nil if the key is missing.
func scheduleAfter(c *Call, k *keyspace.Key, s *keyspace.StreamValue, o *scheduleOptions) error {
	if s.Shard() != nil {
		return errAfterOnTopic
	}
	name, isStep := stepName(c, o.Name, o.Fields)
	if isStep {
		if err := checkAccepts(s, name); err != nil {
			return err
		}
	}
	if s != nil && o.isRepeated(c, s) {
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}

	after, err := o.after.resolve(c, s)
	if err != nil {
		return err
	}
	if c.Applying {
		if s == nil {
			s = c.DB.PutStream(c.Args[1])
		}
		if c.gaps().find(c, c.Args[1]) != nil {
			c.gaps().derive(c, c.Args[1])
		}
		forgetName(s, o.Name)
		j := workflow.Job{Name: o.Name, Group: o.after.group, After: o.after.names, Always: o.after.always, Fields: cloneFields(o.Fields)}
		if isStep { // before Add, in which a cancelled dependency cancels the job
			trackStep(c, s, &j, name.Workflow)
		}
		s.WorkflowsForWrite().Add(j, after, hostOf(c, s))
		for _, d := range after {
			if _, imported := o.after.imported[d.Name]; imported && !d.State.Final() && !d.Deleted && !d.ID.IsZero() {
				recordName(c, s, d.Name, d.ID)
			}
			if isStep && d.Step == nil { // such as an imported one
				adoptStep(c, s, name.Workflow, d.Key, o.after.deadLetters[d.Name])
			}
		}
		c.DB.Touch(k)
	}
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

// resolve returns the dependencies, or the reason why the stream rejects the job. s may be nil.
func (a *afterOptions) resolve(c *Call, s *keyspace.StreamValue) (after []workflow.Dependency, err error) {
	if s == nil {
		if len(a.names) > 0 {
			return nil, unknownDependency(a.names[0])
		}
		return nil, nil
	}
	g := s.Group([]byte(a.group))
	if a.imported == nil {
		if g != nil && g.Policy().Queue() && g.Policy().History == 0 {
			return nil, fmt.Errorf("ERR AFTER requires HISTORY in the work queue '%s': set it with XQ.ALTER", Quoted([]byte(a.group)))
		}
		if err := admit(c, s); err != nil {
			return nil, err
		}
	}
	c.Cost += len(a.names)
	after = make([]workflow.Dependency, len(a.names))
	for i, name := range a.names {
		if after[i], err = a.dependency(c, s, g, name); err != nil {
			return nil, err
		}
	}
	return after, nil
}

func unknownDependency(name string) error {
	return fmt.Errorf("ERR unknown dependency '%s': no job of the stream has this name, or it has left the history", Quoted([]byte(name)))
}

// dependency returns the current state of a named job in g, which may be nil.
func (a *afterOptions) dependency(c *Call, s *keyspace.StreamValue, g *groups.Group, name string) (workflow.Dependency, error) {
	d, w := workflow.Dependency{Key: workflow.Key{Name: name, Group: a.group}}, s.Workflows()
	_, cancelled := w.CancelledAt(name, c.Now)
	imported, isImported := a.imported[name]
	known := w.Dependency(d.Key)
	switch e, j := s.Scheduled().Get(name), w.Job(name); {
	case name == string(c.Args[2]): // an earlier job may have had the name
		return d, fmt.Errorf("ERR the job '%s' cannot wait for itself", Quoted(c.Args[2]))
	case known != nil:
		d = *known
		if d.Step != nil && d.Dropped && g != nil { // a step keeps its result only while it is awaited
			if result := groups.Finished(g, d.ID, c.Now).Result; result != nil {
				d.Result, d.Dropped = *result, false
			}
		}
	case e != nil && (e.Cron != nil || e.Every > 0):
		return d, fmt.Errorf("ERR the dependency '%s' is a recurring schedule: a job can wait only for one that runs once", Quoted([]byte(name)))
	case e != nil:
	case j != nil:
		d.State = j.State()
	case cancelled, w.Step(name) != nil && w.Step(name).ID.IsZero():
		d.State = workflow.Cancelled
	case isImported && (imported.State.Final() || imported.ID.IsZero()):
		d = imported
	case isImported && !s.LastID().Less(imported.ID):
		d = imported
		readOutcome(c, s, g, &d) // a worker may have finished the job during the import
	default:
		var named bool
		d.ID, named = entryOfName(s, g, name)
		if named && readOutcome(c, s, g, &d) {
			break
		}
		if c.gaps().find(c, c.Args[1]) == nil { // otherwise it may have been known originally
			return d, unknownDependency(name)
		}
		d.State = workflow.Missing
	}
	return d, nil
}

// entryOfName returns the entry that a schedule has added. g may be nil.
func entryOfName(s *keyspace.StreamValue, g *groups.Group, name string) (id streams.ID, ok bool) {
	if d := s.Workflows().Step(name); d != nil {
		return d.ID, !d.ID.IsZero()
	}
	if g != nil {
		id, ok = g.NamedJob(name)
	}
	if !ok {
		id, ok = s.Names().Get(name)
	}
	return id, ok
}

// followRedrives returns the latest ID of a job, and its record if it has finished. g may be nil.
func followRedrives(g *groups.Group, id streams.ID, now int64) (_ streams.ID, record groups.Job) {
	for g != nil {
		record = groups.Finished(g, id, now)
		if !id.Less(record.RedrivenAs) {
			break
		}
		id = record.RedrivenAs
	}
	return id, record
}

// readOutcome completes a dependency that has an ID. It returns false if the job is unknown. g may be nil.
func readOutcome(c *Call, s *keyspace.StreamValue, g *groups.Group, d *workflow.Dependency) (known bool) {
	record := readRecord(c, g, d)
	if !d.State.Final() {
		d.Deleted = !s.Lost(d.ID, streams.PackIDs) && !s.Has(d.ID)
		s.Judge(d)
	}
	return d.State != workflow.Missing || record.Discarded || g == nil && !d.Deleted
}

// readRecord is the part of readOutcome that needs only the group.
func readRecord(c *Call, g *groups.Group, d *workflow.Dependency) (record groups.Job) {
	d.ID, record = followRedrives(g, d.ID, c.Now)
	switch {
	case record.Discarded:
		d.State = workflow.Missing
	case record.State == groups.JobDone:
		d.State, d.Dropped = workflow.Done, record.ResultDropped
		if record.Result != nil {
			d.Result = *record.Result
		}
	case record.State == groups.JobCancelled, g != nil && g.Aborted(d.ID):
		d.State = cancelledState(c, g, d.ID)
	case record.State == groups.JobDead:
		d.State = workflow.Dead
	}
	return record
}

// checkReplaceable returns an error if a schedule without AFTER would break a workflow. s may be nil.
func (o *scheduleOptions) checkReplaceable(s *keyspace.StreamValue) error {
	if s == nil || s.Workflows() == nil {
		return nil
	}
	name, awaited := Quoted([]byte(o.Name)), s.Workflows().Named(o.Name)
	switch isSuccessor := awaited != nil && !o.except.IsZero() && awaited[0].ID == o.except; {
	case o.onlyNew && !isSuccessor:
	case s.Workflows().Job(o.Name) != nil:
		return fmt.Errorf("ERR the job '%s' waits for other jobs, and cannot be replaced: use another name", name)
	case awaited == nil:
	case s.Scheduled().Get(o.Name) == nil && s.Workflows().Step(o.Name) != nil:
		return fmt.Errorf("ERR the name '%s' belongs to a step of a workflow: use another name", name)
	case s.Scheduled().Get(o.Name) == nil:
		return fmt.Errorf("ERR the name '%s' is taken while other jobs wait for its job: use another name", name)
	case o.Cron != nil || o.Every != 0:
		return fmt.Errorf("ERR other jobs wait for '%s', so it cannot become a recurring schedule: use another name", name)
	}
	return nil
}
