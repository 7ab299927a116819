package jobs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// The fields of a job, and the IDMP producer of the IDs that programs choose.
const (
	fieldType     = "type"
	fieldData     = "data"
	fieldKey      = messaging.KeyField
	fieldUnique   = "unique"
	fieldPriority = "priority"
	fieldTenant   = "tenant"

	sharedProducer = "jobs"
	maxPriority    = 255
)

// Options are the options of one job.
type Options struct {
	// ID makes it safe to repeat an Add: the queue drops a job whose type and ID it has seen within its
	// deduplication window, by default 100 s. With a Delay, it drops the job until the other is due, for that
	// window afterward, and until the other has left the history, by default a day after its end. Aborting
	// a delayed job frees its ID. Its handler can add a successor of any type under that ID, with
	// the handler's context.
	//
	// A recurring job needs an ID, as the name of its schedule. Delayed and recurring jobs of all types
	// share one set of names, which is separate from the IDs of other jobs. From feature level 10, Add
	// fails if the name belongs to another type.
	//
	// On a sharded topic, a job is a duplicate only if it also has the same Key or Tenant. A recurring
	// job replaces a delayed or recurring job with its name, so give them distinct IDs. A job with a
	// Delay and one without are never duplicates, and a Delay of 0 is none: pass the result of
	// time.Until even if it is negative. With a Delay but no ID, Add stops retrying shortly before
	// the due time.
	ID    string
	Delay time.Duration // negative if it has passed, as from time.Until; with Every, the time until the first job, by default one interval

	// Cron or Every adds the job repeatedly, until Queue.Abort. A program can make the call at each start:
	// that replaces the data, and keeps the due time unless the rule has changed.
	Cron     string        // five fields such as "0 9 * * mon-fri", or a descriptor such as "@daily"
	TimeZone string        // of Cron, such as "Europe/Berlin"; default UTC
	Every    time.Duration // at least a second

	// Key runs the job after the earlier ones with that key have finished, whatever their types.
	//
	// A job that awaits a retry blocks its key.
	Key string
	// Priority is from 0 to 255, and the highest runs first. It needs Queue.Prioritized.
	//
	// On a sharded topic, it applies within each shard.
	Priority int
	// Tenant is the customer or other party for whom the job runs. It needs Queue.Fair.
	Tenant string
	// Unique adds no job while one of the same type and value waits for its first delivery. Add
	// then returns the ID of that job, which keeps its data, and so does a repeat with the same ID.
	// Any delivery ends the wait, even if the worker returns the job without using an attempt. The
	// first such Add sets UNIQUEBY on the stream.
	Unique string
}

// Add adds a job, with at most one Options, and returns its ID. The job is then on disk, and in a cluster
// on a quorum. Add retries through an outage until the deadline of ctx, or else for 30 s. If the error
// wraps messaging.ErrUnconfirmed, the job may have been added; after any other error it was not.
//
// Its retries add no duplicate. The ID of a delayed or recurring job is the name of its schedule.
//
// If the server would ignore an option, Add adds nothing, and its error wraps
// errors.ErrUnsupported. It rejects:
//
//   - Key on a prioritized or fair queue, and on a sharded topic whose KEY is missing, or is another field
//     of a job's format;
//   - Priority on a queue that is not prioritized;
//   - Tenant on a queue that is not fair, and on a sharded topic whose KEY is not tenant;
//   - Key, Priority and Tenant if the group sorts its jobs in another way, or has consumers and does
//     not sort them, and if the stream has UNIQUEBY on that field;
//   - Unique with a one-off Delay, on a sharded topic, on a stream with COMPACTBY or another
//     UNIQUEBY, and while a group filters on another field.
//
// Add reads those settings with XQ.INFO, at most once a second. If that fails, it skips the checks
// of Key, Priority and Tenant.
func (t Type[In, Out]) Add(ctx context.Context, q *Queue, data In, options ...Options) (id string, err error) {
	id, err = q.add(ctx, t.Name, data, options)
	if err != nil {
		return "", fmt.Errorf("add %s job to %q: %w", t.Name, q.name, err)
	}
	return id, nil
}

func (q *Queue) add(ctx context.Context, name string, data any, options []Options) (id string, err error) {
	var o Options
	if len(options) > 1 {
		return "", messaging.Permanent(errors.New("pass one Options, not several"))
	}
	if len(options) == 1 {
		o = options[0]
	}
	encoded, err := messaging.EncodeJSONStrict(data)
	if err := errors.Join(checkName(name), o.check(q), err); err != nil {
		return "", messaging.Permanent(err)
	}
	if err := q.checkFields(); err != nil {
		return "", messaging.Permanent(err)
	}
	err = q.throughMiddleware(ctx, name, o.Key, encoded, func(ctx context.Context, headers map[string]string) (err error) {
		e := q.entry(name, encoded, &o)
		if !o.recurs() {
			e.Fields = appendHeaders(e.Fields, headers, &o)
		}
		id, err = q.send(ctx, e, &o)
		return err
	})
	return id, err
}

