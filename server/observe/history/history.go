package history

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/storage/vfs"
)

// DirName is the name of the history's subdirectory in the data directory.
const DirName = "history"

// Sample is one sample of a series.
type Sample struct {
	Series Series
	Value  float64
	// IsCounter is true if Value is a monotonic counter. The history then stores its rate per second.
	IsCounter bool
}

// History stores metrics and annotations in a directory. It is safe for concurrent use.
type History struct {
	mu       sync.Mutex // protects the files, also during reads
	node     ledger     // the node's own series, stored apart from the series of streams, of which there may be very many
	streams  ledger
	marks    journal
	users    journal
	seen     []byte // the last payload written to users
	previous counters

	unwrittenMu sync.Mutex // protects unwritten; held only briefly
	unwritten   []stats.Annotation
}

// Examined is the result of Examine.
type Examined struct {
	Files   int
	Bytes   int64 // total size of the files
	Damaged int64 // bytes that are corrupt or were written by a later version
}

// Examine checks all files of a history without modifying them.
func Examine(fs vfs.FS, dir string) (e Examined) {
	h := Open(fs, dir)
	for _, j := range []*journal{&h.node.minutes.journal, &h.node.hours.journal, &h.streams.minutes.journal, &h.streams.hours.journal, &h.marks, &h.users} {
		for n := max(j.first, 1); n <= j.last; n++ {
			b := j.read(n)
			e.Files, e.Bytes, e.Damaged = e.Files+1, e.Bytes+int64(len(b)), e.Damaged+int64(len(b))
			eachFrame(b, func(payload []byte, _ bool) { e.Damaged -= int64(frameHeader + len(payload)) })
		}
	}
	return e
}

// Open opens the history in dir. The directory need not exist.
func Open(fs vfs.FS, dir string) *History {
	files := func(name string, files, perFile int, maxBytes int64) journal {
		return journal{fs: fs, dir: dir, name: name, files: files, perFile: perFile, maxBytes: maxBytes}
	}
	ledgerOf := func(name string, maxMinutesBytes, maxHoursBytes int64) ledger {
		return ledger{
			// A day of minute rows needs 4 files, and a year of hour rows just over 12. One more file is being filled.
			minutes: rows{journal: files(name+"-minutes", 5, 6*minutesPerHour, maxMinutesBytes), last: table{width: perMinute}, fullRowEvery: fullRowEveryMinutes},
			hours:   rows{journal: files(name+"-hours", 14, 30*24, maxHoursBytes), last: table{width: perHour}, fullRowEvery: fullRowEveryHours},
		}
	}
	h := &History{
		node:    ledgerOf("node", 256<<10, 256<<10),
		streams: ledgerOf("streams", 2<<20, 3<<19),
		marks:   files("marks", 2, 1<<20, 256<<10),
		users:   files("users", 2, 60, 512<<10),
	}
	h.streams.hours.compressed = true
	h.node.open()
	h.streams.open()
	h.marks.open()
	h.users.open()
	return h
}

// Add stores the samples taken at the end of a minute, and writes pending annotations. The first call only sets the baseline for
// counters. If a write fails, Add returns the error and that data is missing from the history.
func (h *History) Add(now time.Time, readings []Sample) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	err := h.writeAnnotations()
	node, streams := h.previous.cells(now, readings)
	minute := uint64(max(now.Add(time.Minute/2).Unix()/60-1, 0)) // the minute that just ended, even if the timer fired early
	return errors.Join(err, h.node.add(minute, node), h.streams.add(minute, streams))
}

// Query returns the values of each series over the span.
func (h *History) Query(span Span, series ...Series) []stats.TimeSeries {
	q := newQuery(span, series)
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.ContainsFunc(series, Series.ofNode) {
		h.node.read(q)
	}
	if slices.ContainsFunc(series, Series.ofStreams) {
		h.streams.read(q)
	}
	result := make([]stats.TimeSeries, len(series))
	for i, s := range series {
		result[i] = q.timeSeries(s)
	}
	return result
}

// counters holds the previous counter values and the time of their sample.
type counters struct {
	at     time.Time
	values map[Series]float64
}

// cells converts samples into one row for the node and one for streams.
func (c *counters) cells(now time.Time, readings []Sample) (node, streams []cell) {
	since := now.Sub(c.at).Seconds()
	next := counters{now, map[Series]float64{}}
	for _, r := range readings {
		v := valueOf(r.Value)
		if r.IsCounter {
			next.values[r.Series] = r.Value
			before, ok := c.values[r.Series]
			v = unknown
			if ok && since > 0 {
				v = valueOf((r.Value - before) / since) // unknown if the counter was reset
			}
		}
		switch {
		case v == unknown:
		case r.Series.ofNode():
			node = append(node, cell{r.Series, v, v, v})
		default:
			streams = append(streams, cell{r.Series, v, v, v})
		}
	}
	first := c.values == nil
	*c = next
	if first {
		return nil, nil
	}
	return unique(node), unique(streams)
}

func unique(cells []cell) []cell {
	return slices.CompactFunc(sorted(cells), func(a, b cell) bool { return a.series == b.series })
}
