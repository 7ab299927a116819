package commands

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// The functions in this file tell a router what it must know about the arguments of a command on a topic.

var errIDInTopic = errors.New("ERR a topic assigns its own IDs: use * as the ID, and IDMP against duplicates")

// AnyShard is the shard of an entry that has no reason to be in a particular one.
const AnyShard = -1

// ShardOfEntry returns the shard for the entry of an XADD or XQ.SCHEDULE. With invalid arguments, any shard returns the error.
func ShardOfEntry(spec *topic.Spec, cmd *Command, args [][]byte) int {
	var o addOptions
	var err error
	if cmd.Name == xqSchedule.Name {
		o.fields, o.idmp.iid = FindWord(args, 3, "*")+1, args[2]
	} else {
		o, err = parseAdd(args)
	}
	if err != nil {
		return AnyShard
	}
	fields := args[o.fields:]
	if value, ok := filter.Value(fields[:len(fields)&^1], spec.Key); ok && spec.Key != "" {
		return spec.ShardOfValue(value)
	}
	if o.idmp.iid != nil {
		return spec.ShardOfValue(o.idmp.iid)
	}
	if !o.idmp.given() {
		return AnyShard
	}
	sum := 0
	for _, f := range fields { // like IDMPAUTO, the sum ignores the order of the fields
		sum += spec.ShardOfValue(f)
	}
	return sum % spec.Shards
}

// IDList locates the IDs among the arguments of a command.
type IDList struct {
	First, End int
	Step       int  // the number of arguments for each ID
	Counted    bool // the argument before First is their number
}

// FindIDs returns the IDs of a command that changes the entries that it names. The list is empty if the arguments are invalid.
func FindIDs(cmd *Command, args [][]byte) IDList {
	ids, err := idArguments(cmd, args)
	if err != nil || len(ids) == 0 || checkIDs(ids) != nil {
		return IDList{Step: 1}
	}
	if cmd.Name == xqAck.Name {
		return IDList{First: 3, End: 3 + 2*len(ids), Step: 2}
	}
	first := cap(args) - cap(ids) // ids is a part of args
	uncounted := []string{xack.Name, xdel.Name, xclaim.Name, xidmprecord.Name, xqAbort.Name, xqRetry.Name}
	return IDList{First: first, End: first + len(ids), Step: 1, Counted: !slices.Contains(uncounted, cmd.Name)}
}

func idArguments(cmd *Command, args [][]byte) ([][]byte, error) {
	switch cmd.Name {
	case xack.Name, xqRetry.Name:
		return args[3:], nil
	case xqAck.Name:
		return parseXQAck(args)
	case xdel.Name, xqAbort.Name:
		return args[2:], nil
	case xidmprecord.Name:
		return args[4:], nil
	case xackdel.Name:
		o, err := parseDelete(args[3:])
		return o.ids, err
	case xdelex.Name:
		o, err := parseDelete(args[2:])
		return o.ids, err
	case xnack.Name:
		o, err := parseNack(args)
		return o.ids, err
	case xqNack.Name:
		o, err := parseXQNack(args)
		return o.ids, err
	case xclaim.Name:
		o, err := parseClaim(args, 0)
		return o.ids, err
	}
	return parseTouch(args)
}

// Unlimited is the value of a limit that was not given.
const Unlimited = unlimited

// ReadArguments are the arguments of XREAD or XREADGROUP.
type ReadArguments struct {
	Group, Consumer          []byte
	Options                  [][]byte // NOACK, CLAIM and TYPES
	Types                    [][]byte
	Count, MaxCount, MaxSize int64
	Block                    bool
	Timeout                  time.Duration
	Keys, IDs                [][]byte
}

// ParseRead parses the arguments of XREAD or XREADGROUP, and validates the IDs.
func ParseRead(cmd *Command, args [][]byte) (ReadArguments, error) {
	var o readOptions
	err := o.parse(args, cmd.Class == Log)
	for i := 0; err == nil && i < len(o.ids); i++ {
		if o.grouped {
			_, _, err = parseGroupID(o.ids[i])
		} else {
			_, err = readAfter(o.ids[i], nil)
		}
	}
	r := ReadArguments{o.group, o.consumer, o.appendTypes(nil), o.types, o.limit, o.maxCount, o.maxSize, o.block, o.timeout, o.keys, o.ids}
	if o.noAck {
		r.Options = append(r.Options, []byte("NOACK"))
	}
	if o.claim {
		r.Options = append(r.Options, []byte("CLAIM"), strconv.AppendInt(nil, o.minIdle, 10))
	}
	return r, err
}

