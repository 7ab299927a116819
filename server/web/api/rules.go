package api

import (
	"context"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/xqreply"
)

func (g *groups) Pause(ctx context.Context, r *millracev1.PauseRequest) (*millracev1.PauseResponse, error) {
	if r.DurationMs != 0 {
		return &millracev1.PauseResponse{}, g.xq(ctx).PauseFor(r.Stream, r.Group, r.DurationMs)
	}
	return &millracev1.PauseResponse{}, g.xq(ctx).Pause(r.Stream, r.Group)
}

func (g *groups) Resume(ctx context.Context, r *millracev1.ResumeRequest) (*millracev1.ResumeResponse, error) {
	return &millracev1.ResumeResponse{}, g.xq(ctx).Resume(r.Stream, r.Group)
}

// queuesOf returns a stream's groups by name. It returns none if XQ.INFO
// fails, because listing groups must not need the permission for it.
func (g *groups) queuesOf(ctx context.Context, stream string) map[string]xqreply.Group {
	info, _ := g.xq(ctx).Info(stream)
	all := make(map[string]xqreply.Group, len(info.Groups))
	for _, group := range info.Groups {
		all[group.Name] = group
	}
	return all
}

func rulesOf(g xqreply.Group) *millracev1.DeliveryRules {
	for i, word := range g.Settings {
		g.Settings[i] = textOf(word)
	}
	return &millracev1.DeliveryRules{
		Settings: g.Settings, Skipped: g.Skipped, Expired: g.Expired, Paused: g.Paused,
		BlockedBy: g.BlockedBy, Owner: textOf(g.Owner), Epoch: g.Epoch,
		LagBlocked: g.LagBlocked, Parked: g.Parked,
	}
}
