package acl

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/glob"
)

// Access is the kind of access that a command needs to a key.
type Access uint8

// The kinds of access. A command that needs neither only checks whether the key exists, which either permission allows.
const (
	Read Access = 1 << iota
	Write
)

// selector is one set of a user's permissions: commands, keys and channels that apply together.
type selector struct {
	allKeys     bool
	keys        []keyPattern
	allChannels bool
	channels    []string
	commands    commandSet
}

// keyPattern allows access to the keys that match.
type keyPattern struct {
	glob   string
	access Access
	// prefix is set if the glob is a literal followed by a single star. That is the common case, and comparing a prefix is faster than
	// matching.
	prefix string
}

func newKeyPattern(glob string, access Access) keyPattern {
	p := keyPattern{glob: glob, access: access}
	if start, rest, _ := strings.Cut(glob, "*"); len(start)+1 == len(glob) && rest == "" && !strings.ContainsAny(start, `?[\`) {
		p.prefix = start
	}
	return p
}

func (p *keyPattern) matches(key []byte) bool {
	if p.prefix != "" {
		return len(key) >= len(p.prefix) && string(key[:len(p.prefix)]) == p.prefix
	}
	return glob.Match(p.glob, key)
}

func (p keyPattern) String() string {
	switch p.access {
	case Read:
		return "%R~" + p.glob
	case Write:
		return "%W~" + p.glob
	}
	return "~" + p.glob
}

func (s *selector) clone() selector {
	n := *s
	n.keys, n.channels, n.commands = slices.Clone(s.keys), slices.Clone(s.channels), s.commands.clone()
	return n
}

func (s *selector) unlimited() bool { return s.commands.all && s.allKeys && s.allChannels }

// apply applies one rule to the selector.
func (s *selector) apply(c Catalog, rule string) error {
	switch strings.ToLower(rule) {
	case "allkeys", "~*":
		s.keys, s.allKeys = nil, true
	case "resetkeys":
		s.keys, s.allKeys = nil, false
	case "allchannels", "&*":
		s.channels, s.allChannels = nil, true
	case "resetchannels":
		s.channels, s.allChannels = nil, false
	case "allcommands", "+@all":
		s.commands = everyCommand(c)
	case "nocommands", "-@all":
		s.commands = commandSet{}
	case "alldbs": // Valkey writes this to its ACL files; in Millrace every user can access all databases
	default:
		return s.applyOther(c, rule)
	}
	return nil
}

func (s *selector) applyOther(c Catalog, rule string) error {
	switch rule[0] {
	case '~', '%':
		return s.addKeys(rule)
	case '&':
		return s.addChannels(rule[1:])
	case '+', '-':
		return s.commands.apply(c, rule[0] == '+', rule[1:])
	}
	rule = strings.ToLower(rule)
	if rule == "resetdbs" || strings.HasPrefix(rule, "db=") {
		return errDatabases
	}
	return errSyntax
}

// addKeys adds a pattern: "~glob", "%R~glob", "%W~glob" or "%RW~glob".
func (s *selector) addKeys(rule string) error {
	if s.allKeys {
		return errAllKeys
	}
	letters, pattern, found := strings.Cut(rule, "~")
	access := Read | Write
	switch strings.ToUpper(letters) {
	case "", "%RW", "%WR":
	case "%R":
		access = Read
	case "%W":
		access = Write
	default:
		return errSyntax
	}
	if !found || !IsWord(pattern) {
		return errSyntax
	}
	for i := range s.keys {
		if s.keys[i].glob == pattern {
			s.keys[i].access |= access
			return nil
		}
	}
	s.keys = append(s.keys, newKeyPattern(pattern, access))
	return nil
}

func (s *selector) addChannels(pattern string) error {
	switch {
	case s.allChannels:
		return errAllChannels
	case !IsWord(pattern):
		return errSyntax
	case !slices.Contains(s.channels, pattern):
		s.channels = append(s.channels, pattern)
	}
	return nil
}

const whitespace = " \t\n\v\f\r"

// IsWord reports whether text is valid in a rule or as a user name: it contains no whitespace or NUL bytes.
func IsWord(text string) bool { return !strings.ContainsAny(text, whitespace+"\x00") }

// Words splits text at ASCII whitespace. Other whitespace may be part of a word.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(whitespace, r) })
}

func (s *selector) allowsKey(name []byte, k Key) bool {
	if s.allKeys {
		return true
	}
	for i := range s.keys {
		p := &s.keys[i]
		if p.access&k.Needs == k.Needs && (p.glob == "*" || !k.IsPattern && p.matches(name)) {
			return true
		}
	}
	return false
}

// allowsChannel reports whether one of the selector's patterns matches a channel. The argument of PSUBSCRIBE is itself a pattern, and
// must equal one of the selector's patterns.
func (s *selector) allowsChannel(name []byte, isPattern bool) bool {
	return s.allChannels || slices.ContainsFunc(s.channels, func(p string) bool {
		if isPattern {
			return p == string(name)
		}
		return glob.Match(p, name)
	})
}

// Description is a selector in the format of ACL GETUSER.
type Description struct{ Commands, Keys, Channels string }

func (s *selector) describe() Description {
	d := Description{Commands: s.commands.String(), Keys: "~*", Channels: "&*"}
	if !s.allKeys {
		var words []string
		for _, p := range s.keys {
			words = append(words, p.String())
		}
		d.Keys = strings.Join(words, " ")
	}
	if !s.allChannels {
		var words []string
		for _, p := range s.channels {
			words = append(words, "&"+p)
		}
		d.Channels = strings.Join(words, " ")
	}
	return d
}

// String returns the rules that define the selector.
func (s *selector) String() string {
	d := s.describe()
	words := []string{d.Keys, d.Channels, d.Commands}
	if !s.allChannels {
		words[1] = strings.TrimSuffix("resetchannels "+d.Channels, " ")
	}
	return strings.TrimPrefix(strings.Join(words, " "), " ")
}
