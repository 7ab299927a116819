package datatypes

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZADD adds members or updates their scores. ZINCRBY is ZADD with INCR, which increments the score of a member.
// https://redis.io/docs/latest/commands/zadd/
var (
	zadd = commands.Parsed(Command{
		Name: "zadd", Syntax: "ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
		Summary: "Adds one or more members to a sorted set, or updates their scores. Creates the key if it doesn't exist.",
		Since:   "1.2.0", Group: "sorted-set",
		Complexity: "O(log(N)) for each item added, where N is the number of elements in the sorted set.",
		History: [][2]string{
			{"2.4.0", "Accepts multiple elements."},
			{"3.0.2", "Added the `XX`, `NX`, `CH` and `INCR` options."},
			{"6.2.0", "Added the `GT` and `LT` options."},
		},
		Arguments: []Argument{
			commands.KeyArgument,
			{Name: "condition", Type: "oneof", Optional: true, Since: "3.0.2", Args: []Argument{
				{Name: "nx", Type: "pure-token", Token: "NX"},
				{Name: "xx", Type: "pure-token", Token: "XX"},
			}},
			{Name: "comparison", Type: "oneof", Optional: true, Since: "6.2.0", Args: []Argument{
				{Name: "gt", Type: "pure-token", Token: "GT"},
				{Name: "lt", Type: "pure-token", Token: "LT"},
			}},
			{Name: "change", Type: "pure-token", Token: "CH", Optional: true, Since: "3.0.2"},
			{Name: "increment", Type: "pure-token", Token: "INCR", Optional: true, Since: "3.0.2"},
			{Name: "data", Type: "block", Multiple: true, Args: []Argument{
				{Name: "score", Type: "double"},
				memberArgument,
			}},
		},
		Arity: -4, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatSortedSet | CatFast,
		Keys: []KeySpec{{Flags: []string{"RW", "update"}, Begin: 1, Step: 1, Returns: func(args [][]byte) bool {
			o, _ := parseZAdd(args)
			return o.increments // with INCR, the reply is the score
		}}},
		Level: 2, Class: Log,
		Wakes: func(args [][]byte) commands.Wake { return wakesForScores(args, false) },
	}, parseZAdd, addScores, keepsScores)
	zincrBy = commands.Parsed(Command{
		Name: "zincrby", Syntax: "ZINCRBY key increment member",
		Summary: "Increments the score of a member in a sorted set.",
		Since:   "1.2.0", Group: "sorted-set", Complexity: "O(log(N)) where N is the number of elements in the sorted set.",
		Arguments: []Argument{commands.KeyArgument, {Name: "increment", Type: "integer"}, memberArgument},
		Arity:     4, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "update"),
		Level: 2, Class: Log,
		Wakes: func(args [][]byte) commands.Wake { return wakesForScores(args, true) },
	}, parseZIncrBy, addScores, keepsScores)
)

// zaddOptions are the arguments of ZADD or ZINCRBY.
type zaddOptions struct {
	onlyNew, onlyOld      bool // NX and XX
	onlyHigher, onlyLower bool // GT and LT, which apply to existing members
	countsChanged         bool // CH: the reply also counts updated members
	increments            bool // INCR: the given number is added to the score
	scores                []float64
	pairs                 [][]byte // the raw score and member arguments
}

func parseZAdd(args [][]byte) (zaddOptions, error) { return parseScores(args, false) }

func parseZIncrBy(args [][]byte) (zaddOptions, error) { return parseScores(args, true) }

func parseScores(args [][]byte, increments bool) (o zaddOptions, err error) {
	o.increments = increments
	i := 2
	for ; i < len(args) && o.parseOption(args[i]); i++ {
	}
	o.pairs = args[i:]
	switch {
	case len(o.pairs) == 0 || len(o.pairs)%2 != 0:
		return o, commands.ErrSyntax
	case o.onlyNew && o.onlyOld:
		return o, errOldAndNew
	case o.onlyNew && (o.onlyHigher || o.onlyLower) || o.onlyHigher && o.onlyLower:
		return o, errCompareAndNew
	case o.increments && len(o.pairs) > 2:
		return o, errOneIncrement
	}
	o.scores = make([]float64, len(o.pairs)/2)
	for i := range o.scores {
		if o.scores[i], err = parseScore(o.pairs[2*i]); err != nil {
			return o, err
		}
	}
	return o, nil
}

