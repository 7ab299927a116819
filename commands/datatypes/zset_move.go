//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZMOVE moves members with their scores from one sorted set to another, either from one end or by score range. BZMOVE is the blocking
// variant, and ZMOVEMEMBER moves members by name. All return the moved members with their scores, or null if none was moved.
// https://redis.io/docs/latest/commands/zmove/
var (
	zmove = zmoveCommand(Command{
		Name: "zmove", Arity: -4, Syntax: "ZMOVE source destination <MIN | MAX | BYSCORE score-min score-max> [COUNT count]",
		Summary: "Moves the members with the lowest or highest scores, or those in a range of scores, to another sorted set.",
		Arguments: []Argument{{Name: "selection", Type: "oneof", Args: []Argument{minArgument, maxArgument,
			{Name: "score-range", Type: "block", Args: []Argument{
				{Name: "byscore", Type: "pure-token", Token: "BYSCORE"}, {Name: "score-min", Type: "double"}, {Name: "score-max", Type: "double"},
			}},
		}}, movedCountArgument},
	}, parseZMove)
	bzmove = zmoveCommand(Command{
		Name: "bzmove", Arity: -5, Syntax: "BZMOVE source destination <MIN | MAX> timeout [COUNT count]",
		Summary:   "Moves the members with the lowest or highest scores to another sorted set. Blocks until a member is available.",
		Arguments: []Argument{{Name: "where", Type: "oneof", Args: []Argument{minArgument, maxArgument}}, timeoutArgument, movedCountArgument},
		Flags:     Blocking, Categories: CatBlocking, MayBlock: mayWait,
	}, parseBZMove)
	zmoveMember = zmoveCommand(Command{
		Name: "zmovemember", Arity: -6, Syntax: "ZMOVEMEMBER source destination [NX | XX] MEMBERS num-members member [member ...]",
		Summary: "Moves the named members to another sorted set.",
		Arguments: []Argument{
			{Name: "condition", Type: "oneof", Optional: true, Args: []Argument{
				{Name: "nx", Type: "pure-token", Token: "NX"}, {Name: "xx", Type: "pure-token", Token: "XX"},
			}},
			{Name: "members", Type: "block", Token: "MEMBERS", Args: []Argument{{Name: "num-members", Type: "integer"}, manyMembersArgument}},
		},
	}, parseZMoveMember)

	minArgument        = Argument{Name: "min", Type: "pure-token", Token: "MIN"}
	maxArgument        = Argument{Name: "max", Type: "pure-token", Token: "MAX"}
	movedCountArgument = Argument{Name: "count", Type: "integer", Token: "COUNT", Optional: true}
)

var (
	errNoMembers     = errors.New("ERR Mandatory argument MEMBERS is missing")
	errMembersNumber = errors.New("ERR Number of members must be a positive integer")
	errMembersTooFew = errors.New("ERR The `num-members` parameter must match the number of arguments")
)

// zmoveCommand fills in the common fields of the ZMOVE family.
func zmoveCommand(m Command, parse func(args [][]byte) (memberMove, error)) Command {
	m.Since, m.Group = "8.12.0", "sorted-set"
	m.Complexity = "O(K*(log(N)+log(M))) for K members that move between sorted sets of N and M members."
	m.Arguments = append([]Argument{{Name: "source", Type: "key", KeySpec: 1}, {Name: "destination", Type: "key", KeySpec: 2}}, m.Arguments...)
	m.Flags, m.Categories = m.Flags|Write|DenyOOM, m.Categories|CatWrite|CatSortedSet|CatSlow
	m.Keys = []KeySpec{
		{Flags: []string{"RW", "access", "delete"}, Begin: 1, Step: 1},
		{Flags: []string{"RW", "update"}, Begin: 2, Step: 1},
	}
	m.Level, m.Class = 3, Log
	m.Wakes = func(args [][]byte) commands.Wake {
		return commands.Wake{Keys: args[2:3], Kind: keyspace.SortedSetKind, Elements: 1}
	}
	return commands.Parsed(m, parse, moveMembers, movesNoMember)
}

// memberMove holds the arguments after the keys.
type memberMove struct {
	event    string // the keyspace event for the source, which also selects the members: zpopmin, zpopmax, zremrangebyscore or zrem
	maxCount int
	in       findRange // finds the score range of BYSCORE; nil otherwise
	blocks   bool
	timeout  time.Duration

	names            [][]byte // the members that ZMOVEMEMBER names
	onlyNew, onlyOld bool     // NX and XX, checked against the destination
}

func parseZMove(args [][]byte) (m memberMove, err error) {
	if !commands.EqualFold(args[3], "byscore") {
		if m, err = parseMovedEnd(args[3]); err != nil {
			return m, err
		}
		return m.withCount(args[4:])
	}
	if len(args) < 6 {
		return m, commands.ErrSyntax
	}
	m = memberMove{event: "zremrangebyscore", maxCount: math.MaxInt}
	if m.in, err = rangeByScore(args[4], args[5]); err != nil {
		return m, err
	}
	return m.withCount(args[6:])
}

func parseBZMove(args [][]byte) (m memberMove, err error) {
	if m, err = parseMovedEnd(args[3]); err != nil {
		return m, err
	}
	m.blocks = true
	if m.timeout, err = commands.ParseSeconds(args[4]); err != nil {
		return m, err
	}
	return m.withCount(args[5:])
}

func parseMovedEnd(word []byte) (memberMove, error) {
	switch {
	case commands.EqualFold(word, "min"):
		return memberMove{event: "zpopmin", maxCount: 1}, nil
	case commands.EqualFold(word, "max"):
		return memberMove{event: "zpopmax", maxCount: 1}, nil
	}
	return memberMove{}, commands.ErrSyntax
}

