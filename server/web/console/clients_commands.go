package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// commandStat holds the statistics of a command since the node started.
type commandStat struct {
	Command       string
	Share         string  // percentage of the total time of all commands
	Each          float64 // mean seconds per call
	Calls, Failed int64
}

// maxCommandStats and maxSlow limit the commands and the slow calls on the page.
const (
	maxCommandStats = 12
	maxSlow         = 20
)

// commandStats returns the commands with the highest total time.
func (r *request) commandStats() ([]commandStat, error) {
	text, err := r.do("INFO", "commandstats").Text()
	if err != nil {
		return nil, err
	}
	type total struct {
		commandStat
		took int64
	}
	var all []total
	sum := int64(0)
	for line := range strings.Lines(text) {
		command, facts, found := strings.Cut(strings.TrimSpace(strings.TrimPrefix(line, "cmdstat_")), ":")
		if !found {
			continue
		}
		number := func(name string) int64 {
			_, value, _ := strings.Cut(","+facts, ","+name+"=")
			value, _, _ = strings.Cut(value, ",")
			n, _ := strconv.ParseInt(value, 10, 64)
			return n
		}
		t := total{commandStat{Command: strings.ToUpper(strings.ReplaceAll(command, "|", " ")), Calls: number("calls"), Failed: number("failed_calls") + number("rejected_calls")}, number("usec")}
		t.Each = float64(t.took) / 1e6 / float64(max(t.Calls, 1))
		all = append(all, t)
		sum += t.took
	}
	slices.SortFunc(all, func(a, b total) int { return cmp.Compare(b.took, a.took) })
	var top []commandStat
	for _, t := range all[:min(len(all), maxCommandStats)] {
		t.Share = display.Percent(int64(t.took), int64(max(sum, 1)))
		top = append(top, t.commandStat)
	}
	return top, nil
}

// slow is a slow log entry.
type slow struct {
	ID            int64
	At            time.Time
	Took          float64 // seconds
	Command       string  // as a user would type it
	Address, Name display.Text
}

// slowest returns the latest slow log entries, excluding the console's own commands.
func (r *request) slowest() ([]slow, error) {
	log, err := r.conn.Redis.Client.SlowLogGet(r.Context(), 10*maxSlow).Result()
	var all []slow
	for _, s := range log {
		if s.ClientName == ClientName || len(all) == maxSlow {
			continue
		}
		args := make([]string, len(s.Args))
		for i, a := range s.Args {
			args[i] = quoted(a)
		}
		all = append(all, slow{s.ID, s.Time, s.Duration.Seconds(), strings.Join(args, " "), display.Text(s.ClientAddr), display.Text(s.ClientName)})
	}
	return all, err
}

// took formats a command's duration with up to microsecond resolution.
func took(seconds float64) string {
	if seconds < 1e-3 {
		return display.Decimal(seconds*1e6) + " µs"
	}
	return display.Short(seconds)
}
