package overview

import (
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// importEndShownFor is how long a finished import remains a finding.
const importEndShownFor = time.Hour

func (r *Report) checkImport() {
	if m := r.Import(); m != nil && (!m.Ended() || r.At.Sub(m.Heard) < importEndShownFor) {
		r.add(m.Finding(r.At))
	}
}

// Finding describes the import's progress and the next step. The console's import page starts with the same text.
func (im *Import) Finding(now time.Time) Finding {
	name := im.Name.Short()
	i := Finding{Kind: Importing, About: "The import from " + name}
	switch {
	case im.Silent:
		i.Says, i.More = "stopped reporting at "+display.Clock(im.Heard, now), "Check whether millrace import is still running."
		if im.Stage == Switching {
			i.Bad, i.More = true, "The cutover had started, so "+name+" may be rejecting writes."
		}
	case im.Stage == Moved:
		i.Says, i.More = "completed at "+display.Clock(im.Heard, now), "Point your clients to Millrace."
	case im.Ended():
		i.Says, i.More = "failed at "+display.Clock(im.Heard, now), "Clients of "+name+" are not affected."
		if im.Stage == Stopped {
			i.Says = "was stopped at " + display.Clock(im.Heard, now)
		}
		if im.Fenced {
			i.Bad, i.More = true, name+" may still be rejecting writes."
		}
	case im.Action == Stop:
		i.Says = "is being stopped"
	case im.Stage == Switching, im.Action == Switch:
		i.Says = "is cutting over to Millrace"
	case im.Stage == Copying:
		i.Says = "has copied " + im.Part()
	case im.Behind < 0:
		i.Says, i.More = "is getting no response from Redis", "It keeps retrying."
	case !im.InStep:
		i.Says, i.More = "is "+im.Lag(), "You can cut over when it has caught up."
	default:
		i.Says, i.More = "is in sync", "You can cut over now."
	}
	if im.AtOnce && im.Accepts(Stop) && im.Action == "" && im.Behind >= 0 {
		i.More = "It cuts over automatically as soon as it is in sync."
	}
	return i
}

// Part describes how much has been copied: "62%", or "1,200 keys" while the total is unknown.
func (im *Import) Part() string {
	if im.Size <= 0 {
		return display.Count(int(im.Keys), "key", "keys")
	}
	return strconv.Itoa(int(100*min(float64(im.Copied)/float64(im.Size), 1))) + "%"
}

// Lag describes the node's lag, which must be known. The import does not measure lags below a second precisely.
func (im *Import) Lag() string {
	switch {
	case im.Behind >= 1:
		return display.Age(time.Duration(im.Behind*float64(time.Second))) + " behind"
	case im.InStep:
		return "less than a second behind"
	}
	return display.Bytes(im.Waiting) + " behind"
}
