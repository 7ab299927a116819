package routes

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/messaging/bridge/expression"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// reader parses a file, and collects its errors.
type reader struct {
	path        string
	variable    func(name string) (value string, is bool)
	connections map[string]*Connection
	errs        []error
}

// Read parses the text of a file. variable looks up an environment variable. The returned error joins all errors in the file.
func Read(path string, text []byte, variable func(name string) (string, bool)) ([]*Route, error) {
	r := &reader{path: path, variable: variable, connections: map[string]*Connection{}}
	text, err := textfile.Plain(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	document, err := onlyDocument(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", path, strings.TrimPrefix(strings.Join(strings.Fields(err.Error()), " "), "yaml: "))
	}
	if document == nil {
		return nil, fmt.Errorf("%s is empty: it must define connections and routes", path)
	}
	top := r.fields(document, "the file", "connections", "routes")
	r.readConnections(top["connections"])
	var all []*Route
	for _, n := range r.list(top["routes"], "routes") {
		if route := r.route(n); slices.ContainsFunc(all, func(other *Route) bool { return other.Name == route.Name }) {
			r.errorf(n, "duplicate route name %s: names must be unique because a route's position in its source is stored under its name", route.Name)
		} else {
			all = append(all, route)
		}
	}
	return all, errors.Join(r.errs...)
}

func (r *reader) errorf(n *yaml.Node, format string, args ...any) {
	r.errs = append(r.errs, fmt.Errorf("%s:%d: %w", r.path, n.Line, fmt.Errorf(format, args...)))
}

// variables matches ${NAME} in an address.
var variables = regexp.MustCompile(`\$\{\w+\}`)

// expandVariables substitutes the variables in an address. Values in the credentials are URL-escaped, so a password needs no escaping.
func (r *reader) expandVariables(n *yaml.Node, what string) string {
	login := strings.LastIndex(n.Value, "@") + 1
	fill := func(part string, escape func(string) string) string {
		return variables.ReplaceAllStringFunc(part, func(v string) string {
			name := v[2 : len(v)-1]
			value, is := r.variable(name)
			if !is {
				r.errorf(n, "%s: environment variable %s is not set", what, name)
			}
			return escape(value)
		})
	}
	return fill(n.Value[:login], func(value string) string { return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") }) +
		fill(n.Value[login:], func(value string) string { return value })
}

func (r *reader) readConnections(n *yaml.Node) {
	if n == nil {
		return
	}
	if n.Kind != yaml.MappingNode {
		r.errorf(n, "connections must map names to addresses, such as shop: redis://127.0.0.1:6379")
		return
	}
	for i := 0; i < len(n.Content); i += 2 {
		name, value := n.Content[i].Value, n.Content[i+1]
		what := "connection " + name
		address, err := systems.Parse(r.expandVariables(value, what))
		if err != nil {
			r.errorf(value, "%s: %w", what, err)
		}
		if r.connections[name] != nil {
			r.errorf(value, "duplicate connection name %s", name)
		}
		r.connections[name] = &Connection{name, address}
	}
}

// names matches the valid route names, which become part of group names.
var names = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

func (r *reader) route(n *yaml.Node) *Route {
	all := r.fields(n, "a route", "name", "from", "if?", "to")
	name := value(all["name"])
	what := "route " + name
	if all["name"] != nil && !names.MatchString(name) {
		r.errorf(all["name"], "a route name may contain only letters, digits, - and _")
	}
	from, to := r.fields(all["from"], what+": from", "connection", "topics"), r.fields(all["to"], what+": to", "connection", "topic", "key?", "value?")
	route := &Route{
		Name: name, From: r.connection(from["connection"], what), To: r.connection(to["connection"], what),
		condition: r.expression(all["if"], what+": if"), topic: r.expression(to["topic"], what+": topic"),
		key: r.expression(to["key"], what+": key"), value: r.expression(to["value"], what+": value"),
	}
	for _, n := range r.list(from["topics"], what+": topics") {
		topic := value(n)
		if topic == "" {
			r.errorf(n, "%s: a topic must be a name or a pattern, such as orders or orders.*.paid", what)
		}
		if IsPattern(topic) && route.From.Address != nil && !route.From.Patterns {
			r.errorf(n, "%s: the bridge cannot discover topics in RabbitMQ: list each topic instead of %s", what, topic)
		}
		route.Topics = append(route.Topics, topic)
	}
	if target, is := route.topic.Constant(); is && route.reads(target) {
		r.errorf(n, "%s: routing loop: the route would read its own output from %s", what, target)
	}
	return route
}

func (r *reader) connection(n *yaml.Node, what string) *Connection {
	name := value(n)
	if c := r.connections[name]; c != nil {
		return c
	}
	if n != nil {
		r.errorf(n, "%s: unknown connection %s%s", what, name, suggestion(name, r.connections))
	}
	return &Connection{Name: name}
}

func (r *reader) expression(n *yaml.Node, what string) *expression.Expression {
	if n == nil {
		return nil
	}
	if n.Kind != yaml.ScalarNode {
		r.errorf(n, "%s: put the expression in quotes, as in '{\"id\": json.id}'", what)
		return nil
	}
	x, err := expression.Compile(n.Value)
	switch {
	case err == nil:
		return x
	case n.LineComment != "":
		r.errorf(n, "%s, %w. In YAML, # starts a comment: put the expression in quotes", what, err)
	default:
		r.errorf(n, "%s, %w", what, err)
	}
	return nil
}
