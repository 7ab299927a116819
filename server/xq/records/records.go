package records

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// Formats lists the values of Options.Format. "entries" is the output of millrace tail.
var Formats = []string{"json", "entries", "csv", "tsv", "lines"}

// Options describe the input. Zero values are detected.
type Options struct {
	Path       string // of the file, if any; its extension can declare a table
	Format     string
	Encoding   string // one of Encodings
	Field      string // receives each plain line
	Delimiter  rune
	Quotes     string // one of Quotes; by default, TSV quotes only whole cells
	HeaderLine int
	Skip       int               // records to skip, valid or not
	Notify     func(text string) // receives what was detected, if the user may not expect it
}

// Record is the fields of one entry.
type Record struct {
	Number int // counted from 1, including skipped records
	Span
	Fields []string // alternating names and values
}

// Span is the lines of a record. After a stray quote, they include what was meant as further records.
type Span struct{ Line, LastLine int }

func (s Span) String() string {
	if s.IsMultiline() {
		return fmt.Sprintf("lines %d to %d", s.Line, s.LastLine)
	}
	return fmt.Sprint("line ", s.Line)
}

// IsMultiline reports whether the span has more than one line.
func (s Span) IsMultiline() bool { return s.LastLine > s.Line }

// BadRecord is the error for an invalid record, which Options.Skip can pass.
type BadRecord struct {
	Span Span
	Err  error
}

func (e *BadRecord) Error() string { return fmt.Sprintf("%v: %v", e.Span, e.Err) }

type parser struct {
	Options
	in      *bufio.Reader
	limit   *recordLimit
	emit    func(Record)
	number  int
	notText error // for a record that is invalid in the encoding; nil for binary input
}

// Read calls emit for each record.
func Read(from io.Reader, o Options, emit func(Record)) error {
	text, notText, err := decode(from, o.Encoding)
	if err != nil {
		return err
	}
	p := &parser{Options: o, limit: &recordLimit{from: text}, emit: emit, notText: notText}
	p.in = bufio.NewReaderSize(p.limit, bufferSize)
	if err := p.read(); err != nil || p.number >= p.Skip {
		return err
	}
	return fmt.Errorf("--skip %d exceeds the %d records of the input", p.Skip, p.number)
}

func (p *parser) read() error {
	start := peekUntil(p.in, func(head string) bool { return len(head) > 2 || strings.Contains(head, "\n") })
	if p.Encoding != "binary" && hasCRLines(start) {
		p.convertCR()
	}
	if p.Format == "lines" || p.Field != "" {
		return p.readLines()
	}
	head := peekUntil(p.in, func(head string) bool { return strings.TrimSpace(head) != "" })
	switch first := strings.TrimSpace(head); {
	case p.Format == "json", p.Format == "entries":
	case p.Format != "", p.Delimiter != 0, p.HeaderLine != 0:
		return p.readTable()
	case first != "" && first[0] != '{' && first[0] != '[':
		return p.readTable()
	}
	return p.readJSON()
}

// add passes on the next record, or returns its error.
func (p *parser) add(lines Span, fields []string, err error) error {
	p.number++
	p.limit.reset(lines.LastLine)
	switch {
	case p.number <= p.Skip:
		if err != nil && lines.IsMultiline() {
			p.Notify(fmt.Sprintf("Skipping %v, which form one invalid record.", lines))
		}
		return nil
	case err != nil:
		return &BadRecord{lines, err}
	case len(fields) == 0:
		return &BadRecord{lines, errors.New("an entry needs at least one field")}
	}
	p.emit(Record{p.number, lines, fields})
	return nil
}

func (p *parser) checkEncoding(texts ...string) error {
	if p.notText != nil && slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
		return p.notText
	}
	return nil
}

func (p *parser) readLines() error {
	field := cmp.Or(p.Field, "data")
	return p.eachLine(func(number int, line string) error {
		return p.add(Span{number, number}, []string{field, line}, p.checkEncoding(line))
	})
}

// eachLine calls do for each line that is not blank.
func (p *parser) eachLine(do func(number int, line string) error) error {
	for number := 1; ; number++ {
		line, err := p.in.ReadString('\n')
		if err != nil && err != io.EOF {
			return err
		}
		if strings.TrimSpace(line) != "" {
			if err := do(number, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")); err != nil {
				return err
			}
		}
		if err != nil {
			return nil
		}
	}
}
