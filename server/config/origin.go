package config

import (
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/redact"
)

// origin is the text of a value and its source.
type origin struct{ text, from string }

// origins maps setting names to their origins, highest precedence first.
type origins map[string][]origin

const (
	byDefault = "default"
	inDataDir = "data folder" // the data directory keeps the values that it was created with
)

// recordOrigin records the source of a setting's value, followed by the value in the file if a flag or a variable overrides it.
func (l *loader) recordOrigin(c *Config, s *Setting, from, text string) {
	var found []origin
	inFile, ok := l.file.values[s.Name]
	if _, fileWins := l.merged.Get(s.Name).(*yaml.Node); !fileWins {
		found = append(found, origin{text, from})
	}
	if ok {
		text, err := s.textOf(inFile)
		if err != nil {
			text = inFile.Value
		}
		found = append(found, origin{text, filepath.Base(l.path)})
	}
	(*c.origins)[s.Name] = found
}

// Shown is a setting as displayed by `millrace config show`.
type Shown struct {
	Setting string `json:"setting"`
	Value   string `json:"value"` // the effective value in file form; for a secret, only whether it is set
	From    string `json:"from"`
	// InsteadOf is the value that this one overrides, or nil if there is none.
	InsteadOf *Overruled `json:"instead_of"`
}

// Overruled is an overridden value and its source.
type Overruled struct {
	Value string `json:"value"`
	From  string `json:"from"`
}

// Show returns all settings, in the order of declaration.
func (l *Live) Show() []Shown {
	c, scratch := l.Config(), Default()
	l.mu.RLock()
	defer l.mu.RUnlock()
	out := make([]Shown, len(settings))
	for i := range settings {
		out[i] = l.show(&settings[i], c, scratch)
	}
	return out
}

// Overruled returns the cluster-wide settings that override a different value in this node's flags, variables or file.
func (l *Live) Overruled() (list []Shown) {
	for _, shown := range l.Show() {
		if s := lookup(shown.Setting); s.Scope != Node && s.Change == Runtime && shown.InsteadOf != nil && shown.InsteadOf.From != byDefault && (shown.From == l.keptIn() || shown.From == inDataDir) {
			list = append(list, shown)
		}
	}
	return list
}

func (l *Live) keptIn() string {
	if l.keeper == nil {
		return "CONFIG SET"
	}
	return l.keeper.String()
}

// show returns the value of a setting and its source. The caller must hold mu. scratch is used for parsing.
func (l *Live) show(s *Setting, c, scratch *Config) Shown {
	value, others := s.format(c), s.origins(l.files, scratch)
	shown := Shown{Setting: s.Name, Value: value}
	differs := value != s.format(l.files)
	_, kept := l.kept[s.Name]
	switch {
	case kept, differs && s.Scope == Partition && (l.set[s.Name] || l.keptIn() == InCluster):
		shown.From = l.keptIn()
	case differs && l.set[s.Name]:
		shown.From = "CONFIG SET, this start"
	case differs && s.Scope != Node:
		shown.From = inDataDir
	case differs:
		shown.From = "limit of the system"
	default:
		shown.From, others = others[0].from, others[1:]
	}
	if len(others) > 0 && (s.parse(scratch, others[0].text) != nil || s.format(scratch) != value) {
		shown.InsteadOf = &Overruled{Value: others[0].text, From: others[0].from}
	}
	if isSecret(s.Name) {
		shown.hide()
	}
	shown.Value = redact.Value(shown.Value)
	if shown.InsteadOf != nil {
		shown.InsteadOf.Value = redact.Value(shown.InsteadOf.Value)
	}
	return shown
}

// origins returns the values that c was loaded with and their sources, highest precedence first and the default last.
func (s *Setting) origins(c, scratch *Config) []origin {
	list := slices.Clone((*c.origins)[s.Name])
	_ = s.parse(scratch, s.Default) // a test parses every default
	if value := s.format(c); list == nil && value != s.format(scratch) {
		list = append(list, origin{value, "program"}) // set by a program that embeds package server
	}
	return append(list, origin{s.Default, byDefault})
}

// IsExplicit reports whether a setting has a value from a flag, a variable, the file or an embedding
// program, rather than its default.
func (c *Config) IsExplicit(name string) bool {
	return lookup(name).origins(c, Default())[0].from != byDefault
}

// hide replaces the values of a secret setting with a placeholder.
func (s *Shown) hide() {
	const hidden = "(secret)"
	if s.Value != "" {
		s.Value = hidden
	}
	if s.InsteadOf != nil && s.InsteadOf.Value != "" {
		s.InsteadOf.Value = hidden
	}
}
