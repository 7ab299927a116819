package commands

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/streams"
)

// The marks of a streamStep before feature.SizedSteps.
const (
	unreadableMark = "!"
	longMark       = "+"
	shortMark      = "."
)

func (s streamStep) encodeMarks() (b []byte) {
	if s.unreadable {
		b = append(b, unreadableMark...)
	}
	switch s.length {
	case markedShort:
		b = append(b, shortMark...)
	case markedLong:
		b = append(b, longMark...)
	}
	if r := s.resume; r != (resumption{}) {
		if r.checks {
			b = strconv.AppendInt(b, int64(r.consumer), 10)
		}
		b = append(b, '/')
		if !r.from.IsZero() {
			b = r.from.AppendText(b)
		}
		b = append(b, ':')
	}
	return strconv.AppendInt(b, int64(s.db), 10)
}

func parseMarks(text string) (s streamStep, ok bool) {
	text, s.unreadable = strings.CutPrefix(text, unreadableMark)
	if rest, long := strings.CutPrefix(text, longMark); long {
		text, s.length = rest, markedLong
	} else if rest, short := strings.CutPrefix(text, shortMark); short {
		text, s.length = rest, markedShort
	}
	if resume, db, resumes := strings.Cut(text, ":"); resumes {
		consumer, id, _ := strings.Cut(resume, "/")
		position, err := strconv.ParseUint(consumer, 10, 31)
		s.resume.consumer, s.resume.checks = int(position), err == nil
		s.resume.from, _ = streams.ParseID([]byte(id), 0)
		text = db
	}
	var err error
	s.db, err = strconv.Atoi(text)
	return s, err == nil
}
