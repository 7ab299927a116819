package replication

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/clients/inline"
	"github.com/millrace-io/millrace/replication/entry"
)

// Skipped lists the ranges of one log that its skip records discard.
type Skipped []skip

// With returns the list as it is after an entry was stored. Like append, it may modify s.
func (s Skipped) With(l LogEntry) Skipped {
	s = slices.DeleteFunc(s, func(k skip) bool { return k.record >= l.Index }) // overwritten
	if k, ok := decodeSkip(l.raft()); ok && k.record == l.Index {
		s = append(s, k)
	}
	return s
}

// Describe explains the skip record at an index. It returns "" for any other entry.
func (s Skipped) Describe(index uint64) string {
	for _, k := range s {
		if k.record == index {
			return fmt.Sprintf("discards the commands from request %d of entry %d up to here", k.request, k.index)
		}
	}
	return ""
}

// cursor returns a function that reports whether the next request of an entry is discarded.
func (s Skipped) cursor(index uint64) func() bool {
	var request uint64
	return func() bool {
		request++
		return slices.ContainsFunc(s, func(k skip) bool {
			return k.index == index && k.request <= request || k.index < index && index < k.record
		})
	}
}

// DumpEntry writes an entry as text: a line for the entry, and one for each
// command in it.
func DumpEntry(w io.Writer, l LogEntry, skipped Skipped) error {
	if kind := raft.LogType(l.Type); kind != raft.LogCommand {
		_, err := fmt.Fprintf(w, "%d term %d %s\n", l.Index, l.Term, logType(kind))
		return err
	}
	e, err := entry.Read(l.Data)
	if err != nil {
		return fmt.Errorf("entry %d: %w", l.Index, err)
	}
	at := time.UnixMilli(e.Time).UTC().Format("2006-01-02T15:04:05.000Z")
	if _, err := fmt.Fprintf(w, "%d term %d at %s, %d bytes\n", l.Index, l.Term, at, len(l.Data)); err != nil {
		return err
	}
	nextSkipped := skipped.cursor(l.Index)
	for {
		var b entry.Batch
		more, err := e.Next(&b)
		var text []byte
		if err == nil && more {
			text, err = dumpBatch(&b, nextSkipped)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", l.Index, err)
		}
		if !more {
			return nil
		}
		if _, err := w.Write(text); err != nil {
			return err
		}
	}
}

func dumpBatch(b *entry.Batch, nextSkipped func() bool) (text []byte, err error) {
	label := fmt.Sprintf("from %x/%x part %d", b.Origin.Node, b.Origin.Boot, b.Number)
	for b.Count > 0 {
		var r entry.Request
		if err := b.Next(&r); err != nil {
			return nil, err
		}
		text = append(append(text, "  "...), label...)
		if nextSkipped() {
			text = append(text, " skipped"...)
		}
		if r.Woken {
			text = append(text, " woken"...)
		}
		if r.Internal {
			text = append(text, " internal"...)
		}
		text = appendDump(text, &r)
		if r.Transaction == nil {
			continue
		}
		for range r.Transaction.Commands {
			if err := b.Next(&r); err != nil {
				return nil, err
			}
			text = appendDump(append(text, "    "...), &r)
		}
	}
	return text, nil
}

// EachLogged visits the commands of an entry, including those in transactions. It returns the entry's time in Unix ms, or 0 if it has
// none.
func EachLogged(l LogEntry, s Skipped, visit func(r *entry.Request, skipped bool)) (timeMs int64, err error) {
	if raft.LogType(l.Type) != raft.LogCommand {
		return 0, nil
	}
	e, err := entry.Read(l.Data)
	nextSkipped, skipped := s.cursor(l.Index), false
	for err == nil && visit != nil && e.More() {
		var b entry.Batch
		_, err = e.Next(&b)
		for inside := uint64(0); err == nil && b.Count+inside > 0; {
			if inside == 0 {
				skipped = nextSkipped()
			}
			var r entry.Request
			inside, err = max(inside, 1)-1, b.Next(&r)
			switch {
			case err != nil:
			case r.Transaction != nil:
				inside = r.Transaction.Commands
			default:
				visit(&r, skipped)
			}
		}
	}
	return e.Time, err
}

// ClockSteps returns the number of clock steps before the entry's time, or 0 if it has no time.
func (l LogEntry) ClockSteps() uint32 {
	if raft.LogType(l.Type) != raft.LogCommand {
		return 0
	}
	e, _ := entry.Read(l.Data) // applying the entry reports the error
	return uint32(e.Steps)
}

// AppendWords appends arguments in redis-cli syntax, each preceded by a space.
func AppendWords(b []byte, args [][]byte) []byte {
	for _, a := range args {
		b = appendWord(append(b, ' '), a)
	}
	return b
}

// appendDump appends the line for a request. A transaction's line lists its watched keys.
func appendDump(b []byte, r *entry.Request) []byte {
	if r.Transaction != nil {
		b = append(b, " transaction"...)
		if r.Transaction.Continues {
			b = append(b, ", if the previous one has run to its end"...)
		}
		for _, wt := range r.Transaction.Watch {
			b = append(b, fmt.Sprintf(", db %d ", wt.DB)...)
			b = appendWord(b, wt.Key)
			b = append(b, fmt.Sprintf(" unchanged since %d.%d", wt.Index, wt.Ordinal)...)
		}
		return append(b, '\n')
	}
	if r.Stops {
		b = append(b, " stops if blocked,"...)
	}
	b = append(b, " db "...)
	b = strconv.AppendInt(b, int64(r.DB), 10)
	return append(AppendWords(b, r.Args), '\n')
}

// appendWord appends an argument as redis-cli accepts it: in quotes if it has anything but plain characters.
func appendWord(b, word []byte) []byte {
	for _, ch := range word {
		if ch <= ' ' || ch > '~' || ch == '"' || ch == '\'' || ch == '\\' {
			return inline.AppendQuoted(b, word)
		}
	}
	if len(word) == 0 {
		return append(b, `""`...)
	}
	return append(b, word...)
}

func logType(t raft.LogType) string {
	switch t {
	case raft.LogNoop:
		return "no-op of a new leader"
	case raft.LogBarrier:
		return "barrier"
	case raft.LogConfiguration:
		return "configuration"
	}
	return t.String()
}