// parseOption parses an option. It returns false for any other word.
func (o *zaddOptions) parseOption(word []byte) bool {
	switch {
	case commands.EqualFold(word, "nx"):
		o.onlyNew = true
	case commands.EqualFold(word, "xx"):
		o.onlyOld = true
	case commands.EqualFold(word, "gt"):
		o.onlyHigher = true
	case commands.EqualFold(word, "lt"):
		o.onlyLower = true
	case commands.EqualFold(word, "ch"):
		o.countsChanged = true
	case commands.EqualFold(word, "incr"):
		o.increments = true
	default:
		return false
	}
	return true
}

// scoreChange is what a call does to one member.
type scoreChange uint8

const (
	scoreRefused scoreChange = iota // rejected by an option
	scoreKept                       // the score is unchanged
	scoreChanged
	scoreAdded // the member is new
)

// decide returns the score that pair i would give its member, which is at the given position, and the kind of change.
func (o *zaddOptions) decide(at collections.Position, i int) (score float64, change scoreChange) {
	score = o.scores[i]
	old, found := at.Score()
	if found && o.increments {
		score += old
	}
	switch {
	case found && o.onlyNew, !found && o.onlyOld:
		return score, scoreRefused
	case !found:
		return score, scoreAdded
	case o.onlyHigher && score <= old, o.onlyLower && score >= old:
		return score, scoreRefused
	case score == old:
		return score, scoreKept
	}
	return score, scoreChanged
}

// keepsScores implements Command.Quiet for ZADD and ZINCRBY.
func keepsScores(c *Call, o zaddOptions) bool {
	z, known := quietAs(c, c.Args[1], (*keyspace.Key).SortedSet)
	for i := range o.scores {
		if _, change := o.decide(z.Find(o.pairs[2*i+1]), i); change >= scoreChanged {
			return false
		}
	}
	return known
}

// wakesForScores implements Command.Wakes for ZADD and ZINCRBY.
func wakesForScores(args [][]byte, increments bool) commands.Wake {
	o, err := parseScores(args, increments)
	if err != nil {
		return commands.Wake{} // invalid arguments, possible only in a transaction
	}
	return o.wake(args)
}

func (o *zaddOptions) wake(args [][]byte) commands.Wake {
	if o.onlyOld {
		return commands.Wake{}
	}
	return commands.Wake{Keys: args[1:2], Kind: keyspace.SortedSetKind, Elements: o.distinctMembers(), Certain: true}
}

func (o *zaddOptions) distinctMembers() int {
	if len(o.scores) == 1 {
		return 1
	}
	members := make(map[string]struct{}, len(o.scores))
	for i := range o.scores {
		members[string(o.pairs[2*i+1])] = struct{}{}
	}
	return len(members)
}

// addScores runs ZADD and ZINCRBY.
func addScores(c *Call, o zaddOptions) error {
	name := c.Args[1]
	k, z, err := toChange(c, name, (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	var counts [scoreAdded + 1]int64
	var score float64
	var change scoreChange
	for i := range o.scores {
		member := o.pairs[2*i+1]
		at := z.Find(member)
		score, change = o.decide(at, i)
		counts[change]++
		if change < scoreChanged {
			continue
		}
		if score != score {
			return errScoreNaN // nothing has changed yet, because INCR applies to a single member
		}
		if counts[scoreChanged]+counts[scoreAdded] == 1 {
			z = commands.EditAs(c, k, name, keyspace.SortedSetKind, (*keyspace.Key).SortedSet)
		}
		z.SetAt(at, member, score)
	}
	if counts[scoreAdded] > 0 {
		c.SignalKey(k, name)
	}
	changed := counts[scoreChanged] + counts[scoreAdded]
	switch {
	case changed > 0 && o.increments:
		c.Notify(commands.EventZset, "zincr", name)
	case changed > 0:
		c.Notify(commands.EventZset, "zadd", name)
	}
	switch {
	case o.increments && change == scoreRefused:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	case o.increments:
		c.Out = wire.AppendDouble(c.Out, c.Proto, score)
	case o.countsChanged:
		c.Out = wire.AppendInt(c.Out, changed)
	default:
		c.Out = wire.AppendInt(c.Out, counts[scoreAdded])
	}
	return nil
}
