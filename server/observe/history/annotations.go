package history

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/stats"
)

const (
	maxUnwritten = 1000 // annotations buffered until the next minute; any more are dropped
	maxText      = 1000 // maximum length of an annotation, in bytes
)

// Note records an annotation without blocking on the disk. Add and Close write it.
func (h *History) Note(m stats.Annotation) {
	m.Text = clip.Text(m.Text, maxText)
	h.unwrittenMu.Lock()
	defer h.unwrittenMu.Unlock()
	if len(h.unwritten) < maxUnwritten {
		h.unwritten = append(h.unwritten, m)
	}
}

// Close writes the pending annotations.
func (h *History) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.writeAnnotations()
}

func (h *History) writeAnnotations() error {
	h.unwrittenMu.Lock()
	marks := slices.Clone(h.unwritten)
	h.unwrittenMu.Unlock()
	written, err := 0, error(nil)
	for ; written < len(marks) && err == nil; written++ {
		err = h.marks.append(appendAnnotation(nil, marks[written]))
	}
	if err != nil {
		written--
	}
	h.unwrittenMu.Lock()
	defer h.unwrittenMu.Unlock()
	h.unwritten = slices.Delete(h.unwritten, 0, written)
	return err
}

// Annotations returns the annotations in the interval [from, to), oldest first.
func (h *History) Annotations(from, to time.Time) (marks []stats.Annotation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	add := func(m stats.Annotation) {
		if !m.At.Before(from) && m.At.Before(to) {
			marks = append(marks, m)
		}
	}
	h.marks.each(0, func(b []byte, _ bool) {
		if len(b) >= 9 {
			add(stats.Annotation{At: time.UnixMilli(int64(binary.LittleEndian.Uint64(b))), Bad: b[8] != 0, Text: string(b[9:])})
		}
	})
	h.unwrittenMu.Lock()
	defer h.unwrittenMu.Unlock()
	for _, m := range h.unwritten {
		add(m)
	}
	slices.SortStableFunc(marks, func(a, b stats.Annotation) int { return a.At.Compare(b.At) })
	return marks
}

func appendAnnotation(b []byte, m stats.Annotation) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(m.At.UnixMilli()))
	bad := byte(0)
	if m.Bad {
		bad = 1
	}
	return append(append(b, bad), m.Text...)
}
