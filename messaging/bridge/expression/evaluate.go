package expression

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"

	"github.com/millrace-io/millrace/messaging"
)

// Message wraps a message so that several expressions share its decoded JSON. It is not safe for concurrent use.
type Message struct {
	*messaging.Message
	decoded bool
	content any
}

// run evaluates an expression on a message, and converts the result with the function as.
func run[T any](x *Expression, m *Message, as func(*evaluation, any) T) (out T, err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case failure:
			err = v.Error
		default:
			panic(v)
		}
	}()
	e := x.on(m)
	return as(e, x.root(e)), nil
}

// whole is a placeholder AST node, used as the position of errors that concern the result of the entire expression.
var whole = &ast.NilNode{}

// Bool returns the result of a condition.
func (ex *Expression) Bool(m *Message) (bool, error) {
	return run(ex, m, func(_ *evaluation, v any) bool { return isTrue(whole, v) })
}

// Text returns the result as a string, or "" for nil.
func (ex *Expression) Text(m *Message) (string, error) {
	return run(ex, m, func(e *evaluation, v any) string { return e.intact(toText(whole, v)) })
}

// Texts returns the result as a list of strings; a single value yields one. An empty string is an error.
func (ex *Expression) Texts(m *Message) ([]string, error) {
	return run(ex, m, func(e *evaluation, v any) (out []string) {
		list, is := v.([]any)
		if !is {
			list = []any{v}
		}
		for _, v := range list {
			text := e.intact(toText(whole, v))
			if text == "" {
				panic(failed(whole, "the result is empty"))
			}
			out = append(out, text)
		}
		return out
	})
}

// Bytes returns a string result unchanged, and any other result as JSON.
func (ex *Expression) Bytes(m *Message) ([]byte, error) {
	return run(ex, m, func(e *evaluation, v any) []byte {
		if text, is := v.(string); is {
			return []byte(e.intact(text))
		}
		return []byte(e.intact(string(e.encode(whole, nil, v))))
	})
}

func (e *evaluation) text(at ast.Node) any {
	e.checkSize(at)
	e.alloc(at, len(e.Value))
	return string(e.Value)
}

func (e *evaluation) checkSize(at ast.Node) {
	if len(e.Value) > maxValue {
		panic(failed(at, "the message exceeds the limit of %d MiB for expressions", maxValue>>20))
	}
}

// json returns the decoded value of the message, with numbers as json.Number.
func (e *evaluation) json(at ast.Node) any {
	e.readJSON = true
	if e.decoded {
		return e.content
	}
	e.checkSize(at)
	d := json.NewDecoder(bytes.NewReader(e.Value))
	d.UseNumber()
	err := d.Decode(&e.content)
	if _, more := d.Token(); err != nil || !errors.Is(more, io.EOF) {
		panic(failed(at, "the message value is not valid JSON"))
	}
	e.decoded = true
	return e.content
}

// encode appends the JSON of a value, with object members sorted by name.
func (e *evaluation) encode(at ast.Node, out []byte, v any) []byte {
	e.alloc(at, 1)
	switch v := v.(type) {
	case nil:
		return append(out, "null"...)
	case bool:
		return strconv.AppendBool(out, v)
	case json.Number:
		e.alloc(at, len(v))
		return append(out, v...)
	case string:
		e.alloc(at, len(v))
		return e.appendText(out, v)
	case time.Time:
		return e.appendText(out, v.UTC().Format(time.RFC3339Nano))
	case []any:
		out = append(out, '[')
		for i := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = e.encode(at, out, v[i])
		}
		return append(out, ']')
	case map[string]any:
		return encodeObject(e, at, out, v)
	case map[string]string:
		return encodeObject(e, at, out, v)
	}
	panic(failed(at, "cannot encode %s as JSON", kindOf(v)))
}

func encodeObject[T any](e *evaluation, at ast.Node, out []byte, v map[string]T) []byte {
	out = append(out, '{')
	for i, name := range sorted(e, at, v) {
		if i > 0 {
			out = append(out, ',')
		}
		e.alloc(at, len(name))
		out = append(e.appendText(out, name), ':')
		out = e.encode(at, out, v[name])
	}
	return append(out, '}')
}

func (e *evaluation) appendText(out []byte, text string) []byte {
	e.replaced = e.replaced || !utf8.ValidString(text)
	b := bytes.NewBuffer(out)
	enc := json.NewEncoder(b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // encoding a string never fails
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
