package console

import (
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// describeRetention summarizes a stream's retention and backpressure limits. scope follows each limit on entries or size.
func describeRetention(p policy, scope string) string {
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
	return strings.Join(text, "; ")
}
