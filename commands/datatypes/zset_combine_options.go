package datatypes

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// combination describes how ZUNION, ZINTER, ZDIFF and their CARD and STORE variants differ.
type combination struct {
	combine func(*combineOptions) []scored
	lookups func(sources []scoredSource) int // returns the number of member lookups
	count   int                              // index of numkeys, which follows the destination in STORE variants
	weighs  bool                             // accepts WEIGHTS and AGGREGATE
	counts  bool                             // returns only the cardinality, and accepts LIMIT
}

// combineOptions are the sets and the options of a call.
type combineOptions struct {
	sources    []scoredSource
	aggregate  func(a, b float64) float64
	lacksCount bool // AGGREGATE COUNT is a syntax error
	withScores bool
	limit      int64 // maximum number of members to count; 0 means no limit
}

// sourcesOf returns the names of the sets, and the options after them.
func (co *combination) sourcesOf(command string, args [][]byte) (names, options [][]byte, err error) {
	n, err := commands.ParseInteger(args[co.count])
	rest := args[co.count+1:]
	switch {
	case err != nil:
		return nil, nil, err
	case n < 1:
		return nil, nil, errors.New("ERR at least 1 input key is needed for '" + command + "' command")
	case n > int64(len(rest)):
		return nil, nil, commands.ErrSyntax
	}
	return rest[:n], rest[n:], nil
}

func (co *combination) run(c *Call) error {
	names, options, err := co.sourcesOf(c.Command.Name, c.Args)
	if err != nil {
		return err
	}
	o := combineOptions{aggregate: sumScores, lacksCount: c.Emulates020()}
	if o.sources, err = sortedSources(c, names); err != nil {
		return err
	}
	if err := o.parse(co, options); err != nil {
		return err
	}
	if err := c.ChargeRows(co.lookups(o.sources)); err != nil {
		return err
	}
	result := co.combine(&o)
	members := func(yield func([]byte, float64) bool) {
		for _, m := range result {
			if !yield(m.member, m.score) {
				return
			}
		}
	}
	switch {
	case co.counts:
		c.Out = wire.AppendInt(c.Out, int64(len(result)))
	case co.count > 1:
		storeMembers(c, c.Command.Name, c.Args[1], len(result), members)
	default:
		return appendMembers(c, len(result), members, o.withScores)
	}
	return nil
}

// sortedSources looks up the sets that a command combines. A missing one is empty.
func sortedSources(c *Call, names [][]byte) ([]scoredSource, error) {
	sources := make([]scoredSource, len(names))
	for i, name := range names {
		s := &sources[i]
		s.weight = 1
		k, err := c.Reader(name)
		switch {
		case err != nil:
			return nil, err
		case k == nil:
			s.sorted = new(collections.SortedSet)
		case k.Kind() == keyspace.SetKind:
			s.plain, err = k.Set()
		default:
			s.sorted, err = k.SortedSet()
		}
		if err != nil {
			return nil, err
		}
	}
	return sources, nil
}

func (o *combineOptions) parse(f *combination, words [][]byte) (err error) {
	for len(words) > 0 {
		used := 2
		switch word := words[0]; {
		case f.weighs && len(words) > len(o.sources) && commands.EqualFold(word, "weights"):
			used = 1 + len(o.sources)
			for i := range o.sources {
				if o.sources[i].weight, err = parseScore(words[1+i]); err != nil {
					return errWeight
				}
			}
		case f.weighs && len(words) > 1 && commands.EqualFold(word, "aggregate"):
			o.aggregate = aggregateNamed(words[1])
			if o.aggregate == nil || o.lacksCount && commands.EqualFold(words[1], "count") {
				return commands.ErrSyntax
			}
			for i := range o.sources {
				o.sources[i].counts = commands.EqualFold(words[1], "count")
			}
		case f.counts && len(words) > 1 && commands.EqualFold(word, "limit"):
			o.limit, err = commands.ParseIntOr(words[1], errNegativeCount)
			if err != nil || o.limit < 0 {
				return errNegativeCount
			}
		case !f.counts && f.count == 1 && commands.EqualFold(word, "withscores"):
			o.withScores, used = true, 1
		default:
			return commands.ErrSyntax
		}
		words = words[used:]
	}
	return nil
}

// aggregateNamed returns the function for an AGGREGATE value, or nil. COUNT sums scores of 1.
func aggregateNamed(word []byte) func(a, b float64) float64 {
	switch {
	case commands.EqualFold(word, "sum"), commands.EqualFold(word, "count"):
		return sumScores
	case commands.EqualFold(word, "min"):
		return lowerScore
	case commands.EqualFold(word, "max"):
		return higherScore
	}
	return nil
}
