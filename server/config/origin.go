package config

import (
	"path/filepath"
	"slices"

	"github.com/millrace-io/millrace/internal/redact"
)

// origin is the text of a value, and the place that it comes from.
type origin struct{ text, from string }

// origins are those of settings, by their names. The first one of a setting counts.
type origins map[string][]origin

const (
	byDefault = "default"
	inFolder  = "data folder" // which keeps the values that it was created with
)

// note records where the value of a setting comes from, and after it the value in the file if a flag or a variable beats that.
func (l *loader) note(c *Config, s *Setting, from, text string) {
	var found []origin
	inFile, ok := l.file.values[s.Name]
	if override, _ := l.override(s); override != "" {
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

// Shown is a setting as `millrace config show` has it.
type Shown struct {
	Setting string `json:"setting"`
	Value   string `json:"value"` // the value in force, in the form of a file; for a secret only whether it is set
	From    string `json:"from"`
	// InsteadOf is the value that would count without this one; nil: there is no other.
	InsteadOf *Overruled `json:"instead_of"`
}

// Overruled is a value that does not count, and where it stands.
type Overruled struct {
	Value string `json:"value"`
	From  string `json:"from"`
}

// Show returns all settings, in the order of declaration.
func (l *Live) Show() []Shown {
	c, trial := l.Config(), Default()
	l.mu.RLock()
	defer l.mu.RUnlock()
	out := make([]Shown, len(settings))
	for i := range settings {
		out[i] = l.show(&settings[i], c, trial)
	}
	return out
}

// Overruled returns the settings of the cluster for which a flag, a variable or the file of this node has another value.
func (l *Live) Overruled() (list []Shown) {
	for _, shown := range l.Show() {
		if s := lookup(shown.Setting); s.Scope != Node && s.Change == Runtime && shown.InsteadOf != nil && shown.InsteadOf.From != byDefault && (shown.From == l.keptIn() || shown.From == inFolder) {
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

// show says where the value of a setting comes from. The caller holds mu. trial is for parsing.
func (l *Live) show(s *Setting, c, trial *Config) Shown {
	value, others := s.format(c), s.origins(l.files, trial)
	shown := Shown{Setting: s.Name, Value: value}
	differs := value != s.format(l.files)
	_, kept := l.kept[s.Name]
	switch {
	case kept, differs && s.Scope == Partition && (l.set[s.Name] || l.keptIn() == InCluster):
		shown.From = l.keptIn()
	case differs && l.set[s.Name]:
		shown.From = "CONFIG SET, this start"
	case differs && s.Scope != Node:
		shown.From = inFolder
	case differs:
		shown.From = "limit of the system"
	default:
		shown.From, others = others[0].from, others[1:]
	}
	if len(others) > 0 && (s.parse(trial, others[0].text) != nil || s.format(trial) != value) {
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

// origins returns the value that a Config was loaded with, then the values that it beats, last the default, each with its place.
func (s *Setting) origins(c, trial *Config) []origin {
	list := slices.Clone((*c.origins)[s.Name])
	_ = s.parse(trial, s.Default) // a test reads every default
	if value := s.format(c); list == nil && value != s.format(trial) {
		list = append(list, origin{value, "program"}) // a program that uses package server has set it
	}
	return append(list, origin{s.Default, byDefault})
}

// hide replaces the values of a secret setting by a word.
func (s *Shown) hide() {
	const hidden = "(secret)"
	if s.Value != "" {
		s.Value = hidden
	}
	if s.InsteadOf != nil && s.InsteadOf.Value != "" {
		s.InsteadOf.Value = hidden
	}
}
