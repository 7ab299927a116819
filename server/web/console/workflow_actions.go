package console

import (
	"errors"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq"
)

// mayRetryWorkflow reports whether a workflow has steps to retry, and the user can retry all of them.
func (r *request) mayRetryWorkflow(w workflow) bool {
	hasParked := w.Counts.Parked > 0
	hasDead := w.Counts.Dead > 0 && w.Cancelled == 0 && !w.Ended() // a cancelled step can remain dead
	deadLetters := deadLettersOr(display.Text(w.DeadLetterQueue), w.In)
	switch {
	case hasParked && !r.may("XQ.RETRY", w.In.Stream, w.Group, "0-1"):
		return false
	case hasDead && !r.may("XQ.REDRIVE", deadLetters, w.In.Stream, w.Group, "-", "+"):
		return false
	}
	return hasParked || hasDead
}

// withWorkflow is like withSubject, and passes the ID of the workflow in the request's URL.
func withWorkflow(act func(r *request, stream, id string) (message string, err error)) action {
	return withSubject(func(r *request, p subject) (string, error) {
		return act(r, string(p.Stream), r.URL.Query().Get("id"))
	})
}

// describeWorkflow returns a text such as "workflow order-7 of jobs".
func describeWorkflow(stream, id string) string {
	return "workflow " + display.Text(id).Short() + " of " + display.Text(stream).Short()
}

func retryWorkflow(r *request, stream, id string) (string, error) {
	retried, err := r.xq().RetryWorkflow(stream, id)
	if err == nil && retried == 0 {
		err = errors.New(xq.NothingToRetry)
	}
	return partly(retried, "Retried "+display.Count(retried, "step", "steps")+" of "+describeWorkflow(stream, id)+".", err)
}

func cancelWorkflow(r *request, stream, id string) (string, error) {
	p, err := r.planner().CancelWorkflow(stream, id)
	if err == nil {
		_, err = r.apply(p, "Cancel "+describeWorkflow(stream, id)+"?", "Cancel workflow")
	}
	return "Cancelled " + describeWorkflow(stream, id) + ".", err
}

func forgetWorkflow(r *request, stream, id string) (string, error) {
	p, err := r.planner().ForgetWorkflow(stream, id)
	if err == nil {
		_, err = r.apply(p, "Forget "+describeWorkflow(stream, id)+"?", "Forget workflow")
	}
	return "Forgot " + describeWorkflow(stream, id) + ". Its ID can be used again.", err
}
