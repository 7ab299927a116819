package api

import (
	"context"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
)

func (g *groups) Redrive(ctx context.Context, r *millracev1.RedriveRequest) (*millracev1.RedriveResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	from, to, err := rangeOf(r)
	if err != nil {
		return nil, err
	}
	dead, err := g.deadLetterStream(ctx, r)
	if err != nil {
		return nil, err
	}
	moved, next, err := g.xq(ctx).Redrive(dead, r.Stream, r.Group, from, to, count)
	err = redisconn.ExplainDeadLetterKey(err, r.Stream, dead, "read and write")
	response := &millracev1.RedriveResponse{Moved: moved, Next: next}
	return response, withFieldNames(err, map[string]string{"COUNT": "count", "dead-letter stream": "dead_letter_stream"})
}

// deadLetterStream returns the stream from which a request moves dead letters.
func (g *groups) deadLetterStream(ctx context.Context, r *millracev1.RedriveRequest) (string, error) {
	if r.DeadLetterStream != "" {
		return r.DeadLetterStream, nil
	}
	settings, err := g.settingsOf(ctx, r.Stream, r.Group)
	if err == nil && settings.DeadLetterStream == nil {
		err = invalid("the group has no dead-letter stream: to redrive from a former one, specify dead_letter_stream")
	}
	return settings.GetDeadLetterStream(), err
}
