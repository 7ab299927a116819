package records

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/streams"
)

// readJSON reads JSON Lines by line, so that a broken one cannot swallow the next.
func (p *parser) readJSON() error {
	trim := func(head string) string { return strings.TrimLeft(head, " \t\r\n") }
	head := trim(peekUntil(p.in, func(head string) bool {
		return strings.HasPrefix(trim(head), "[") || strings.Contains(trim(head), "\n")
	}))
	if first, _, _ := strings.Cut(head, "\n"); strings.HasPrefix(head, "[") || strings.TrimSpace(first) == "{" {
		return p.readDocuments(head[0] == '[')
	}
	return p.eachLine(func(number int, line string) error {
		fields, err := p.fieldsOf(strings.TrimPrefix(line, byteOrderMark)) // concatenated files have one each
		return p.add(Span{number, number}, fields, err)
	})
}

// readDocuments reads objects that may span lines, or the elements of arrays.
func (p *parser) readDocuments(inArrays bool) error {
	var read lineCounter
	d := json.NewDecoder(io.TeeReader(p.in, &read))
	line := func() int {
		var ahead lineCounter
		_, _ = io.Copy(&ahead, d.Buffered()) // neither fails
		return int(read-ahead) + 1
	}
	invalid := func(err error) error {
		return fmt.Errorf("line %d: invalid JSON (%w); for plain text, pass --format lines", line(), err)
	}
	for open := false; ; {
		if d.More() && open == inArrays {
			var value json.RawMessage
			err := d.Decode(&value)
			if _, isSyntax := errors.AsType[*json.SyntaxError](err); isSyntax && open && isBlank(d.Buffered()) {
				err = errTruncatedArray
			}
			if err != nil {
				return invalid(err)
			}
			fields, err := p.fieldsOf(string(value))
			last := line()
			if err := p.add(Span{last - bytes.Count(value, []byte("\n")), last}, fields, err); err != nil {
				return err
			}
			continue
		}
		switch token, err := d.Token(); {
		case err == io.EOF && !open:
			return nil
		case err != nil:
			return invalid(err)
		case !open && token != json.Delim('['):
			return invalid(errors.New("more data follows the array"))
		}
		open = !open
	}
}

var errTruncatedArray = errors.New("the array is truncated")

func isBlank(buffered io.Reader) bool {
	rest, _ := io.ReadAll(buffered) // it reads from memory
	return len(bytes.Trim(rest, ", \t\r\n")) == 0
}

type lineCounter int

// Write implements io.Writer.
func (c *lineCounter) Write(b []byte) (int, error) {
	*c += lineCounter(bytes.Count(b, []byte("\n")))
	return len(b), nil
}

// fieldsOf converts one JSON value. The first record decides whether all are entries with IDs.
func (p *parser) fieldsOf(text string) (fields []string, err error) {
	if err := p.checkEncoding(text); err != nil {
		return nil, err
	}
	if !json.Valid([]byte(text)) {
		return nil, fmt.Errorf("invalid JSON: %w", json.Unmarshal([]byte(text), new(json.RawMessage)))
	}
	object := gjson.Parse(text)
	if !object.IsObject() {
		return nil, errors.New("the value is not a JSON object: pass --format lines to store it as text")
	}
	if p.Format != "json" {
		if isEntry(object) {
			p.Format = "entries"
			return fieldsOfEntry(object)
		}
		if p.Format == "entries" {
			return nil, errors.New(`expected an entry with "id" and "fields": pass --format json for other objects`)
		}
		p.Format = "json"
	}
	fields = make([]string, 0, 12)
	object.ForEach(func(name, value gjson.Result) bool {
		if jsonbytes.HasLoneSurrogate(name.Raw, name.Str) || jsonbytes.HasLoneSurrogate(value.Raw, value.Str) {
			err = errors.New(`a \u escape is half of a character: pass --format lines to store the JSON unchanged`)
		}
		if len(fields) == 2*maxFields {
			err = errManyFields
		}
		fields = append(fields, name.Str, textOf(value))
		return err == nil
	})
	return fields, err
}

func textOf(value gjson.Result) string {
	switch value.Type {
	case gjson.String:
		return value.Str
	case gjson.JSON:
		var compact bytes.Buffer
		_ = json.Compact(&compact, []byte(value.Raw)) // it is valid
		return compact.String()
	}
	return value.Raw
}

// countMembers returns the length of an object or an array.
func countMembers(value gjson.Result) (n int) {
	value.ForEach(func(_, _ gjson.Result) bool {
		n++
		return true
	})
	return n
}

func isEntry(object gjson.Result) bool {
	id := object.Get("id").Str
	_, valid := streams.ParseID([]byte(id), 0)
	return countMembers(object) == 2 && valid && strings.Contains(id, "-") && object.Get("fields").Type == gjson.JSON
}

func fieldsOfEntry(entry gjson.Result) ([]string, error) {
	if countMembers(entry.Get("fields")) > maxFields {
		return nil, errManyFields
	}
	var raw jsonbytes.Fields
	err := raw.UnmarshalJSON([]byte(entry.Get("fields").Raw))
	fields := make([]string, len(raw))
	for i := range raw {
		fields[i] = string(raw[i])
	}
	return fields, err
}
