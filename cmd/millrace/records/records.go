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
	Format     string
	Encoding   string // one of Encodings
	Field      string // receives each plain line
	Delimiter  rune
	HeaderLine int
	Skip       int               // records to skip, valid or not
	Notify     func(text string) // receives what was detected, if the user may not expect it
}

// Record is the fields of one entry.
type Record struct {
	Number int // counted from 1, including skipped records
	Line   int
	Fields []string // alternating names and values
}

// BadRecord is the error for an invalid record, which Options.Skip can pass.
type BadRecord struct {
	Line int
	Err  error
}

func (e *BadRecord) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

type parser struct {
	Options
	in     *bufio.Reader
	limit  *recordLimit
	emit   func(Record)
	number int
}

// Read calls emit for each record.
func Read(from io.Reader, o Options, emit func(Record)) error {
	text, err := decode(from, o.Encoding)
	if err != nil {
		return err
	}
	p := &parser{Options: o, limit: &recordLimit{from: text}, emit: emit}
	p.in = bufio.NewReaderSize(p.limit, bufferSize)
	if err := p.read(); err != nil || p.number >= p.Skip {
		return err
	}
	return fmt.Errorf("--skip %d exceeds the %d records of the input", p.Skip, p.number)
}

func (p *parser) read() error {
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
func (p *parser) add(line int, fields []string, err error) error {
	p.number++
	p.limit.reset(line)
	switch {
	case p.number <= p.Skip:
		return nil
	case err != nil:
		return &BadRecord{line, err}
	case len(fields) == 0:
		return &BadRecord{line, errors.New("an entry needs at least one field")}
	}
	p.emit(Record{p.number, line, fields})
	return nil
}

func (p *parser) checkEncoding(texts ...string) error {
	if p.Encoding != "binary" && slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
		return errors.New("the text is not UTF-8: pass --encoding windows-1252, or --encoding binary to keep its bytes")
	}
	return nil
}

func (p *parser) readLines() error {
	field := cmp.Or(p.Field, "data")
	return p.eachLine(func(number int, line string) error {
		return p.add(number, []string{field, line}, p.checkEncoding(line))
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