// throughMiddleware calls send with the headers that the queue's middleware adds to a job.
func (q *Queue) throughMiddleware(ctx context.Context, name, key string, encoded []byte, send func(context.Context, map[string]string) error) error {
	if q.middleware == nil {
		return send(ctx, nil)
	}
	m := messaging.Message{Topic: q.name, Key: key, Value: encoded, Headers: map[string]string{fieldType: name}}
	last := func(ctx context.Context, m messaging.Message) error { return send(ctx, m.Headers) }
	return messaging.Chain(last, *q.middleware...)(marks.WithJobType(ctx, name), m)
}

// appendHeaders appends the headers whose names the format of jobs does not use. A header may
// supply the tenant of a job that has none.
func appendHeaders(fields []string, headers map[string]string, o *Options) []string {
	reserved := []string{fieldType, fieldData, fieldKey, fieldUnique, fieldPriority}
	if o.Tenant != "" {
		reserved = append(reserved, fieldTenant)
	}

	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if !slices.Contains(reserved, name) {
			fields = append(fields, name, headers[name])
		}
	}
	return fields
}

// send adds an entry, and retries.
func (q *Queue) send(ctx context.Context, e millrace.Entry, o *Options) (id string, err error) {
	due := time.Now().Add(o.Delay)
	mayBeStored := false
	err = messaging.Try(q.withShardKey(ctx), 0, func(ctx context.Context) (err error) {
		if err := q.prepare(ctx, o); err != nil {
			return err
		}
		if o.Delay > 0 {
			e.Delay = max(time.Until(due), time.Millisecond)
		} else if o.Unique == "" { // only XADD checks Unique
			e.Delay = o.Delay
		}
		id, err = q.broker.AddEntry(ctx, e)
		_, uncertain := errors.AsType[*messaging.UncertainError](err)
		mayBeStored = mayBeStored || uncertain
		return err
	})
	mayBeStored = mayBeStored || (o.recurs() && messaging.Classify(err) != messaging.Hopeless)
	if err != nil && mayBeStored && !errors.Is(err, messaging.ErrUnconfirmed) {
		return "", fmt.Errorf("%w: %w", messaging.ErrUnconfirmed, err)
	}
	return id, err
}

// entry returns the entry for a job, without its delay.
func (q *Queue) entry(name string, encoded []byte, o *Options) millrace.Entry {
	e := millrace.Entry{
		Topic: q.name, Type: name, Fields: []string{fieldType, name, fieldData, string(encoded)},
		ID: o.ID, Producer: sharedProducer, Every: o.Every, Cron: o.Cron, Zone: o.TimeZone, Once: true,
	}
	if o.ID == "" { // under other producers, so that these IDs do not displace the program's
		e.ID, e.Producer, e.RandomID = rand.Text(), "", true
	}
	if o.Key != "" {
		e.Fields = append(e.Fields, fieldKey, o.Key)
	}
	if o.Unique != "" {
		e.Fields = append(e.Fields, fieldUnique, name+" "+o.Unique)
	}
	if o.Priority != 0 {
		e.Fields = append(e.Fields, fieldPriority, strconv.Itoa(o.Priority))
	}
	if o.Tenant != "" {
		e.Fields = append(e.Fields, fieldTenant, o.Tenant)
	}
	return e
}

// isSorted reports whether the job has an option by which the group must sort it.
func (o *Options) isSorted() bool { return o.Key != "" || o.Priority != 0 || o.Tenant != "" }

func (o *Options) recurs() bool { return o.Cron != "" || o.Every != 0 }

func (o *Options) check(q *Queue) error {
	recurs := o.recurs()
	switch {
	case o.Cron != "" && (o.Every != 0 || o.Delay > 0):
		return errors.New("the option Cron cannot be combined with Every or Delay")
	case o.Cron == "" && o.TimeZone != "":
		return errors.New("the option TimeZone needs Cron")
	case o.Every != 0 && o.Every < time.Second:
		return fmt.Errorf("the option Every is %v; the minimum is a second", o.Every)
	case recurs && o.ID == "":
		return errors.New("a recurring job needs the option ID, so that each start does not add another schedule")
	case o.Priority < 0 || o.Priority > maxPriority:
		return fmt.Errorf("the option Priority is %d; the range is 0 to %d", o.Priority, maxPriority)
	case q.Fair && (o.Key != "" || o.Priority != 0):
		return unsupported("a queue that is Fair has neither Key nor Priority")
	case o.Tenant != "" && !q.Fair:
		return unsupported("Tenant needs a queue that is Fair")
	case o.Priority != 0 && !q.Prioritized:
		return unsupported("Priority needs a queue that is Prioritized")
	case o.Key != "" && q.Prioritized:
		return unsupported("a queue that is Prioritized cannot keep the order of a Key")
	case o.Unique != "" && o.Delay > 0 && !recurs:
		return unsupported("the server does not check Unique for a job with a Delay; use ID to add it once")
	}
	return nil
}

// unsupported returns the error for an option that the server would not honor.
func unsupported(format string, args ...any) error {
	return messaging.Permanent(fmt.Errorf("%w: %s", errors.ErrUnsupported, fmt.Sprintf(format, args...)))
}
