package datatypes

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// ZUNION, ZINTER and ZDIFF combine sorted sets, and also plain sets, whose members have the score 1. ZINTERCARD returns only the
// count.
// https://redis.io/docs/latest/commands/zunion/
var (
	zunion = readingCombination(Command{
		Name: "zunion", Syntax: "ZUNION numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
		Summary: "Returns the union of multiple sorted sets.", Since: "6.2.0",
		Complexity: "O(N)+O(M*log(M)) with N being the sum of the sizes of the input sorted sets, and M being the number of elements in the resulting sorted set.",
		Arguments:  []Argument{numKeysArgument, commands.ManyKeysArgument, weightsArgument, aggregateArgument, withScoresArgument},
	}, combination{combine: (*combineOptions).union, lookups: unionLookups, weighs: true})

	zinter = readingCombination(Command{
		Name: "zinter", Syntax: "ZINTER numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
		Summary: "Returns the intersect of multiple sorted sets.", Since: "6.2.0",
		Complexity: complexityOfZInter,
		Arguments:  []Argument{numKeysArgument, commands.ManyKeysArgument, weightsArgument, aggregateArgument, withScoresArgument},
	}, combination{combine: (*combineOptions).intersection, lookups: intersectionLookups, weighs: true})

	zdiff = readingCombination(Command{
		Name: "zdiff", Syntax: "ZDIFF numkeys key [key ...] [WITHSCORES]",
		Summary: "Returns the difference between multiple sorted sets.", Since: "6.2.0",
		Complexity: complexityOfZDiff,
		Arguments:  []Argument{numKeysArgument, commands.ManyKeysArgument, withScoresArgument},
	}, combination{combine: (*combineOptions).difference, lookups: differenceLookups})

	zinterCard = readingCombination(Command{
		Name: "zintercard", Syntax: "ZINTERCARD numkeys key [key ...] [LIMIT limit]",
		Summary: "Returns the number of members of the intersect of multiple sorted sets.", Since: "7.0.0",
		Complexity: "O(N*K) worst case with N being the smallest input sorted set, K being the number of input sorted sets.",
		Arguments:  []Argument{numKeysArgument, commands.ManyKeysArgument, {Name: "limit", Type: "integer", Token: "LIMIT", Optional: true}},
	}, combination{combine: (*combineOptions).intersection, lookups: intersectionLookups, counts: true})
)

const (
	complexityOfZInter = "O(N*K)+O(M*log(M)) worst case with N being the smallest input sorted set, K being the number of input sorted sets " +
		"and M being the number of elements in the resulting sorted set."
	complexityOfZDiff = "O(L + (N-K)log(N)) worst case where L is the total number of elements in all the sets, " +
		"N is the size of the first set, and K is the size of the result set."
)

var (
	numKeysArgument   = Argument{Name: "numkeys", Type: "integer"}
	weightsArgument   = Argument{Name: "weight", Type: "integer", Token: "WEIGHTS", Optional: true, Multiple: true}
	aggregateArgument = Argument{Name: "aggregate", Type: "oneof", Token: "AGGREGATE", Optional: true, Args: []Argument{
		{Name: "sum", Type: "pure-token", Token: "SUM"},
		{Name: "min", Type: "pure-token", Token: "MIN"},
		{Name: "max", Type: "pure-token", Token: "MAX"},
		{Name: "count", Type: "pure-token", Token: "COUNT", Since: "8.8.0"},
	}}
)

// readingCombination fills in the common fields of the read-only commands.
func readingCombination(command Command, f combination) Command {
	f.count = 1
	command.Group = "sorted-set"
	command.Arity, command.Flags, command.Categories = -3, ReadOnly, CatRead|CatSortedSet|CatSlow
	command.Keys = []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Counted: true, Step: 1}}
	command.Class, command.Run = Read, f.run
	return command
}

// ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE store what ZUNION, ZINTER and ZDIFF return.
// https://redis.io/docs/latest/commands/zunionstore/
var (
	zunionStore = storingCombination(Command{
		Name: "zunionstore", Syntax: "ZUNIONSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
		Summary: "Stores the union of multiple sorted sets in a key.", Since: "2.0.0",
		Complexity: "O(N)+O(M log(M)) with N being the sum of the sizes of the input sorted sets, and M being the number of elements in the resulting sorted set.",
		Arguments:  []Argument{weightsArgument, aggregateArgument},
	}, combination{combine: (*combineOptions).union, lookups: unionLookups, weighs: true})

	zinterStore = storingCombination(Command{
		Name: "zinterstore", Syntax: "ZINTERSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
		Summary: "Stores the intersect of multiple sorted sets in a key.", Since: "2.0.0",
		Complexity: complexityOfZInter,
		Arguments:  []Argument{weightsArgument, aggregateArgument},
	}, combination{combine: (*combineOptions).intersection, lookups: intersectionLookups, weighs: true})

	zdiffStore = storingCombination(Command{
		Name: "zdiffstore", Syntax: "ZDIFFSTORE destination numkeys key [key ...]",
		Summary: "Stores the difference of multiple sorted sets in a key.", Since: "6.2.0",
		Complexity: complexityOfZDiff,
	}, combination{combine: (*combineOptions).difference, lookups: differenceLookups})
)

