package jobs

import (
	"context"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// The IDs of steps and workflows are the same in all three languages. Package stepname has the forms of
// the former. The fields that the server adds for the dependencies of a job have their IDs, and so reveal their types.

var escapeQualifier = strings.NewReplacer("%", "%25", ":", "%3A")

// numberOfStep returns the number in the ID of a step, if that has the given type.
func numberOfStep(id, typeName string) (number uint64, ok bool) {
	name, _ := stepname.Parse(id)
	number, err := strconv.ParseUint(name.Number, 10, 64)
	return number, err == nil && name.Type == typeName
}

// qualifiedID returns a workflow ID that is unique to a job. Entry IDs repeat across queues.
func qualifiedID(queue, group, entryID string) string {
	return escapeQualifier.Replace(queue) + ":" + escapeQualifier.Replace(group) + ":" + entryID
}

// idIn returns the workflow's ID, qualified if it is the ID of the context's job, and that job
// belongs to another queue or group. The job need not be typed.
func (w *Workflow) idIn(ctx context.Context) string {
	queue, group := marks.JobTopic(ctx), messaging.ConsumerGroup(ctx)
	isOwnQueue := queue == w.queue.name && group == Group
	if w.id != messaging.JobID(ctx) || isOwnQueue {
		return w.id
	}
	return qualifiedID(queue, group, w.id)
}
