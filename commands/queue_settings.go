package commands

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// groupOption selects the settings of a group. anySetting has all options that can follow the key.
var (
	groupOption = &queueopts.Option{Token: "GROUP", Values: []queueopts.Value{{Kind: queueopts.Text}}}
	anySetting  = slices.Concat(queueopts.Stream[:len(queueopts.Stream)-1], queueopts.Table{groupOption}, queueopts.Group)
)

// settingField returns a field of a *groups.Policy or a *keyspace.Retention. The table names the
// fields, so that its other users need not import the state.
func settingField(settings any, path string) reflect.Value {
	field := reflect.ValueOf(settings).Elem()
	for name := range strings.SplitSeq(path, ".") {
		field = field.FieldByName(name)
	}
	return field
}

// readSettings stores the values of all options except FILTER, and returns them in the table's order.
func (r *optionReader) readSettings(known queueopts.Table, into any) queueopts.Table {
	var given queueopts.Table
	for r.next() {
		switch o := known.Find(string(r.name)); {
		case o == nil || slices.Contains(given, o):
			r.invalid = true
		case !r.isFilter():
			given = append(given, o)
			r.readValues(o, into)
		}
	}
	return known.Where(func(o *queueopts.Option) bool { return slices.Contains(given, o) })
}

func (r *optionReader) readValues(o *queueopts.Option, into any) {
	for _, v := range o.Values {
		switch field := settingField(into, v.Field); {
		case o == queueopts.PerShard:
		case v.Kind == queueopts.Switch:
			field.SetBool(true)
		case v.Kind.IsNumber():
			field.SetInt(r.labeledNumber(v.Subject, v.Min, v.Max))
		default:
			field.SetString(string(r.text()))
		}
	}
	if o.Marker != "" {
		settingField(into, o.Marker).SetBool(true)
	}
}

// errExcludes is the middle of the error for two options that exclude each other.
var errExcludes = errors.New("cannot be combined with")

// checkCombination returns an error if the options do not fit together.
func checkCombination(given queueopts.Table) error {
	has := func(token string) bool { return given.Find(token) != nil }
	var missing, noQueue error
	for _, o := range given {
		if i := slices.IndexFunc(o.Excludes, has); i >= 0 {
			return fmt.Errorf("ERR %s %w %s", o.Token, errExcludes, o.Excludes[i])
		}
		if len(o.Needs) > 0 && !slices.ContainsFunc(o.Needs, has) {
			missing = cmp.Or(missing, fmt.Errorf("ERR %s needs %s", o.Token, strings.Join(o.Needs, " or ")))
		}
		if o.Queue && !has("ACKWAIT") {
			noQueue = cmp.Or(noQueue, fmt.Errorf("ERR %s needs ACKWAIT", o.Token))
		}
	}
	return cmp.Or(missing, noQueue)
}

// appendSetting appends an option with its values, unless it is off, as it is in unset.
func appendSetting(args []string, o *queueopts.Option, settings, unset any) []string {
	name := cmp.Or(o.Marker, o.Values[0].Field)
	field := settingField(settings, name)
	if name == "" || field.Equal(settingField(unset, name)) || field.CanInt() && field.Int() < 0 {
		return args
	}
	args = append(args, o.Token)
	for _, v := range o.Arguments() {
		args = append(args, fmt.Sprint(settingField(settings, v.Field)))
	}
	return args
}

// settingArguments returns the arguments of XQ.SET or XQ.ALTER, which differ in the last.
func settingArguments(last Argument) []Argument {
	all := []Argument{KeyArgument}
	for _, o := range anySetting {
		all = append(all, argumentOf(o))
	}
	return append(all, last)
}

func argumentOf(o *queueopts.Option) Argument {
	types := map[queueopts.Kind]string{queueopts.Switch: "pure-token", queueopts.Text: "string", queueopts.Key: "key"}
	repeats := o == queueopts.Filter
	a := Argument{Name: strings.ToLower(o.Token), Type: "block", Token: o.Token, Optional: true, Multiple: repeats, MultipleToken: repeats}
	for _, v := range o.Values {
		a.Args = append(a.Args, Argument{Name: v.Name, Type: cmp.Or(types[v.Kind], "integer"), KeySpec: Yes(v.Kind == queueopts.Key)})
	}
	if len(a.Args) == 1 {
		a.Type, a.Args = a.Args[0].Type, nil
	}
	return a
}

// keepSticky copies the settings that an XQ.SET or XQ.ALTER keeps unless it names them.
func keepSticky(args [][]byte, to, from *groups.Policy) {
	a, _ := parseAlter(args)
	for _, o := range queueopts.Group {
		if o.Sticky && to.Queue() && !slices.Contains(a.named, o) {
			settingField(to, o.Values[0].Field).Set(settingField(from, o.Values[0].Field))
		}
	}
}

// keepSafeguards copies the safeguards of a scope that an XQ.SET neither names nor rules out.
func keepSafeguards(c *Call, scope queueopts.Table, to, from any, isQueue bool) {
	if c.Level < feature.KeptSafeguards {
		return
	}
	a, _ := parseAlter(c.Args)
	isNamed := func(token string) bool { return a.named.Find(token) != nil }
	for _, o := range scope {
		ruledOut := (o.Queue && !isQueue) || slices.ContainsFunc(o.Excludes, isNamed)
		if !o.Safeguard || isNamed(o.Token) || ruledOut {
			continue
		}
		for _, field := range []string{o.Values[0].Field, cmp.Or(o.Marker, o.Values[0].Field)} {
			settingField(to, field).Set(settingField(from, field))
		}
	}
}

// settingsLevel returns the feature level that the options of an XQ.SET need.
func settingsLevel(args [][]byte) (level uint32) {
	a, _ := parseAlter(args) // it has the options before the first error
	for _, o := range a.named[:len(a.set)] {
		level = max(level, o.Level)
	}
	return level
}

// settingForms returns a Form for each option that is newer than XQ.ALTER.
func settingForms(command string) (forms []Form) {
	for _, o := range anySetting.Where(func(o *queueopts.Option) bool { return o.Level > feature.Rules }) {
		forms = append(forms, Form{Name: command + " with " + o.Token, Level: o.Level, Is: func(args [][]byte) bool {
			a, _ := parseAlter(args)
			return slices.Contains(a.named, o)
		}})
	}
	return forms
}

// splitOptions returns each of the leading known options with its values, and the remaining arguments.
func splitOptions(args [][]byte, known queueopts.Table) (options [][][]byte, rest [][]byte) {
	for len(args) > 0 {
		o := known.Find(string(args[0]))
		if o == nil || len(o.Arguments()) >= len(args) {
			break
		}
		n := 1 + len(o.Arguments())
		options, args = append(options, args[:n]), args[n:]
	}
	return options, args
}
