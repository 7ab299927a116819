package saga

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
)

// record is the state of a saga as stored in one event.
type record struct {
	id      string
	version int64
	status  Status
	steps   []string  // the steps that are done or still to be undone, in execution order
	begun   time.Time // when the saga was started
	since   time.Time // when this record was stored
	cause   string    // why the saga is undone, or stuck
	data    []byte    // the state as JSON
}

// The type of a saga's event is typePrefix followed by the status. The other constants are the names of the event's CloudEvents
// extensions.
const (
	typePrefix     = "saga."
	extensionSteps = "steps"
	extensionBegun = "begun"
	extensionCause = "cause"
)

// maxCause limits the stored size of a cause. A stack trace can be long.
const maxCause = 4 << 10

// store adds an event to a saga, if it has the expected version.
func (sa *Saga[S]) store(ctx context.Context, r record, expected int64) error {
	steps, _ := json.Marshal(r.steps) // encoding strings never fails
	e := messaging.Event{Type: typePrefix + string(r.status), Data: r.data, Extensions: map[string]string{
		extensionSteps: string(steps), extensionBegun: r.begun.Format(time.RFC3339Nano),
	}}
	if r.cause != "" {
		e.Extensions[extensionCause] = clip.Text(r.cause, maxCause)
	}
	if expected == 0 { // new sagas must leave space for the steps of the running ones
		_, err := sa.Store.Begin(ctx, r.id, e)
		return err
	}
	_, err := sa.Store.Append(ctx, r.id, expected, e)
	return err
}

// as returns a copy of the record with another status.
func (r record) as(s Status) record {
	r.status = s
	return r
}

// read decodes an event. It takes an error too, so that it can be applied directly to the results of Message.Event.
func read(e messaging.Event, err error) (record, error) {
	if err != nil {
		return record{}, err
	}
	status, is := strings.CutPrefix(e.Type, typePrefix)
	if !is {
		return record{}, messaging.Permanent(fmt.Errorf("unexpected event type %q in a saga", e.Type))
	}
	r := record{id: e.Subject, version: eventstore.Version(e), status: Status(status), since: e.Time, cause: e.Extensions[extensionCause], data: e.Data}
	r.begun, err = time.Parse(time.RFC3339Nano, e.Extensions[extensionBegun])
	if err = cmp.Or(err, json.Unmarshal([]byte(e.Extensions[extensionSteps]), &r.steps)); err != nil {
		err = messaging.Permanent(fmt.Errorf("event %d of the saga %s: %w", r.version, r.id, err))
	}
	return r, err
}

// last returns the newest record of a saga, or the zero record if the saga does not exist.
func (sa *Saga[S]) last(ctx context.Context, id string) (r record, err error) {
	for e, err := range sa.Store.Events(ctx, id, 0) {
		if r, err = read(e, err); err != nil {
			return r, err
		}
	}
	return r, nil
}

// key returns the idempotency key of a step, which is unique across steps, sagas and topics. It is valid as an HTTP header value.
func (sa *Saga[S]) key(id, step string) string {
	return url.PathEscape(sa.Store.Topic) + "/" + url.PathEscape(id) + "/" + url.PathEscape(step)
}
