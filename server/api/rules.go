package api

import (
	"context"

	"github.com/gomodule/redigo/redis"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

func (g *groups) Pause(ctx context.Context, r *millracev1.PauseRequest) (*millracev1.PauseResponse, error) {
	args := []any{r.Stream, r.Group}
	if r.DurationMs != 0 {
		args = append(args, r.DurationMs)
	}
	_, err := g.do(ctx, "XQ.PAUSE", args...)
	return &millracev1.PauseResponse{}, err
}

func (g *groups) Resume(ctx context.Context, r *millracev1.ResumeRequest) (*millracev1.ResumeResponse, error) {
	_, err := g.do(ctx, "XQ.RESUME", r.Stream, r.Group)
	return &millracev1.ResumeResponse{}, err
}

// rulesOf returns the delivery rules of a stream's groups by name. It returns none if XQ.INFO fails, because listing groups must not
// need the permission for it.
func (g *groups) rulesOf(ctx context.Context, stream string) map[string]*millracev1.DeliveryRules {
	reply, _ := g.do(ctx, "XQ.INFO", stream)
	info, _ := readInfo(reply)
	list, _ := redis.Values(info["groups"], nil)
	all := make(map[string]*millracev1.DeliveryRules, len(list))
	for _, one := range list {
		f, _ := readInfo(one)
		settings, _ := redis.Strings(f["settings"], nil)
		for i, word := range settings {
			settings[i] = textOf(word)
		}
		all[f.text("name")] = &millracev1.DeliveryRules{
			Settings: settings, Skipped: f.int("skipped"), Expired: f.int("expired"), Paused: f.int("paused") == 1,
			BlockedBy: f.text("blocked-by"), Owner: textOf(f.text("owner")), Epoch: f.int("epoch"),
		}
	}
	return all
}
