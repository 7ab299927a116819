package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/numeral"
)

// readYAML returns the values in a YAML file, keyed by setting name. It does not validate them, since a flag or a variable may
// override a value.
func readYAML(path string, body []byte) (map[string]*yaml.Node, error) {
	top, err := readDocument(body)
	if err != nil {
		return nil, &Error{Origin: path, Reason: oneLine(err)}
	}
	values := map[string]*yaml.Node{}
	lines := map[string]int{} // the line of each name
	for i := 0; i+1 < len(top); i += 2 {
		key, value := top[i], top[i+1]
		name := lower(key.Value)
		reason := ""
		switch first, twice := lines[name]; {
		case lookup(name) == nil:
			reason = unknown(name)
		case twice:
			reason = fmt.Sprintf("is set twice, in lines %d and %d: remove one of them", first, key.Line)
		case value.Tag == "!!null":
			reason = "has no value"
		}
		if reason != "" {
			return nil, &Error{Origin: path + ": " + name, Reason: reason}
		}
		values[name], lines[name] = value, key.Line
	}
	return values, nil
}

// readDocument returns the alternating keys and values of the file's only document. It returns nil if the file contains only comments.
func readDocument(body []byte) ([]*yaml.Node, error) {
	var document, further yaml.Node
	in := yaml.NewDecoder(bytes.NewReader(body))
	err := in.Decode(&document)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := in.Decode(&further); err == nil {
		return nil, fmt.Errorf("has a second YAML document in line %d: all settings must be in one document, without --- between them", further.Line)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	top := document.Content[0]
	if top.Kind != yaml.MappingNode && top.Tag != "!!null" {
		return nil, fmt.Errorf("line %d: expected a mapping of settings, such as \"fsync: always\"", top.Line)
	}
	return top.Content, nil
}

// textOf returns the text of a YAML value. The value of a Text setting must be a YAML string, because YAML reads 0123 and 7.40 as the
// numbers 83 and 7.4.
func (s *Setting) textOf(node *yaml.Node) (string, error) {
	node = cmp.Or(node.Alias, node)
	if node.Style&yaml.TaggedStyle != 0 && !slices.Contains([]string{"!!str", "!!int", "!!float", "!!bool", "!!binary", "!!seq"}, node.Tag) {
		return "", errors.New("must be quoted, or YAML drops the word that begins with an exclamation mark")
	}
	var value any
	if err := node.Decode(&value); err != nil {
		return "", errors.New(oneLine(err))
	}
	switch value := value.(type) {
	case string:
		return value, nil
	case bool, int, int64, uint64, float64:
		if s.Type == Text {
			return "", errors.New("must be quoted, or YAML does not parse it as a string")
		}
		if b, ok := value.(bool); ok {
			return yesNo(b), nil
		}
		if isOctal(node.Value) {
			return "", fmt.Errorf("YAML parses %s as %v: remove the leading zero", node.Value, value)
		}
		if err := numeral.Check(node.Value); err != nil && s.Type != Numbers { // 99.999 is a usual percentile
			return "", fmt.Errorf("%s %w", node.Value, err)
		}
		if f, ok := value.(float64); ok {
			return strconv.FormatFloat(f, 'f', -1, 64), nil
		}
		return fmt.Sprint(value), nil
	case []any:
		if s.separator != "" {
			return s.textOfList(node.Content)
		}
	}
	return "", errors.New("must be a single value")
}

func (s *Setting) textOfList(elements []*yaml.Node) (_ string, err error) {
	texts := make([]string, len(elements))
	for i, element := range elements {
		if texts[i], err = s.textOf(element); err != nil {
			return "", fmt.Errorf("element %d: %w", i+1, err)
		}
	}
	return strings.Join(texts, s.separator), nil
}

// isOctal reports whether YAML reads a number as octal, which users do not expect.
func isOctal(number string) bool {
	number = strings.TrimLeft(number, "+-")
	return len(number) > 1 && number[0] == '0' && '0' <= number[1] && number[1] <= '9'
}
