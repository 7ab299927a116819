package queueopts

import (
	"slices"
	"strings"
)

// Option is one setting of a stream or a group.
type Option struct {
	Token     string
	Level     uint32 // its feature level, or 0 if it is as old as XQ.SET
	Label     string // in the console's summary of a group
	Values    []Value
	Separator string // if set, one flag holds both values, with this between them
	Marker    string // a boolean field that records that the option is set, if its text may be empty

	Queue    bool     // it needs ACKWAIT
	Needs    []string // it needs one of these options
	Excludes []string
	Sticky   bool // an XQ.SET that omits the option keeps it, unless a group stops being a queue
	// Safeguard means that an XQ.SET that names other settings keeps the option, unless they rule it out.
	Safeguard bool
	PerShard  bool // a topic applies the limit to each shard, which PERSHARD must confirm
}

// Value is an argument of an option. An option without arguments has one Value, a Switch.
type Value struct {
	Kind     Kind
	Min, Max int64  // the range of a number
	Name     string // in COMMAND DOCS, if the option has several values
	Subject  string // precedes the token in a range error

	Field       string // in groups.Policy or keyspace.Retention
	API         string // the field in the message QueueSettings or Retention
	Flag, Usage string
	Input       Input
}

// Input is a field of a form in the console.
type Input struct {
	Name, Label, Placeholder string
	Unit                     float64 // the factor from the typed number to the value; 0 sends it as typed
}

// Kind is the type of a value, under its name in the syntax of XQ.SET.
type Kind string

// The kinds of values.
const (
	Switch Kind = ""
	Count  Kind = "count"
	Bytes  Kind = "bytes"
	Millis Kind = "milliseconds"
	Text   Kind = "field"
	Key    Kind = "key"
)

// IsNumber reports whether values of this kind are integers.
func (k Kind) IsNumber() bool { return k == Count || k == Bytes || k == Millis }

// Arguments returns the values that follow the token.
func (o *Option) Arguments() []Value {
	if o.Values[0].Kind == Switch {
		return nil
	}
	return o.Values
}

// Basic reports whether the option is one of the original four that need ACKWAIT, and share an error.
func (o *Option) Basic() bool { return o.Queue && o.Level == 0 }

// Table is a list of options. Callers must not change it.
type Table []*Option

// Find returns the option with a token, in any case of ASCII letters, or nil.
func (t Table) Find(token string) *Option {
	for _, o := range t {
		if len(token) == len(o.Token) && strings.EqualFold(token, o.Token) {
			return o
		}
	}
	return nil
}

// Values iterates over all values, each as its option and its index there.
func (t Table) Values(yield func(*Option, int) bool) {
	for _, o := range t {
		for i := range o.Values {
			if !yield(o, i) {
				return
			}
		}
	}
}

// Where returns the options for which keep returns true.
func (t Table) Where(keep func(*Option) bool) Table {
	return slices.DeleteFunc(slices.Clone(t), func(o *Option) bool { return !keep(o) })
}

// WithLast returns the table with some options moved to its end, for display.
func (t Table) WithLast(tokens ...string) Table {
	return slices.SortedStableFunc(slices.Values(t), func(a, b *Option) int {
		return slices.Index(tokens, a.Token) - slices.Index(tokens, b.Token)
	})
}

// DeadLetterName suggests a name for a stream's dead-letter stream. Both must be in the same hash slot.
func DeadLetterName(stream string) string {
	if _, tag, ok := strings.Cut(stream, "{"); ok && strings.Index(tag, "}") > 0 {
		return stream + ".dead"
	}
	return "{" + stream + "}.dead"
}
