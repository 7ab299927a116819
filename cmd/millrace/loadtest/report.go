package loadtest

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// Report is the result of a run.
type Report struct {
	Server       string  `json:"server"`
	Fsync        string  `json:"fsync"`
	TargetRate   int     `json:"target_rate"`
	Produce      Flow    `json:"produce"`
	Consume      Flow    `json:"end_to_end"`
	LongestPause float64 `json:"longest_pause_ms"` // of a producer
	Check        Check   `json:"check"`
}

// describeServer reads as much as the user may see.
func describeServer(ctx context.Context, s *client.Session) *Report {
	r := &Report{Server: "unknown server", Fsync: "unknown"}
	info, _ := s.Do(ctx, "INFO", "server").Text()
	for _, name := range []string{"Redis", "Valkey", "Millrace"} { // all have redis_version
		if _, rest, ok := strings.Cut(info, "\n"+strings.ToLower(name)+"_version:"); ok {
			version, _, _ := strings.Cut(rest, "\r")
			r.Server = name + " " + display.Text(version).Short()
		}
	}
	settings := redisconn.FieldsOf(s.Do(ctx, "CONFIG", "GET", "append*").Val())
	r.Fsync = cmp.Or(display.Text(settings.Text("appendfsync")).Short(), r.Fsync)
	if settings.Text("appendonly") == "no" && !strings.HasPrefix(r.Server, "Millrace") {
		r.Fsync = "never"
	}
	return r
}

func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, fsync %s\n\n", r.Server, r.Fsync)
	const row = "%-10s %10s %7s %9s %9s %9s %9s\n"
	fmt.Fprintf(&b, row, "", "ENTRIES/S", "MB/S", "P50", "P99", "P99.9", "MAX")
	flows, names := []Flow{r.Produce, r.Consume}, []string{"produce", "end to end"}
	if r.Consume.Entries == 0 {
		flows, names[1] = flows[:1], ""
	}
	for i, f := range flows {
		fmt.Fprintf(&b, row, names[i], display.Number(int64(math.Round(f.PerSecond))), fmt.Sprintf("%.1f", f.MBPerSec),
			millis(f.P50), millis(f.P99), millis(f.P999), millis(f.Max))
	}
	if r.Produce.PerSecond < 0.95*float64(r.TargetRate) {
		fmt.Fprintf(&b, "The target of %s entries per second was not reached.\n", display.Number(int64(r.TargetRate)))
	}
	fmt.Fprintf(&b, "\n%s\n", strings.ToUpper(strings.TrimRight(fmt.Sprintf("%10s  %-31s%s", "up to", names[0], names[1]), " ")))
	writeHistogram(&b, flows)
	c, number := r.Check, func(n int) string { return display.Number(int64(n)) }
	fmt.Fprintf(&b, "\n%s acknowledged: %s lost, %s duplicated, %s reordered\n",
		number(c.Acknowledged), number(c.Lost), number(c.Duplicated), number(c.Reordered))
	fmt.Fprintf(&b, "%s unconfirmed, %s undelivered, %s redelivered; longest pause %s\n",
		number(c.Unconfirmed), number(c.Undelivered), number(c.Redelivered), millis(r.LongestPause))
	return b.String()
}

func writeHistogram(b *strings.Builder, flows []Flow) {
	begun := false
	for n := range max(len(flows[0].Histogram), len(flows[len(flows)-1].Histogram)) {
		line := fmt.Sprintf("%10s", millis(bucketBound(n)))
		for _, f := range flows {
			cell := ""
			if n < len(f.Histogram) && f.Histogram[n].Entries > 0 {
				share := float64(f.Histogram[n].Entries) / float64(f.Entries)
				cell, begun = fmt.Sprintf("%6.2f%% %s", 100*share, strings.Repeat("#", int(math.Ceil(20*share)))), true
			}
			line += fmt.Sprintf("  %-29s", cell)
		}
		if begun {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
}

func millis(ms float64) string { return display.Short(ms / 1000) }
