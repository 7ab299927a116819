//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA] [STORE destination]: the elements of a list,
// a set or a sorted set in order. They are compared as numbers, or with ALPHA as bytes. SORT_RO is the same without STORE.
// https://redis.io/docs/latest/commands/sort/
var (
	sortKey = sortCommand(Command{
		Name: "sort", Summary: "Sorts the elements in a list, a set, or a sorted set, optionally storing the result.", Since: "1.0.0",
		Syntax:    "SORT key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]",
		Arguments: []Argument{{Name: "destination", Type: "key", Token: "STORE", KeySpec: 3, Optional: true}},
		Flags:     Write | DenyOOM | MovableKeys, Categories: CatWrite,
		Keys: []KeySpec{{
			Flags: []string{"OW", "update"}, Find: sortDestination,
			Notes: "For the optional STORE keyword. It is marked 'unknown' because the keyword can appear anywhere in the argument array",
		}},
		Level: 2, Class: Log, Quiet: func(c *Call) bool { return sortDestination(c.Args) == nil },
	})
	sortRO = sortCommand(Command{
		Name: "sort_ro", Summary: "Returns the sorted elements of a list, a set, or a sorted set.", Since: "7.0.0",
		Syntax: "SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
		Flags:  ReadOnly | MovableKeys, Categories: CatRead, Class: Read,
	})
)

func sortCommand(s Command) Command {
	s.Group, s.Arity, s.Run = "generic", -2, runSort
	s.Complexity = "O(N+M*log(M)) where N is the number of elements in the list or set to sort, and M the number of returned elements. " +
		"When the elements are not sorted, complexity is O(N)."
	s.Differences = "With multiple partitions, BY and GET patterns must contain the key's hash tag before the `*`."
	s.Arguments = append([]Argument{
		KeyArgument,
		{Name: "by-pattern", Type: "pattern", Token: "BY", KeySpec: 2, Optional: true},
		{Name: "limit", Type: "block", Token: "LIMIT", Optional: true, Args: []Argument{{Name: "offset", Type: "integer"}, {Name: "count", Type: "integer"}}},
		{Name: "get-pattern", Type: "pattern", Token: "GET", KeySpec: 2, Optional: true, Multiple: true, MultipleToken: true},
		{Name: "order", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "asc", Type: "pure-token", Token: "ASC"}, {Name: "desc", Type: "pure-token", Token: "DESC"},
		}},
		{Name: "sorting", Type: "pure-token", Token: "ALPHA", Optional: true},
	}, s.Arguments...)
	s.Categories |= CatSet | CatSortedSet | CatList | CatSlow | CatDangerous
	s.Keys = append([]KeySpec{
		{Flags: []string{"RO", "access"}, Begin: 1, Step: 1},
		{
			Flags: []string{"RO", "access"}, Find: func([][]byte) []int { return nil },
			Notes: "For the optional BY/GET keyword. It is marked 'unknown' because the key names derive from the content of the key we sort",
		},
	}, s.Keys...)
	s.Patterns = sortPatterns
	s.Check = func(args [][]byte) error { _, err := parseSort(args); return err }
	return s
}

// sortOptions are the options of SORT. by, get and destination are indexes of arguments.
type sortOptions struct {
	by            int // the last BY, or 0 to compare the elements themselves
	unsorted      bool
	get           []int
	offset, count int64 // a negative count means no limit
	descending    bool
	alphabetical  bool
	destination   int // 0 if the elements are returned
}

func parseSort(args [][]byte) (o sortOptions, err error) {
	o.count = -1
	for i := 2; i < len(args) && err == nil; i++ {
		left := len(args) - i - 1
		switch {
		case EqualFold(args[i], "asc"):
			o.descending = false
		case EqualFold(args[i], "desc"):
			o.descending = true
		case EqualFold(args[i], "alpha"):
			o.alphabetical = true
		case EqualFold(args[i], "limit") && left >= 2:
			o.offset, err = ParseInteger(args[i+1])
			if err == nil {
				o.count, err = ParseInteger(args[i+2])
			}
			i += 2
		case left == 0:
			err = ErrSyntax
		case EqualFold(args[i], "by"):
			i++
			o.by = i
			o.unsorted = o.unsorted || !isKeyPattern(args[i])
		case EqualFold(args[i], "get"):
			i++
			o.get = append(o.get, i)
		case EqualFold(args[i], "store") && EqualFold(args[0], "sort"):
			i++
			o.destination = i
		default:
			err = ErrSyntax
		}
	}
	return o, err
}

