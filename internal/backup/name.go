package backup

import (
	"strings"
	"time"
)

// Name is the name of a backup that a node makes by itself. The names of one owner, sorted, are sorted by time.
type Name struct {
	Of string // the id of the cluster, or of the chain that it writes
	At time.Time
	// Extra marks a backup that was made for the log, besides those of the schedule.
	Extra bool
}

const (
	namePrefix  = "millrace-"
	nameTime    = "20060102T150405Z"
	extraSuffix = "-extra"
	nameSuffix  = ".backup"
)

// String returns the name of the file.
func (n Name) String() string {
	text := namePrefix + n.Of + "-" + n.At.UTC().Format(nameTime)
	if n.Extra {
		text += extraSuffix
	}
	return text + nameSuffix
}

// ParseName reads the name of a file. false: no node has given it.
func ParseName(file string) (n Name, ok bool) {
	text, extra := strings.CutSuffix(strings.TrimSuffix(strings.TrimPrefix(file, namePrefix), nameSuffix), extraSuffix)
	dash := strings.LastIndexByte(text, '-')
	at, err := time.Parse(nameTime, text[dash+1:])
	n = Name{Of: text[:max(dash, 0)], At: at, Extra: extra}
	return n, err == nil && n.String() == file
}
