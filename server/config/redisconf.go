package config

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/nearest"
)

// directives lists the redis.conf keywords that are not CONFIG SET parameters.
var directives = []string{"include", "loadmodule", "rename-command", "sentinel", "user"}

// redisConf holds the values of a redis.conf, translated to Millrace settings.
type redisConf struct {
	host, port, tlsPort string                // of the listeners
	c                   *Config               // receives the values, parsed in Redis' syntax
	values              map[string]*yaml.Node // the same values in YAML form
	missing             []string              // names that have no effect in Millrace
	users               strings.Builder       // the "user" lines
	withheld            []string              // commands that clients may not call
	open                []string              // the stack of files being read, outermost first
	synced              string                // the name that last set fsync: "fsync" or "appendfsync"
	noAppend            bool                  // the last "appendonly" was no
	bound               bool                  // a line has set the host
	unbound             bool                  // the last "bind" had no address
	sentinel            sentinelConf
}

// isRedisConf reports whether body is a redis.conf, judging by the first line that is not a comment. The name is followed by a colon
// in YAML, and by a space in a redis.conf.
func isRedisConf(body []byte) bool {
	for line := range strings.Lines(string(body)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		end := strings.IndexAny(line, " \t")
		return end > 0 && strings.Trim(lower(line[:end]), "abcdefghijklmnopqrstuvwxyz0123456789-_") == "" && line[0] != '-' &&
			strings.TrimLeft(line[end:], " \t")[0] != ':'
	}
	return false
}

// readRedisConf parses a redis.conf and records the names that have no effect in Millrace.
func readRedisConf(path string, body []byte) (*redisConf, error) {
	r := newRedisConf(Default())
	if err := r.read(path, string(body)); err != nil {
		return nil, err
	}
	r.end()
	return r, nil
}

// newRedisConf returns a redisConf that starts from c and modifies it.
func newRedisConf(c *Config) *redisConf {
	r := &redisConf{c: c, values: map[string]*yaml.Node{}, port: portOf(c.Addr), tlsPort: portOf(c.TLSAddr)}
	r.host, _, _ = net.SplitHostPort(c.FirstAddr())
	return r
}

// end is called after the last line.
func (r *redisConf) end() {
	// Redis ignores appendfsync unless appendonly is on. Most stock files have "appendonly no" and "appendfsync everysec", which is
	// not a deliberate choice to risk acknowledged writes.
	if r.noAppend && r.synced == "appendfsync" {
		delete(r.values, "fsync")
		r.markMissing("appendfsync")
	}
}

func (r *redisConf) applyLine(name string, words []string) error {
	name, value := r.translate(name, strings.Join(words, " "))
	r.sentinel.applyLine(name, words)
	p := findParameter(name)
	switch name {
	case "appendonly":
		r.noAppend = strings.EqualFold(value, "no")
	case "appendfsync", "fsync":
		r.synced = name
	case "addr":
		r.bound = true
	}
	switch {
	case name == "user":
		r.users.WriteString("user " + value + "\n")
	case name == "include":
		return r.include(words)
	case name == "rename-command":
		return r.disableCommand(words)
	case name == "bind":
		return r.bind(words)
	case name == "port":
		r.port = value
		return r.listen()
	case name == "tls-port":
		r.tlsPort = value
		return r.listen()
	case p == nil && !slices.Contains(directives, name) && !isModuleParameter(name):
		return errors.New(name + ": " + unknown(name))
	case p == nil || p.setting == nil && p.fixed.misleads(r.c, value) && !isHarmless(name, value):
		r.markMissing(name)
	case p.setting == nil: // a later line overrides an earlier one
		r.missing = slices.DeleteFunc(r.missing, func(missed string) bool { return missed == name })
	case slices.Index(words, "#") > 0: // it would become part of a password or a path
		return errors.New(name + ": a comment must be on its own line; quote a value that contains #")
	default:
		if err := p.set(r.c, value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r.record(p.setting)
	}
	return nil
}

// disableCommand handles rename-command by disabling the command for all clients. A new name has no effect. This is reported without
// the name, which may be secret.
func (r *redisConf) disableCommand(words []string) error {
	if len(words) != 2 {
		return errors.New("rename-command: requires a command and its new name, which may be \"\"")
	}
	r.withheld = append(r.withheld, lower(words[0]))
	if words[1] != "" {
		r.markMissing("the new name of " + words[0])
	}
	return nil
}

// bind uses the first address, since Millrace listens on only one. Further addresses are recorded as having no effect, unless they
// start with "-", which marks them as optional in Redis.
func (r *redisConf) bind(words []string) error {
	if len(words) == 0 {
		return errors.New("bind: has no value")
	}
	words = strings.Fields(strings.Join(words, " ")) // several addresses may share one pair of quotes
	r.bound, r.unbound = true, len(words) == 0
	if r.unbound {
		return r.listen()
	}
	r.missing = slices.DeleteFunc(r.missing, func(missed string) bool { return strings.HasPrefix(missed, "bind ") })
	host := strings.TrimPrefix(words[0], "-")
	if host == "*" || host == "::*" {
		host = ""
	}
	all := host == "" || net.ParseIP(host).IsUnspecified() // all interfaces, which include any further address
	if !all && slices.ContainsFunc(words[1:], func(w string) bool { return w[0] != '-' }) {
		r.markMissing("bind " + strings.Join(words[1:], " "))
	}
	r.host = host
	return r.listen()
}

// listen sets the client addresses. As in Redis, port 0 or bind "" disables a listener.
func (r *redisConf) listen() error {
	for name, port := range map[string]string{"addr": r.port, "tls-addr": r.tlsPort} {
		addr := ""
		if port != "0" && !r.unbound {
			addr = net.JoinHostPort(r.host, port)
		}
		if err := r.set(lookup(name), addr); err != nil {
			return err
		}
	}
	return nil
}

func (r *redisConf) set(s *Setting, text string) error {
	if err := s.parse(r.c, text); err != nil {
		return fmt.Errorf("%q %w", text, err)
	}
	r.record(s)
	return nil
}

func (r *redisConf) record(s *Setting) {
	r.values[s.Name] = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s.format(r.c)}
}