// isKeyPattern reports whether a BY or GET argument reads another key for each element, by substituting the element for the "*".
func isKeyPattern(text []byte) bool { return bytes.IndexByte(text, '*') >= 0 }

// sortPatterns returns the indexes of the arguments that are key patterns.
func sortPatterns(args [][]byte) []int {
	o, _ := parseSort(args)
	return slices.DeleteFunc(append(o.get, o.by), func(i int) bool { return i == 0 || !isKeyPattern(args[i]) })
}

func sortDestination(args [][]byte) []int {
	if o, _ := parseSort(args); o.destination > 0 {
		return []int{o.destination}
	}
	return nil
}

// staysInSlot reports whether all keys of a pattern are in the slot of the sorted key.
// The hash tag must precede the "*", because the substituted element may itself contain braces.
func staysInSlot(c *Call, pattern []byte) bool {
	start, _, _ := bytes.Cut(pattern, []byte("*"))
	_, tag, _ := bytes.Cut(start, []byte("{"))
	return bytes.IndexByte(tag, '}') > 0 && keyspace.Slot(start) == keyspace.Slot(c.Args[1])
}

func deniedOption(option []byte, why string) error {
	return errors.New("ERR " + strings.ToUpper(string(option)) + " option of SORT denied " + why)
}

var errSortNumbers = errors.New("ERR One or more scores can't be converted into double")

// sorted is an element and its sort key: a number, or a string with ALPHA.
type sorted struct {
	element []byte
	number  float64
	text    []byte // nil if the BY key is missing
}

func runSort(c *Call) error {
	o, err := parseSort(c.Args)
	if err != nil {
		return err
	}
	for _, i := range sortPatterns(c.Args) {
		if staysInSlot(c, c.Args[i]) {
			continue
		}
		noteAllSlots(c, "SORT with a pattern", c.DBIndex)
		if !hasWholeDatabase(c) {
			return deniedOption(c.Args[i-1], "in Cluster mode when keys formed by the pattern may be in different slots.")
		}
	}
	elements, err := sortElements(c, o)
	if err != nil {
		return err
	}
	if o.destination > 0 {
		return storeSorted(c, o, elements)
	}
	return appendSorted(c, o, elements)
}

// sortElements returns the key's elements in the requested order, with LIMIT applied.
func sortElements(c *Call, o sortOptions) ([]sorted, error) {
	k, err := c.Reader(c.Args[1])
	if err != nil || k == nil {
		return nil, err
	}
	n, elements, err := elementsOf(k)
	if err == nil {
		err = c.ChargeRows(n)
	}
	if err != nil {
		return nil, err
	}
	all := make([]sorted, 0, n)
	keepsNil := c.inScript && c.BelowLevel(feature.SortEmptyElements) // an older script may have stored the null
	for e := range elements {
		if e == nil && !keepsNil { // an empty element can be nil, which would mean a missing value
			e = []byte{}
		}
		all = append(all, sorted{element: e, text: e})
	}
	switch {
	case !o.unsorted:
		err = orderElements(c, all, o)
	case k.Kind() == keyspace.SetKind && (o.destination > 0 || c.InExec):
		// As in Redis, scripts and stored lists get an order that is independent of the set's representation.
		err = orderElements(c, all, sortOptions{alphabetical: true, descending: o.descending})
	case o.descending:
		slices.Reverse(all)
	}
	from := int(min(max(o.offset, 0), int64(n)))
	if o.count >= 0 {
		n = from + int(min(o.count, int64(n-from)))
	}
	return all[from:n], err
}

// elementsOf returns the number of elements in k, and an iterator over them.
func elementsOf(k *keyspace.Key) (n int, elements iter.Seq[[]byte], err error) {
	switch k.Kind() {
	case keyspace.ListKind:
		l, _ := k.List()
		return l.Len(), l.From(0), nil
	case keyspace.SetKind:
		s, _ := k.Set()
		return s.Len(), s.All(), nil
	case keyspace.SortedSetKind:
		z, _ := k.SortedSet()
		return z.Len(), func(yield func([]byte) bool) {
			for member := range z.From(0) {
				if !yield(member) {
					return
				}
			}
		}, nil
	}
	return 0, nil, errWrongType
}

