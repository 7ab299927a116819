package overview

import (
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// Holds reports whether retention with some settings keeps the unfinished entries of any group.
func (s *Stream) Holds(settings []display.Text) bool {
	_, acked := queueopts.Get(settings, "ACKED")
	return acked || slices.ContainsFunc(s.Groups, func(g Group) bool { return s.IsHolder(&g, settings) })
}

// IsHolder is like Holds for one group. It follows commands.HoldersOf.
func (s *Stream) IsHolder(g *Group, settings []display.Text) bool {
	_, acked := queueopts.Get(settings, "ACKED")
	_, unique := queueopts.Get(settings, "UNIQUEBY")
	return acked || (s.Level >= feature.HeldJobs && (unique || g.IsQueue()))
}