func (r *redisConf) markMissing(name string) {
	if !slices.Contains(r.missing, name) {
		r.missing = append(r.missing, name)
	}
}

// splitWords splits a line into words. A quoted word may contain spaces.
func splitWords(line string) (words []string, err error) {
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimLeft(line, " \t") {
		if len(words) == 0 && line[0] == '#' {
			return nil, nil
		}
		word, rest := line, ""
		switch line[0] {
		case '"':
			if word, rest, err = cutQuoted(line); err != nil {
				return nil, err
			}
		case '\'':
			var closed bool
			word, rest, closed = strings.Cut(line[1:], "'")
			if !closed {
				return nil, errOpenQuote
			}
		default:
			if end := strings.IndexAny(line, " \t"); end > 0 {
				word, rest = line[:end], line[end:]
			}
		}
		words, line = append(words, word), rest
	}
	return words, nil
}

var errOpenQuote = errors.New("has an unterminated quote")

// cutQuoted returns the double-quoted word at the start of line. It supports Go's escapes, which CONFIG REWRITE writes. As in Redis, a
// backslash before any other character yields that character.
func cutQuoted(line string) (word, rest string, err error) {
	var b []byte
	for rest = line[1:]; rest != "" && rest[0] != '"'; {
		char, wide, tail, err := strconv.UnquoteChar(rest, '"')
		switch {
		case rest[0] != '\\' || len(rest) == 1:
			b, rest = append(b, rest[0]), rest[1:]
		case err != nil:
			b, rest = append(b, rest[1]), rest[2:]
		case wide:
			b, rest = append(b, string(char)...), tail
		default:
			b, rest = append(b, byte(char)), tail
		}
	}
	if rest == "" {
		return "", "", errOpenQuote
	}
	return string(b), rest[1:], nil
}

// OfRedis returns a hint on the Millrace equivalent of a Redis-only parameter name. It returns "" for Millrace's own names, and for
// names that Redis does not have either.
func OfRedis(name string) string {
	name = lower(name)
	p := findParameter(name)
	switch {
	case lookup(name) != nil:
		return ""
	case name == "bind" || name == "port":
		return "use addr instead, as host:port"
	case name == "tls-port":
		return "use tls-addr instead, as host:port"
	case p != nil && p.setting != nil:
		return "use " + p.setting.Name + " instead"
	case p != nil || slices.Contains(directives, name):
		return "Millrace does not support this Redis parameter; remove it"
	}
	return ""
}

// unknown returns the error text for an unknown name.
func unknown(name string) string {
	if here := OfRedis(name); here != "" {
		return "unknown setting: " + here
	}
	var names []string
	for i := range settings {
		names = append(names, settings[i].Name)
	}
	near := nearest.Name(lower(name), names)
	if near != "" {
		near = ": did you mean " + near + "?"
	}
	return "unknown setting" + near + ` ("millrace config sample" lists them all)`
}
