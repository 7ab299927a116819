package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/messaging"
)

// Dependency is a step for which the current job has waited.
type Dependency[Out any] struct {
	ID     string
	Result Out
	// Err is a *messaging.JobError if the step has not succeeded. It wraps ErrResultDropped if the result
	// was dropped, or was too large with those of the other steps: together they have at most 1 MiB.
	Err error

	number uint64
}

// Dependencies returns the steps of this type for which the job of a handler's context has waited, in the
// order in which they were added to the workflow. Use it if the job is Always, or was run in spite of a failure.
func (t Type[In, Out]) Dependencies(ctx context.Context) (all []Dependency[Out]) {
	current, inHandler := ctx.Value(currentKey{}).(*currentJob)
	if !inHandler {
		return nil
	}

	for field, value := range current.headers {
		outcome, id, _ := strings.Cut(field, ":")
		number, isOwn := numberOfStep(id, t.Name)
		if !isOwn {
			continue
		}
		d := Dependency[Out]{ID: id, number: number}
		switch outcome {
		case "after":
			if value != "" {
				d.Err = messaging.DecodeJSON([]byte(value), &d.Result)
			}
		case "dropped":
			d.Err = ErrResultDropped
		case "failed":
			d.Err = &messaging.JobError{Job: messaging.Job{ID: id, State: messaging.JobState(value)}}
		default:
			continue
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b Dependency[Out]) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// Results returns the results of Dependencies. If one is missing, the error is permanent.
func (t Type[In, Out]) Results(ctx context.Context) ([]Out, error) {
	all := t.Dependencies(ctx)
	results := make([]Out, len(all))
	for i, d := range all {
		if d.Err != nil {
			return nil, messaging.Permanent(fmt.Errorf("result of step %s: %w", d.ID, d.Err))
		}
		results[i] = d.Result
	}
	return results, nil
}
