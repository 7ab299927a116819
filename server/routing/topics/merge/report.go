package merge

import (
	"bytes"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// Report merges the replies of XINFO and XQ.INFO, by the names of their fields.
type Report struct {
	Proto      wire.Proto
	Limit      int64 // of the lists in XINFO STREAM FULL
	WithShards bool  // each group lists its shards
}

// Record merges maps. A partition at a lower feature level lacks some fields.
func (r Report) Record(shards []Record) (merged Record) {
	for _, f := range slices.MaxFunc(shards, func(a, b Record) int { return len(a) - len(b) }) {
		values := make([]Value, 0, len(shards))
		for _, shard := range shards {
			if v := shard.Get(f.Name); v != nil {
				values = append(values, v)
			}
		}
		if f.Name == "blocked-by" && slices.ContainsFunc(shards, canDeliver) {
			values = []Value{Text("")}
		}
		merged = merged.With(f.Name, r.rule(f)(values))
	}
	return merged
}

// canDeliver reports whether a group has new entries in a shard, and no obstacle.
func canDeliver(group Record) bool {
	return len(group.Get("blocked-by").Text()) == 0 && group.Get("lag").Int() > 0
}

// rule returns how to merge a field.
func (r Report) rule(f Field) Func {
	if f.Value[0] == '*' {
		switch f.Name {
		case "groups":
			return r.Groups
		case "consumers":
			return r.Consumers
		case "entries", "pending":
			return func(lists []Value) Value { return ByID(lists, r.Limit).AppendTo(nil) }
		}
	}
	switch f.Name {
	case "name", "settings", "idmp-duration", "idmp-maxsize":
		return First
	case "groups", "idle", "last-delivered-id", "first-entry":
		return without(nil, Lowest)
	case "inactive":
		return without(Int(-1), Lowest)
	case "next-scheduled":
		return without(Int(0), Lowest)
	case "recorded-first-entry-id":
		return without(Text("0-0"), Lowest)
	case "consumers", "pids-tracked", "lag-ms", "oldest-ms", "paused", "paused-until", "seen-time", "active-time",
		"last-generated-id", "max-deleted-entry-id", "last-entry":
		return without(nil, highest)
	case "history-since": // a busy shard may have dropped jobs that are newer than another shard's oldest
		return highest
	case "blocked-by":
		return without(Text(""), First)
	case "runnable-by-type":
		return r.typeBacklogs
	case "owner":
		return without(Text(""), common)
	}
	return Sum
}

// typeBacklogs merges the maps of runnable-by-type.
func (r Report) typeBacklogs(shards []Value) Value {
	var all []stats.TypeBacklog
	for _, shard := range shards {
		for _, f := range shard.Record() {
			all = append(all, stats.TypeBacklog{Type: display.Text(f.Name), Runnable: f.Value.Int()})
		}
	}

	var merged Record
	for _, t := range stats.LargestBacklogs(all) {
		merged = append(merged, Field{string(t.Type), Int(t.Runnable)})
	}
	return merged.Encode(r.Proto)
}

// without ignores null and the value that means "none", unless there is no other.
func without(none Value, merge Func) Func {
	return func(values []Value) Value {
		some := slices.DeleteFunc(slices.Clone(values), func(v Value) bool { return v.IsNull() || bytes.Equal(v, none) })
		if len(some) == 0 {
			return values[0]
		}
		return merge(some)
	}
}

// common returns the text that all shards report, or an empty one.
func common(values []Value) Value {
	if slices.ContainsFunc(values, func(v Value) bool { return !bytes.Equal(v, values[0]) }) {
		return Text("")
	}
	return values[0]
}

// byName collects the maps with the same name from several arrays, in the order of the names.
func byName(lists []Value) (all [][]Record) {
	named := map[string][]Record{}
	for _, list := range lists {
		for _, record := range Parse(list.List(), Value.Record) {
			name := string(record.Get("name").Text())
			named[name] = append(named[name], record)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		all = append(all, named[name])
	}
	return all
}

// Consumers merges lists of consumers.
func (r Report) Consumers(lists []Value) Value {
	var merged []Value
	for _, shards := range byName(lists) {
		merged = append(merged, r.Record(shards).Encode(r.Proto))
	}
	return List(merged...)
}

// Groups merges the list of groups of each shard.
func (r Report) Groups(lists []Value) Value {
	var merged []Value
	for _, shards := range byName(lists) {
		if len(shards) < len(lists) { // the group is being created or destroyed
			continue
		}
		group := r.Record(shards)
		if r.WithShards {
			group = group.With("shards", r.shardsOfGroup(shards))
		}
		merged = append(merged, group.Encode(r.Proto))
	}
	return List(merged...)
}

func (r Report) shardsOfGroup(shards []Record) Value {
	var list []Value
	for number, group := range shards {
		shard := Record{{"shard", Int(int64(number))}}
		for _, name := range []string{"owner", "epoch", "lag", "pending"} {
			shard = shard.With(name, group.Get(name))
		}
		list = append(list, shard.Encode(r.Proto))
	}
	return List(list...)
}