// withCount parses [COUNT count].
func (m memberMove) withCount(args [][]byte) (memberMove, error) {
	if len(args) == 0 {
		return m, nil
	}
	if len(args) != 2 || !commands.EqualFold(args[0], "count") {
		return m, commands.ErrSyntax
	}
	n, ok := commands.ParseInt(args[1])
	if !ok || n <= 0 {
		return m, errPopCount
	}
	m.maxCount = int(n)
	return m, nil
}

// parseZMoveMember accepts NX and XX before or after the members.
func parseZMoveMember(args [][]byte) (memberMove, error) {
	m := memberMove{event: "zrem"}
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case commands.EqualFold(rest[0], "nx"):
			m.onlyNew = true
		case commands.EqualFold(rest[0], "xx"):
			m.onlyOld = true
		case commands.EqualFold(rest[0], "members") && m.names == nil && len(rest) > 1:
			n, ok := commands.ParseInt(rest[1])
			if !ok || n <= 0 {
				return m, errMembersNumber
			}
			if n > int64(len(rest)-2) {
				return m, errMembersTooFew
			}
			m.names, rest = rest[2:2+n], rest[1+n:]
		default:
			return m, commands.ErrSyntax
		}
	}
	switch {
	case m.names == nil:
		return m, errNoMembers
	case m.onlyNew && m.onlyOld:
		return m, errOldAndNew
	}
	return m, nil
}

// ranks returns the source index range of the members to move. It does not apply to named members.
func (m *memberMove) ranks(c *Call, source *collections.SortedSet) (from, to int) {
	from, to = 0, source.Len()
	if m.in != nil {
		from, to = m.in(c, source)
	}
	n := min(m.maxCount, to-from)
	if m.event == "zpopmax" {
		return to - n, to
	}
	return from, from + n
}

// admits reports whether a named member may move.
func (m *memberMove) admits(name []byte, source, destination *collections.SortedSet) bool {
	return source.Has(name) && !(m.onlyNew && destination.Has(name)) && !(m.onlyOld && !destination.Has(name))
}

// findsAny reports whether any member would be moved.
func (m *memberMove) findsAny(c *Call, source, destination *collections.SortedSet) bool {
	if bytes.Equal(c.Args[1], c.Args[2]) {
		return false
	}
	if m.names != nil {
		return slices.ContainsFunc(m.names, func(name []byte) bool { return m.admits(name, source, destination) })
	}
	from, to := m.ranks(c, source)
	return from < to
}

// movesNoMember implements Command.Quiet for the ZMOVE family, so that a worker that polls for due members writes nothing to the log.
func movesNoMember(c *Call, m memberMove) bool {
	source, known := quietAs(c, c.Args[1], (*keyspace.Key).SortedSet)
	destination, alsoKnown := quietAs(c, c.Args[2], (*keyspace.Key).SortedSet)
	return known && alsoKnown && !m.findsAny(c, source, destination)
}

func moveMembers(c *Call, m memberMove) error {
	_, from, err := firstWith(c, keyspace.SortedSetKind, c.Args[1:2])
	if err != nil {
		return err
	}
	if from == nil {
		if !m.blocks || bytes.Equal(c.Args[1], c.Args[2]) || !c.WaitToPop(keyspace.SortedSetKind, c.Args[1:2], m.timeout, m.maxCount) {
			c.Out = wire.AppendNullArray(c.Out, c.Proto)
		}
		return nil
	}
	to, destination, err := toChange(c, c.Args[2], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	source, _ := from.SortedSet()
	if !m.findsAny(c, source, destination) {
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return nil
	}
	c.DB.Edit(from)
	moved := m.remove(c, source, destination)
	c.Cost += commands.StepsPerRow * len(moved)
	c.Notify(commands.EventZset, m.event, c.Args[1])
	dropIfEmpty(c, c.Args[1], source.Len())
	putMoved(c, to, destination, moved)
	c.Out = wire.AppendArray(c.Out, len(moved))
	for _, member := range moved {
		c.Out = wire.AppendDouble(wire.AppendBulk(wire.AppendArray(c.Out, 2), member.name), c.Proto, member.score)
	}
	return nil
}

// movedMember is a member that is being moved.
type movedMember struct {
	name  []byte
	score float64
}

// remove removes the members from the source, and returns them in reply order.
func (m *memberMove) remove(c *Call, source, destination *collections.SortedSet) (moved []movedMember) {
	if m.names != nil {
		for _, name := range m.names {
			if m.admits(name, source, destination) {
				score, _ := source.Score(name)
				source.Delete(name)
				moved = append(moved, movedMember{name, score})
			}
		}
		return moved
	}
	from, to := m.ranks(c, source)
	for name, score := range source.From(from) {
		moved = append(moved, movedMember{bytes.Clone(name), score})
		if len(moved) == to-from {
			break
		}
	}
	source.Cut(from, to)
	if m.event == "zpopmax" {
		slices.Reverse(moved)
	}
	return moved
}

// putMoved adds members to the sorted set z at key k, which is nil for a new key. If z already has all members with the same scores,
// the key is not marked as modified.
func putMoved(c *Call, k *keyspace.Key, z *collections.SortedSet, moved []movedMember) {
	if !slices.ContainsFunc(moved, func(m movedMember) bool { score, found := z.Score(m.name); return !found || score != m.score }) {
		return
	}
	name := c.Args[2]
	z = commands.EditAs(c, k, name, keyspace.SortedSetKind, (*keyspace.Key).SortedSet)
	for _, m := range moved {
		z.Set(m.name, m.score)
	}
	c.Signal(name)
	c.Notify(commands.EventZset, "zadd", name)
}
