package routes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/nearest"
)

// fields returns the values of a mapping by key. All names are required, except those that end in a question mark.
func (r *reader) fields(n *yaml.Node, what string, names ...string) map[string]*yaml.Node {
	found := map[string]*yaml.Node{}
	if n == nil {
		return found
	}
	if n.Kind != yaml.MappingNode {
		r.errorf(n, "%s must be a mapping with the keys %s", what, strings.Join(names, ", "))
		return found
	}
	known := map[string]bool{} // the value is true for required keys
	for _, name := range names {
		name, optional := strings.CutSuffix(name, "?")
		known[name] = !optional
	}
	for i := 0; i < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		if _, is := known[name.Value]; !is {
			r.errorf(name, "%s: unknown key %s%s", what, name.Value, suggestion(name.Value, known))
		} else if found[name.Value] != nil {
			r.errorf(name, "%s: duplicate key %s", what, name.Value)
		}
		if value.Kind == yaml.AliasNode {
			value = value.Alias
		}
		found[name.Value] = value
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if known[name] && found[name] == nil {
			r.errorf(n, "%s: %s is missing", what, name)
		}
	}
	return found
}

// suggestion returns a "did you mean" suffix for an error, or "".
func suggestion[T any](name string, known map[string]T) string {
	if near := nearest.Name(name, slices.Sorted(maps.Keys(known))); near != "" {
		return ": did you mean " + near + "?"
	}
	return ""
}

func (r *reader) list(n *yaml.Node, what string) []*yaml.Node {
	if n == nil {
		return nil
	}
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		r.errorf(n, "%s must be a list with at least one element", what)
		return nil
	}
	return n.Content
}

// value returns the text of a scalar, or "" for any other node.
func value(n *yaml.Node) string {
	if n == nil || n.Kind != yaml.ScalarNode {
		return ""
	}
	return n.Value
}

// onlyDocument returns the content of the only YAML document in text that is not empty, or nil if there is none.
func onlyDocument(text []byte) (content *yaml.Node, _ error) {
	in := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		switch err := in.Decode(&document); {
		case errors.Is(err, io.EOF):
			return content, nil
		case err != nil:
			return nil, err
		case document.Content[0].Tag == "!!null":
			continue
		case content != nil:
			return nil, fmt.Errorf("line %d: a second YAML document begins: put all routes in one document", document.Line)
		}
		content = document.Content[0]
	}
}
