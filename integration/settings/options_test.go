package settings

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// options are the settings of the stream and of its group g.
type options queueopts.Table

func (all options) has(token string) bool { return queueopts.Table(all).Find(token) != nil }

// with adds an option and those that it needs. It returns false if the table excludes the result.
func (all options) with(o *queueopts.Option, rng *rand.Rand) (_ options, ok bool) {
	if all.has(o.Token) {
		return all, true
	}
	conflicts := func(other *queueopts.Option) bool {
		return slices.Contains(o.Excludes, other.Token) || slices.Contains(other.Excludes, o.Token)
	}
	if slices.ContainsFunc(all, conflicts) {
		return all, false
	}
	more := append(slices.Clone(all), o)
	if o.Queue {
		more, _ = more.with(queueopts.All.Find("ACKWAIT"), rng)
	}
	if o.Needs == nil || slices.ContainsFunc(o.Needs, more.has) {
		return more, true
	}
	for _, i := range rng.Perm(len(o.Needs)) {
		if complete, ok := more.with(queueopts.All.Find(o.Needs[i]), rng); ok {
			return complete, true
		}
	}
	return all, false
}

// arguments are the values of the options that are set, by token.
type arguments map[string][]string

// draw chooses values that the work of a run reaches.
func (all options) draw(rng *rand.Rand) arguments {
	args := arguments{}
	for _, o := range all {
		size := rng.IntN(3) // the same for all values of an option, which may have to ascend
		args[o.Token] = []string{}
		for i, v := range o.Arguments() {
			args[o.Token] = append(args[o.Token], valueFor(o, i, v, size, rng))
		}
	}
	return args
}

var numbers = map[queueopts.Kind][3]int64{
	queueopts.Count:  {1, 3, 8},
	queueopts.Bytes:  {120, 300, 600}, // the least has room for a redrive
	queueopts.Millis: {200, 1000, 4000},
}

// fixedFields has the options whose field defines the work. The others get either field of an entry.
var fixedFields = map[string]string{"UNIQUEBY": keyField, "COMPACTBY": keyField, "TOMBSTONE": tombstoneField}

func valueFor(o *queueopts.Option, i int, v queueopts.Value, size int, rng *rand.Rand) string {
	switch {
	case v.Kind.IsNumber():
		return strconv.FormatInt(min(max(numbers[v.Kind][size], v.Min), v.Max), 10)
	case v.Kind == queueopts.Key:
		return deadLetters
	case fixedFields[o.Token] != "":
		return fixedFields[o.Token]
	case i > 0:
		return "1" // a value of the field before it
	}
	return oneOf(rng, keyField, otherField)
}

// in returns the options of a scope, as XQ.SET takes them.
func (args arguments) in(scope queueopts.Table) string {
	var words []string
	for _, o := range scope {
		if values, set := args[o.Token]; set {
			words = append(append(words, o.Token), values...)
		}
	}
	return strings.Join(words, " ")
}

func (args arguments) has(token string) bool { return args[token] != nil }

// number returns the first value of an option that is set.
func (args arguments) number(token string) int64 {
	n, _ := strconv.ParseInt(args[token][0], 10, 64) // draw has formatted it
	return n
}

// limits are the options that let retention delete entries.
var limits = []string{"MAXLEN", "MAXBYTES", "MAXAGE"}

func (args arguments) trims() bool { return slices.ContainsFunc(limits, args.has) }

// reordersKeys reports whether group g asks for another order than that of COMPACTBY.
func (args arguments) reordersKeys() bool {
	other := args.has("FAIRBY") || args.has("PRIORITYBY") || (args.has("ORDERBY") && args["ORDERBY"][0] != keyField)
	return args.has("COMPACTBY") && other
}

// accepts reports whether the filter of group g passes an entry.
func (args arguments) accepts(e entry) bool {
	filter := args["FILTER"]
	return filter == nil || map[string]string{keyField: e.key, otherField: e.other}[filter[0]] == filter[1]
}

func oneOf[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }
