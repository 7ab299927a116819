package jobs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// The IDs of steps and workflows are the same in all three languages:
//
//	<workflow>/<type>/<number>          a step
//	<workflow>/~<hash>/<type>/<number>  a step that another step has added
//	<queue>:<group>:<entry ID>          a workflow that a job has begun
//
// The server finds the steps of a workflow by these forms. The fields that it adds for the
// dependencies of a job have their IDs, and so reveal their types.

var (
	escapeType      = strings.NewReplacer("%", "%25", "/", "%2F")
	escapeQualifier = strings.NewReplacer("%", "%25", ":", "%3A")
)

func stepID(prefix, typeName string, number int) string {
	return prefix + "/" + escapeType.Replace(typeName) + "/" + strconv.Itoa(number)
}

// numberOfStep returns the number in the ID of a step, if that has the given type.
func numberOfStep(id, typeName string) (number uint64, ok bool) {
	rest, last, _ := strings.CutLast(id, "/")
	number, err := strconv.ParseUint(last, 10, 64)
	return number, err == nil && strings.HasSuffix(rest, "/"+escapeType.Replace(typeName))
}

// branchOf returns what follows the workflow ID in the IDs of the steps that a step adds.
func branchOf(stepID string) string {
	hash := sha256.Sum256([]byte(stepID))
	return "/~" + hex.EncodeToString(hash[:8])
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
