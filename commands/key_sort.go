//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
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

// staysInSlot reports whether all keys of a pattern are in the slot of the sorted key. It is always true if one partition has all keys.
// The hash tag must precede the "*", because the substituted element may itself contain braces.
func staysInSlot(c *Call, pattern []byte) bool {
	if hasWholeDatabase(c) {
		return true
	}
	start, _, _ := bytes.Cut(pattern, []byte("*"))
	_, tag, _ := bytes.Cut(start, []byte("{"))
	return bytes.IndexByte(tag, '}') > 0 && keyspace.Slot(start) == keyspace.Slot(c.Args[1])
}

func deniedOption(option []byte, why string) error {
	return errors.New("ERR " + strings.ToUpper(string(option)) + " option of SORT denied " + why)
}
