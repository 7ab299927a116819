package overview

import (
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// The numbers of findings and streams that a summary page shows. The page reports how many more there are.
const (
	BriefFindings = 6
	BriefStreams  = 8
)

// maxLines limits the findings that Lines returns, as millrace health reads at most 64 KiB.
const maxLines = 100

// Lines returns the first findings, one per line, a count of the rest, and the notes. The lines are displayed after this node's write status, so
// if writes are refused, the findings that repeat the reason are omitted.
func (r *Report) Lines() (lines []string) {
	refuses := len(r.Nodes) > 0 && r.Nodes[0].Writes.Refused()
	if voters := r.lostVoters(); refuses && voters != "" {
		lines = append(lines, voters)
	}
	for _, i := range r.Findings[:min(len(r.Findings), maxLines)] {
		if !refuses || i.Kind != Refuses && i.Kind != Leaderless {
			lines = append(lines, inDatabase(i.About, i.Database)+" "+i.Text)
		}
	}
	if more := r.Further(maxLines); more != "" {
		lines = append(lines, more)
	}
	for _, note := range r.Notes {
		lines = append(lines, "Note: "+note)
	}
	return lines
}

// Further returns a text with the number of findings beyond those shown, or "" if there are none.
func (r *Report) Further(shown int) string {
	more := len(r.Findings) - shown
	if more <= 0 {
		return ""
	}
	return display.Count(more, "more warning", "more warnings")
}

// Brief is a one-line summary of a stream's groups. Late groups are named, and the others are counted.
type Brief struct {
	Behind []*Group // the first late groups
	Others int      // late groups not listed in Behind
	KeepUp int
}

// namedLate is the maximum number of late groups named in a line.
const namedLate = 2

// Brief summarizes the stream's groups.
func (s *Stream) Brief() (b Brief) {
	late := 0
	for i := range s.Groups { // if the list is truncated, the late groups come first
		if !s.Groups[i].Late {
			continue
		}
		late++
		if len(b.Behind) < namedLate {
			b.Behind = append(b.Behind, &s.Groups[i])
		}
	}
	b.Others, b.KeepUp = late-len(b.Behind), s.InAll-late
	return b
}

// String returns a text such as "ledger is 8 minutes behind, 3 OK".
func (b Brief) String() string {
	var words []string
	for _, g := range b.Behind {
		words = append(words, g.Name.Short()+" "+g.Why())
	}
	if b.Others > 0 {
		words = append(words, display.Number(int64(b.Others))+" more lagging")
	}
	if b.KeepUp > 0 {
		words = append(words, display.Number(int64(b.KeepUp))+" OK")
	}
	if len(words) == 0 {
		return "no consumer groups"
	}
	return strings.Join(words, ", ")
}
