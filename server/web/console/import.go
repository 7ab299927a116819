package console

import (
	"html/template"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// importPage shows an import from Redis, as reported by the importer.
type importPage struct {
	*overview.Import
	Says       overview.Finding
	At         time.Time
	Addrs      []string // the addresses at which clients reach Millrace
	mayControl bool
}

// loadImport loads the full state of the import if the user may run MILLRACE MOVES, and otherwise the part that is in the overview.
func loadImport(r *request) (string, any, error) {
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	move := report.Import()
	if r.may("MILLRACE", "MOVES") {
		var all []*overview.Import
		if err := r.xq().Report(&all, "MOVES"); err != nil {
			return "", nil, err
		}
		move = overview.CurrentImport(all)
	}
	if move == nil {
		return "Import", nil, nil
	}
	return "Import from " + move.Name.Short(), newImportPage(move, report, r.may("MILLRACE", "MOVE", "STOP", move.ID)), nil
}

func newImportPage(move *overview.Import, report *overview.Report, mayControl bool) *importPage {
	p := &importPage{Import: move, Says: move.Finding(report.At), At: report.At, Addrs: []string{move.To.String()}, mayControl: mayControl}
	if !report.Standalone {
		p.Addrs = nil
		for i := range report.Nodes {
			p.Addrs = append(p.Addrs, report.Nodes[i].Addr)
		}
		slices.Sort(p.Addrs)
	}
	return p
}

// Offers reports whether the page shows the button for an action.
func (p *importPage) Offers(o overview.Action) bool {
	return p.mayControl && p.Accepts(o) && (p.Action == "" || o == overview.Forget)
}

// HasCopied reports whether all keys have been copied to the node.
func (p *importPage) HasCopied() bool { return p.Size > 0 && p.Copied >= p.Size }

// MayBeFenced reports whether the import has stopped before the switchover was complete, and may have left Redis rejecting writes
// while its clients still depend on it.
func (p *importPage) MayBeFenced() bool { return p.Fenced && !p.Runs() && p.Stage != overview.Moved }

// minCopySeconds is how long the copy must have run before its rate is meaningful.
const minCopySeconds = 5

// Remains estimates the remaining time of the copy from its rate so far. It returns "" if there is no estimate.
func (p *importPage) Remains() string {
	if !p.Runs() || p.Size <= 0 || p.Copied <= 0 || p.Import.Copying < minCopySeconds {
		return ""
	}
	left := p.Import.Copying * float64(p.Size-p.Copied) / float64(p.Copied)
	return display.Age(time.Duration(max(left, 1) * float64(time.Second)))
}

// The size of the plot in pixels.
const (
	importPlotWidth  = 1100
	importPlotHeight = 130
)

// Drawing plots the node's lag behind Redis. It returns "" until there are three data points.
func (p *importPage) Drawing() template.HTML {
	c := stats.TimeSeries{From: p.Began, Every: time.Duration(p.Every * float64(time.Second))}
	for _, behind := range p.Past {
		c.Steps = append(c.Steps, stats.Step{Low: behind, Mean: behind, High: behind, Known: behind >= 0})
	}
	if len(c.Steps) < 3 || summary(c).known == 0 {
		return ""
	}
	drawn := plot.Plot{What: "Replication lag behind " + string(p.Name), Series: c, Unit: plot.Seconds, Peaks: true, Width: importPlotWidth, Height: importPlotHeight}
	if slices.Max(p.Past) < 1 {
		drawn.Limit = 1 // sub-second lag is imprecise and must not look large
	}
	return drawn.SVG(p.At)
}

// Unlisted returns the number of Redis clients that the truncated list in Programs does not cover.
func (p *importPage) Unlisted() int {
	n := p.Clients
	for _, program := range p.Programs {
		n -= program.Clients
	}
	return max(n, 0)
}

// importName returns the name of the Redis server from the submitted form.
func importName(r *request) string { return display.Text(r.PostFormValue("name")).Short() }

func switchImport(r *request) (string, error) {
	err := r.do("MILLRACE", "MOVE", "SWITCH", r.PostFormValue("id")).Err()
	return "Requested the cutover from " + importName(r) + " to Millrace.", err
}

func stopImport(r *request) (string, error) {
	if err := r.confirm("Stop the import from "+importName(r)+"? A new import has to copy everything again.", "Stop import"); err != nil {
		return "", err
	}
	err := r.do("MILLRACE", "MOVE", "STOP", r.PostFormValue("id")).Err()
	return "Stopping the import from " + importName(r) + ".", err
}

func forgetImport(r *request) (string, error) {
	err := r.do("MILLRACE", "MOVE", "FORGET", r.PostFormValue("id")).Err()
	return "Dismissed the import from " + importName(r) + ".", err
}
