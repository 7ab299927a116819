package console

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// loadOverview loads the home page: the server's health, or getting-started commands for a new server.
func loadOverview(r *request) (string, any, error) {
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	return report.Sentence, &overviewPage{report, r.trends(report), r.briefs(report)}, nil
}

// overviewPage is the data of the home page.
type overviewPage struct {
	*overview.Report
	Trends  []trend
	Streams []brief // the top streams: those with late groups, then the busiest
}

// trends returns the server-wide metrics for the last day. There are none in the first minutes.
func (r *request) trends(report *overview.Report) []trend {
	past := r.lastDay()
	if past == nil || past.Cluster == nil {
		return nil
	}
	behind, late := 0.0, false
	for _, s := range report.Streams {
		for _, g := range s.Groups {
			behind, late = max(behind, g.Behind), late || lagsInDelivery(&g)
		}
	}
	return slices.Concat(
		r.newTrend("Added", lastStep, false, past.Cluster.Added.At(past), plot.Plot{}),
		r.newTrend("Acknowledged", lastStep, false, past.Cluster.Acknowledged.At(past), plot.Plot{}),
		r.newTrend("Max time lag", behind, late, past.Cluster.Behind.At(past), plot.Plot{Unit: plot.Seconds, Peaks: true, Late: r.sharedLagLimit()}),
	)
}

// report returns the report of MILLRACE OVERVIEW.
func (r *request) report() (*overview.Report, error) {
	report := &overview.Report{}
	if err := r.xq().Report(report, "OVERVIEW"); err != nil {
		return nil, err
	}
	report.SetZone(r.zone)
	r.newest = report
	return report, nil
}

// Findings returns the first findings. More returns the rest.
func (p *overviewPage) Findings() []overview.Finding {
	return p.Report.Findings[:min(len(p.Report.Findings), overview.BriefFindings)]
}

// More returns the findings that are collapsed.
func (p *overviewPage) More() []overview.Finding { return p.Report.Findings[len(p.Findings()):] }

// briefs returns the top streams of a report, with the entries added in the last day.
func (r *request) briefs(report *overview.Report) []brief {
	shown := make([]brief, min(len(report.Streams), overview.BriefStreams))
	var keys []display.Text
	for i := range shown {
		shown[i] = briefly(report.Streams[i])
		if shown[i].Database == 0 {
			keys = append(keys, shown[i].Name)
		}
	}
	if len(keys) == 0 {
		return shown
	}
	past := r.lastDay(keys...)
	if past == nil {
		return shown
	}
	for i := range shown {
		of := slices.IndexFunc(past.Streams, func(s overview.StreamPast) bool { return s.Name == shown[i].Name })
		if of < 0 || shown[i].Database != 0 {
			continue
		}
		if c := past.Streams[of].Added.At(past); summary(c).known > 0 {
			shown[i].Day = plot.Spark("Entries added to "+shown[i].Name.Short()+" in the "+spanOf(c), c, plot.PerSecond, report.At)
		}
	}
	known := slices.ContainsFunc(shown, func(b brief) bool { return b.Day != "" }) // false in the first minutes
	for i := range shown {
		shown[i].WithDay = known
	}
	return shown
}

// isNew reports whether a server has no streams, or only the one from the getting-started steps. If so, the page shows those steps.
func isNew(report *overview.Report) bool {
	return report.InAll == 0 || report.InAll == 1 && len(report.Streams) == 1 && report.Streams[0].Name == "jobs" && report.Streams[0].Length < 10
}

// starterCommand is a command that a new user can run from the page.
type starterCommand struct {
	Does, Command string
	MayRun        bool
}

func newStarterCommand(v *view, does, command string) starterCommand {
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	return starterCommand{does, command, v.May(args...)}
}

// finding is a warning, with the actions that the user is permitted to take.
type finding struct {
	overview.Finding
	Subject                            subject
	MayGive, MayAcknowledge, MayCancel bool
}

func findingOf(v *view, i overview.Finding) finding {
	f := finding{Finding: i, Subject: subjectOf(i.Database, i.Stream, i.Group)}
	f.MayGive = i.Held > 0 && v.May("XCLAIM", i.Stream, i.Group, "consumer", 0, "0-1")
	f.MayAcknowledge = i.Entry != "" && !i.IsJob && v.May("XACK", i.Stream, i.Group, i.Entry)
	f.MayCancel = i.IsJob && v.May("XQ.ABORT", i.Stream, i.Entry) && v.May("XDEL", i.Stream, i.Entry)
	return f
}

// Page returns the URL of the page that the finding concerns.
func (f finding) Page() string {
	switch {
	case f.Kind == overview.DeadLetters:
		return "/letters"
	case f.Kind == overview.CrossSlot:
		return "/clients"
	case f.Kind == overview.Importing:
		return "/moving"
	case f.Kind == overview.JobsBlocked:
		return f.Subject.Link("/group") + "&state=scheduled"
	case f.Group != "":
		return f.Subject.Link("/group")
	case f.Stream != "":
		return f.Subject.Link("/stream")
	}
	return "/nodes"
}

// At returns the URL of the entry on which consumers keep failing.
func (f finding) At() string { return f.Subject.Entry(f.Entry) }