// orderElements sorts elements, and breaks ties by comparing their bytes. It looks up the BY keys of all elements, even after a
// non-numeric value, so that it emits the same events as Redis.
func orderElements(c *Call, all []sorted, o sortOptions) error {
	numbers := true
	for i := range all {
		s := &all[i]
		if o.by > 0 {
			var err error
			if s.text, err = namedElement(c, c.Args[o.by], s.element); err != nil {
				return err
			}
		}
		if !o.alphabetical && s.text != nil {
			var ok bool
			s.number, ok = parseSortNumber(s.text)
			numbers = numbers && ok
		}
	}
	if !numbers {
		return errSortNumbers
	}
	slices.SortFunc(all, func(a, b sorted) int {
		var order int
		if o.alphabetical {
			order = cmp.Or(cmp.Compare(Yes(a.text != nil), Yes(b.text != nil)), bytes.Compare(a.text, b.text))
		} else {
			order = cmp.Compare(a.number, b.number)
		}
		order = cmp.Or(order, bytes.Compare(a.element, b.element))
		if o.descending {
			return -order
		}
		return order
	})
	return nil
}

// parseSortNumber parses a number like C's strtod. An empty string is 0.
func parseSortNumber(text []byte) (float64, bool) {
	s := Quoted(text)
	if s == "" {
		return 0, true
	}
	f, exact, ok := ParseDouble(strings.TrimLeft(s, " \t\n\v\f\r"))
	return f, ok && exact
}

// namedElement resolves a BY or GET pattern for an element. It substitutes the element for the "*" and returns the string at that key,
// or a hash field if the pattern ends in "->field". "#" is the element itself. It returns nil if there is no such value.
func namedElement(c *Call, pattern, element []byte) ([]byte, error) {
	if string(pattern) == "#" {
		return element, nil
	}
	start, end, found := bytes.Cut(pattern, []byte("*"))
	if !found {
		return nil, nil
	}
	end, field, _ := bytes.Cut(end, []byte("->"))
	if len(field) == 0 {
		end = pattern[len(start)+1:]
	}
	k, err := c.Reader(slices.Concat(start, element, end))
	if err != nil || k == nil {
		return nil, err
	}
	if len(field) == 0 {
		text, _ := k.String()
		return text, nil
	}
	if h, err := k.Hash(); err == nil {
		value, _ := h.Get(field, c.Now)
		return value, nil
	}
	return nil, nil
}

// sortResults yields the sorted elements, or the GET results for each element. A missing GET result is nil.
func sortResults(c *Call, o sortOptions, elements []sorted) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, s := range elements {
			if o.get == nil && !yield(s.element, nil) {
				return
			}
			for _, i := range o.get {
				if !yield(namedElement(c, c.Args[i], s.element)) {
					return
				}
			}
		}
	}
}

func appendSorted(c *Call, o sortOptions, elements []sorted) error {
	c.Out = wire.AppendArray(c.Out, len(elements)*max(len(o.get), 1))
	for text, err := range sortResults(c, o, elements) {
		switch {
		case err != nil:
			return err
		case c.TooLongWith(text):
			return ErrLong
		case !c.SendPart():
			return nil
		}
		AppendText(c, text != nil, text)
	}
	return nil
}

// storeSorted stores the result as a list. A missing GET result becomes an empty element.
func storeSorted(c *Call, o sortOptions, elements []sorted) error {
	var l collections.List
	n := 0
	for text, err := range sortResults(c, o, elements) {
		if err != nil {
			return err
		}
		l.Insert(n, text)
		n++
	}
	name := c.Args[o.destination]
	c.PrepareStore(name, n)
	if n > 0 {
		*EditAs(c, nil, name, keyspace.ListKind, (*keyspace.Key).List) = l
		c.Notify(EventList, "sortstore", name)
	}
	c.Out = wire.AppendInt(c.Out, int64(n))
	return nil
}
