package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// options maps options of XQ.SET to the one or two fields of a message that hold their values. An
// option without a value is a boolean field, and FILTER is the only list.
type options struct{ queueopts.Table }

// sorted returns the options by token, which decides the first error of a request.
func (o options) sorted() queueopts.Table {
	return slices.SortedFunc(slices.Values(o.Table), func(a, b *queueopts.Option) int { return cmp.Compare(a.Token, b.Token) })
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
		known := o.Find(option[0])
		for i := 0; known != nil && i < len(values); i++ {
			if err := set(into, into.Descriptor().Fields().ByTextName(known.Values[i].API), values[i]); err != nil {
				return fmt.Errorf("the node's reply has a malformed %s: %w", option[0], err)
			}
		}
	}
	return nil
}

// encode returns the arguments of XQ.ALTER that set the present fields of m, and turn off those in
// unset. Of a pair, m must have both fields or none.
func (o options) encode(m protoreflect.Message, unset []string) (args, offTokens []any, err error) {
	off, err := o.named(unset, m.Descriptor())
	if err != nil {
		return nil, nil, err
	}
	fields := m.Descriptor().Fields()
	for _, option := range o.sorted() {
		switch f := fields.ByTextName(option.Values[0].API); {
		case !m.Has(f):
		case f.IsList():
			args, err = appendFilters(args, textsOf(m.Get(f).List()))
			if err != nil {
				return nil, nil, err
			}
		case f.Kind() != protoreflect.BoolKind:
			args = append(args, option.Token)
			for _, v := range option.Values {
				args = append(args, m.Get(fields.ByTextName(v.API)).Interface())
			}
		case m.Get(f).Bool():
			args = append(args, option.Token)
		default:
			off[option.Token] = true
		}
	}
	if len(args)+len(off) == 0 {
		return nil, nil, invalid("the request changes nothing: set a field, or name one in unset")
	}
	return args, redisconn.Args(slices.Sorted(maps.Keys(off))), nil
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
		for option, i := range o.Values {
			if option.Values[i].API == name {
				found[option.Token] = true
			}
		}
	}
	return found, nil
}

// halfPair is an option with two values, of which a request has one.
type halfPair struct{ given, missing protoreflect.FieldDescriptor }

func (o options) missingHalves(m protoreflect.Message) (halves []halfPair) {
	fields := m.Descriptor().Fields()
	for _, option := range o.sorted() {
		switch a, b := fields.ByTextName(option.Values[0].API), fields.ByTextName(option.Values[len(option.Values)-1].API); {
		case option == queueopts.Filter:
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
	for option, i := range o.Values {
		fields[option.Values[i].Subject+option.Token] = option.Values[i].API
		fields[option.Token] = option.Values[0].API
	}
	fields["BACKOFF"] = "backoff_first_ms or backoff_longest_ms"
	fields["dead-letter stream"] = "dead_letter_stream"
	return fields
}
