package console

import (
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// describeRetention summarizes a stream's retention and backpressure limits. The stream may not have those settings yet.
func describeRetention(s *overview.Stream, settings []display.Text) string {
	p, scope := policyOf(settings), perShard(s.Topic != nil)
	var limits, text []string
	if n := p.number("MAXLEN"); n > 0 {
		limits = append(limits, display.Count(int(n), "entry", "entries")+scope)
	}
	if p.has("MAXBYTES") {
		limits = append(limits, display.Bytes(p.number("MAXBYTES"))+scope)
	}
	if p.has("MAXAGE") {
		limits = append(limits, p.short("MAXAGE", 0))
	}
	switch all := strings.Join(limits, ", "); {
	case p.value("MAXLEN", 0) == "0":
		text = append(text, "unacknowledged entries only")
	case all != "" && p.has("ACKED"):
		text = append(text, "max "+all+", plus unacknowledged entries")
	case all != "" && s.Holds(settings):
		text = append(text, "max "+all+", plus unfinished jobs")
	case all != "":
		text = append(text, "max "+all)
	default:
		text = append(text, "unlimited")
	}
	if p.has("REFUSE") {
		text = append(text, "rejects writes above "+display.Count(int(p.number("REFUSE")), "entry", "entries")+scope)
	}
	if p.has("REFUSEBYTES") {
		text = append(text, "rejects writes above "+display.Bytes(p.number("REFUSEBYTES"))+scope)
	}
	return strings.Join(append(text, describeKeys(p)...), "; ")
}

// describeKeys summarizes UNIQUEBY or COMPACTBY.
func describeKeys(p policy) (text []string) {
	if p.has("UNIQUEBY") {
		text = append(text, "unique jobs by "+p.value("UNIQUEBY", 0).Short())
	}
	if p.has("COMPACTBY") {
		after := display.Short(keyed.DefaultCompactAfter / 1000)
		if p.has("COMPACTAFTER") {
			after = p.short("COMPACTAFTER", 0)
		}
		text = append(text, "compacted by "+p.value("COMPACTBY", 0).Short()+" after "+after)
	}
	if p.has("TOMBSTONE") {
		text = append(text, "tombstone field "+p.value("TOMBSTONE", 0).Short())
	}
	return text
}
