package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// holderNotice returns a message for the user if a group, once abandoned, would stop its stream's
// retention or compaction for good. It needs only XQ.INFO, which workers may run, and returns ""
// if that fails, as it does on Redis.
func (a *Admin) holderNotice(ctx context.Context, stream, group string) string {
	info := xqreply.InfoOf(a.Do(ctx, "XQ.INFO", stream, group).Val())
	g, found := info.Group(group)
	if !found || hasAny(g.Settings, "GROUPIDLE") {
		return ""
	}

	s := overview.Stream{Level: feature.HeldJobs}
	isHolder := s.IsHolder(&overview.Group{Settings: display.Texts(g.Settings)}, display.Texts(info.Settings))
	stopsRetention := isHolder && isLimited(info.Settings)
	if !stopsRetention && !hasAny(info.Settings, "COMPACTBY") {
		return ""
	}

	return fmt.Sprintf("Stream %q keeps every entry that group %q has not finished, so it grows while no worker runs. "+
		"If you no longer need the group or its jobs, delete it: millrace group delete %s %s",
		stream, group, display.Text(stream).InShell(), display.Text(group).InShell())
}

// isLimited reports whether a stream's settings have a retention limit.
func isLimited(settings []string) bool { return hasAny(settings, "MAXLEN", "MAXBYTES", "MAXAGE") }

func hasAny(settings []string, tokens ...string) bool {
	return slices.ContainsFunc(tokens, func(token string) bool {
		_, set := queueopts.Get(settings, token)
		return set
	})
}
