package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// options maps each option of XQ.SET to the one or two fields of a message that hold its values. An
// option without a value is a boolean field, and FILTER is the only list.
type options map[string][]protoreflect.Name

func optionsOf(table queueopts.Table) options {
	all := options{}
	for o, i := range table.Values {
		if name := o.Values[i].API; name != "" {
			all[o.Token] = append(all[o.Token], protoreflect.Name(name))
		}
	}
	return all
}

// decode sets the fields of a message from the settings that XQ.INFO reports.
func (o options) decode(settings []string, into protoreflect.Message) error {
	for _, option := range queueopts.Split(settings) {
		values := option[1:]
		switch {
		case len(values) == 0:
			values = []string{"true"}
		case option[0] == "FILTER":
			values = []string{strings.Join(values, "=")}
		}
		names := o[option[0]]
		for i := range min(len(names), len(values)) {
			if err := set(into, into.Descriptor().Fields().ByName(names[i]), values[i]); err != nil {
				return fmt.Errorf("the node's reply has a malformed %s: %w", option[0], err)
			}
		}
	}
	return nil
}

// encode returns the arguments of XQ.ALTER that set the present fields of m, and turn off those in
// unset. Of a pair, m must have both fields or none.
func (o options) encode(m protoreflect.Message, unset []string) (args []any, err error) {
	off, err := o.named(unset, m.Descriptor())
	if err != nil {
		return nil, err
	}
	fields := m.Descriptor().Fields()
	for _, option := range slices.Sorted(maps.Keys(o)) {
		switch f := fields.ByName(o[option][0]); {
		case !m.Has(f):
		case f.IsList():
			args, err = appendFilters(args, textsOf(m.Get(f).List()))
			if err != nil {
				return nil, err
			}
		case f.Kind() != protoreflect.BoolKind:
			args = append(args, option)
			for _, name := range o[option] {
				args = append(args, m.Get(fields.ByName(name)).Interface())
			}
		case m.Get(f).Bool():
			args = append(args, option)
		default:
			off[option] = true
		}
	}
	if len(off) > 0 {
		args = appendTexts(append(args, "UNSET"), slices.Sorted(maps.Keys(off)))
	}
	if len(args) == 0 {
		return nil, invalid("the request changes nothing: set a field, or name one in unset")
	}
	return args, nil
}

func textsOf(list protoreflect.List) (texts []string) {
	for i := range list.Len() {
		texts = append(texts, list.Get(i).String())
	}
	return texts
}

// named returns the set of options to which the fields in unset belong.
func (o options) named(unset []string, d protoreflect.MessageDescriptor) (map[string]bool, error) {
	found := map[string]bool{}
	for _, name := range unset {
		if d.Fields().ByName(protoreflect.Name(name)) == nil {
			return nil, invalid(fmt.Sprintf("unset has the unknown name %.80q: expected one of %s", name, strings.Join(namesOf(d), ", ")))
		}
		for option, names := range o {
			if slices.Contains(names, protoreflect.Name(name)) {
				found[option] = true
			}
		}
	}
	return found, nil
}

// halfPair is an option with two values, of which a request has one.
type halfPair struct{ given, missing protoreflect.FieldDescriptor }

func (o options) missingHalves(m protoreflect.Message) (halves []halfPair) {
	fields := m.Descriptor().Fields()
	for _, option := range slices.Sorted(maps.Keys(o)) {
		names := o[option]
		switch a, b := fields.ByName(names[0]), fields.ByName(names[len(names)-1]); {
		case m.Has(a) && !m.Has(b):
			halves = append(halves, halfPair{a, b})
		case m.Has(b) && !m.Has(a):
			halves = append(halves, halfPair{b, a})
		}
	}
	return halves
}

// fieldNames returns the fields for withFieldNames.
func (o options) fieldNames() map[string]string {
	fields := map[string]string{}
	for option, names := range o {
		fields[option] = string(names[0])
		fields["the count of "+option] = string(names[0])
		fields["the window (ms) of "+option] = string(names[len(names)-1])
	}
	fields["BACKOFF"] = "backoff_first_ms or backoff_longest_ms"
	fields["dead-letter stream"] = "dead_letter_stream"
	return fields
}