// storingCombination fills in the common fields of the STORE commands, and prepends the key arguments.
func storingCombination(command Command, f combination) Command {
	f.count = 2
	command.Group = "sorted-set"
	command.Arguments = append([]Argument{
		{Name: "destination", Type: "key", KeySpec: 1},
		numKeysArgument,
		{Name: "key", Type: "key", KeySpec: 2, Multiple: true},
	}, command.Arguments...)
	command.Arity, command.Flags, command.Categories = -4, Write|DenyOOM, CatWrite|CatSortedSet|CatSlow
	command.Keys = []KeySpec{
		{Flags: []string{"OW", "update"}, Begin: 1, Step: 1},
		{Flags: []string{"RO", "access"}, Begin: 2, Counted: true, Step: 1},
	}
	command.Level, command.Class, command.Quiet, command.Run = 2, Log, commands.NoneExists, f.run
	command.Check = func(args [][]byte) error { _, _, err := f.sourcesOf(command.Name, args); return err }
	if f.weighs {
		command.Forms = []commands.Form{{Name: strings.ToUpper(command.Name) + " with AGGREGATE COUNT", Level: feature.Commands030, Is: func(args [][]byte) bool {
			_, options, err := f.sourcesOf(command.Name, args)
			return err == nil && commands.FindWord(options, 0, "count") >= 0
		}}}
	}
	return command
}

// scored is a member of an intermediate result.
type scored struct {
	member []byte
	score  float64
}

func compareScored(a, b scored) int {
	return cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.member, b.member))
}

// scoredSource is an input set of a command. Members of a plain set have the score 1.
type scoredSource struct {
	sorted *collections.SortedSet
	plain  *collections.Set // nil for a sorted set
	weight float64
	counts bool // AGGREGATE COUNT: members of a sorted set also have the score 1
}

func (s *scoredSource) len() int {
	if s.plain != nil {
		return s.plain.Len()
	}
	return s.sorted.Len()
}

func (s *scoredSource) score(member []byte) (score float64, found bool) {
	if s.plain != nil {
		return 1, s.plain.Has(member)
	}
	score, found = s.sorted.Score(member)
	if s.counts {
		score = 1
	}
	return score, found
}

func (s *scoredSource) all() iter.Seq2[[]byte, float64] {
	members := func(yield func([]byte) bool) {
		for member := range s.sorted.From(0) {
			if !yield(member) {
				return
			}
		}
	}
	switch {
	case s.plain != nil:
		members = s.plain.All()
	case !s.counts:
		return s.sorted.From(0)
	}
	return func(yield func([]byte, float64) bool) {
		for member := range members {
			if !yield(member, 1) {
				return
			}
		}
	}
}

// unionLookups, intersectionLookups and differenceLookups return the number of member lookups that an operation needs.
func unionLookups(sources []scoredSource) (n int) {
	for _, s := range sources {
		n += s.len()
	}
	return n
}

func intersectionLookups(sources []scoredSource) int {
	smallest := sources[0].len()
	for _, s := range sources {
		smallest = min(smallest, s.len())
	}
	return smallest * len(sources)
}

func differenceLookups(sources []scoredSource) int { return sources[0].len() * len(sources) }

// union returns the members of all sets.
func (o *combineOptions) union() []scored {
	var all []scored
	index := map[string]int{}
	for _, s := range o.smallestFirst() {
		for member, score := range s.all() {
			score = zeroIfNaN(float64(s.weight * score)) // the explicit conversion prevents a fused multiply-add, which rounds differently on some CPUs
			i, found := index[string(member)]
			if found {
				all[i].score = o.aggregate(all[i].score, score)
				continue
			}
			index[string(member)] = len(all)
			all = append(all, scored{member, score})
		}
	}
	slices.SortFunc(all, compareScored)
	return all
}

// intersection returns the members that are in all sets.
func (o *combineOptions) intersection() []scored {
	var all []scored
	sources := o.smallestFirst()
	for member, score := range sources[0].all() {
		score = zeroIfNaN(float64(sources[0].weight * score))
		common := !slices.ContainsFunc(sources[1:], func(s scoredSource) bool {
			other, found := s.score(member)
			score = o.aggregate(score, float64(s.weight*other))
			return !found
		})
		if common {
			all = append(all, scored{member, score})
			if int64(len(all)) == o.limit {
				break
			}
		}
	}
	slices.SortFunc(all, compareScored)
	return all
}

// difference returns the members of the first set that are in none of the others.
func (o *combineOptions) difference() []scored {
	var all []scored
	for member, score := range o.sources[0].all() {
		if !slices.ContainsFunc(o.sources[1:], func(s scoredSource) bool {
			_, found := s.score(member)
			return found
		}) {
			all = append(all, scored{member, score})
		}
	}
	slices.SortFunc(all, compareScored)
	return all
}

// smallestFirst returns the sets in the order in which Redis adds up scores.
func (o *combineOptions) smallestFirst() []scoredSource {
	slices.SortStableFunc(o.sources, func(a, b scoredSource) int { return a.len() - b.len() })
	return o.sources
}

// zeroIfNaN returns f, or 0 if f is NaN, which results from infinity times 0 or infinity minus infinity.
func zeroIfNaN(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

func sumScores(a, b float64) float64 { return zeroIfNaN(a + b) }

func lowerScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func higherScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}