// Selection describes the entries, or other items, that a command returns or changes.
type Selection struct {
	Start, End streams.ID
	Count      int64
	Reverse    bool
	Filter     *filter.Filter
	JustID     bool // XAUTOCLAIM
	After      bool // XQ.SCHEDULED
}

// SelectionOf returns the selection of a command that reads a range. It is meaningless if the arguments are invalid.
func SelectionOf(cmd *Command, args [][]byte) Selection {
	var s search
	switch cmd.Name {
	case xrange.Name:
		s.rangeOptions, _ = parseXRange(args)
	case xrevrange.Name:
		s.rangeOptions, _ = parseRange(args, args[3], args[2])
		s.reverse = true
	case xqRange.Name:
		s, _ = parseXQRange(args)
	case xinfoStream.Name:
		s.limit, _ = parseInfoFull(args)
	case xpending.Name:
		o, _ := parsePending(args)
		s.limit = max(o.limit, 0)
	case xqRedrive.Name:
		o, _ := parseRedriveOptions(args)
		return Selection{Start: o.start, End: o.end, Count: o.count}
	case xautoclaim.Name:
		o, _ := parseAutoClaim(args)
		return Selection{Count: o.limit, JustID: o.justID}
	case xqScheduled.Name:
		o, _ := parseScheduled(args)
		return Selection{Count: o.count, After: o.name != ""}
	}
	return Selection{Start: s.start, End: s.end, Count: s.limit, Reverse: s.reverse, Filter: s.filter}
}

// IsDeadLetterOf reports whether an entry is a dead letter of the given stream and group.
func IsDeadLetterOf(fields [][]byte, stream, group []byte) bool {
	l, ok := parseDeadLetter(fields, feature.First) // the level affects only the job's fields
	return ok && string(l.stream) == string(stream) && string(l.group) == string(group)
}

// CheckOnTopic validates the arguments of a command that changes a whole topic.
func CheckOnTopic(spec topic.Spec, cmd *Command, args [][]byte) error {
	switch cmd.Name {
	case xqRedrive.Name:
		_, err := parseRedriveOptions(args)
		return err
	case xgroupCreate.Name, xgroupSetID.Name:
		if o, _ := parseGroupOptions(args, true); o.entriesRead > 0 {
			return errors.New("ERR ENTRIESREAD is not supported on a topic: omit it, as the lag is exact without it")
		}
	case xqSet.Name, xqAlter.Name:
		first := 2
		if setsGroup(args) {
			first = 4
		}
		return checkTopicSettings(spec, args[first:])
	}
	return nil
}

func checkTopicSettings(spec topic.Spec, args [][]byte) error {
	options, _ := splitOptions(args, anySetting)
	perShard := slices.ContainsFunc(options, isPerShard)
	for _, option := range options {
		name := strings.ToUpper(string(option[0]))
		needsKey := slices.Contains([]string{"ORDERBY", "FAIRBY", "UNIQUEBY", "COMPACTBY"}, name)
		switch {
		case name == "GROUPIDLE":
			return errors.New("ERR GROUPIDLE is not supported on a topic: remove unused groups with XGROUP DESTROY")
		case needsKey && spec.Key == "":
			return fmt.Errorf("ERR %s needs a topic that was created with that field as its KEY", name)
		case needsKey && string(option[1]) != spec.Key:
			return Instead(fmt.Errorf("ERR %s on a topic must name its KEY, '%s'", name, spec.Key), option[1])
		case anySetting.Find(name).PerShard && !perShard:
			return fmt.Errorf("ERR %s applies to each of the topic's %d shards: give the limit for one shard, and add PERSHARD", name, spec.Shards)
		}
	}
	return nil
}

func isPerShard(option [][]byte) bool { return EqualFold(option[0], "pershard") }

// shownSettings adds PERSHARD to the settings of a topic if XQ.SET needs it.
func shownSettings(s *keyspace.StreamValue, settings []string) []string {
	if s.Shard() == nil && s.Definition() == nil || queueopts.FirstPerShard(settings) == "" {
		return settings
	}
	return append(settings, queueopts.PerShard.Token)
}

// inTwoSlots returns Command.NeedsTopics for a command whose two keys, which find returns, must be in one slot unless they are topics.
func inTwoSlots(find func(args [][]byte) []int) func(args [][]byte) bool {
	return func(args [][]byte) bool {
		keys := find(args)
		return len(keys) == 2 && keyspace.Slot(args[keys[0]]) != keyspace.Slot(args[keys[1]])
	}
}
