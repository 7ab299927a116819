//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"iter"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// Errors of the sorted set commands. The messages match Redis exactly.
var (
	errScoreBound = errors.New("ERR min or max is not a float")
	errNameBound  = errors.New("ERR min or max not valid string range item")
	errScoreNaN   = errors.New("ERR resulting score is not a number (NaN)")

	errWeight        = errors.New("ERR weight value is not a float")
	errNegativeCount = errors.New("ERR LIMIT can't be negative")

	errOldAndNew      = errors.New("ERR XX and NX options at the same time are not compatible")
	errCompareAndNew  = errors.New("ERR GT, LT, and/or NX options at the same time are not compatible")
	errOneIncrement   = errors.New("ERR INCR option supports a single increment-element pair")
	errLimitOfIndexes = errors.New("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	errScoresOfNames  = errors.New("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
)

// parseScore parses a score or an increment.
func parseScore(text []byte) (float64, error) {
	f, exact, ok := commands.ParseDouble(string(text))
	if !ok || !exact {
		return 0, commands.ErrNotFloat
	}
	return f, nil
}

// parseScoreBound parses a bound of a score range. A "(" prefix makes the bound exclusive. As in Redis, leading spaces are ignored,
// and a number that overflows counts as infinite.
func parseScoreBound(text []byte) (score float64, without bool, err error) {
	s, without := strings.CutPrefix(commands.Quoted(text), "(")
	if s == "" {
		return 0, without, nil
	}
	score, _, ok := commands.ParseDouble(strings.TrimLeft(s, " \t\n\v\f\r"))
	if !ok {
		return 0, false, errScoreBound
	}
	return score, without, nil
}

// storeMembers overwrites a key with a sorted set of the first n members, and replies with n. The members may come from the same key.
// If n is 0, the key is deleted.
func storeMembers(c *Call, event string, name []byte, n int, members iter.Seq2[[]byte, float64]) {
	c.Out = wire.AppendInt(c.Out, int64(n))
	var result collections.SortedSet
	if n > 0 {
		left := n
		for member, score := range members {
			result.Set(member, score)
			left--
			if left == 0 {
				break
			}
		}
	}
	c.PrepareStore(name, n)
	if n > 0 {
		*commands.EditAs(c, nil, name, keyspace.SortedSetKind, (*keyspace.Key).SortedSet) = result
		c.Signal(name)
		c.Notify(commands.EventZset, event, name)
	}
}
