package commands_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/streams"
)

// follow records the effect of a command on the group. It returns a description of any violation, or "".
func (w *queueWitness) follow(g *witnessGroup, line []string, reply string, before map[string]witnessRow) string {
	command := line[0]
	for id, row := range before {
		_, still := g.pending[id]
		switch {
		case !still && (strings.HasPrefix(command, "XACK") || slices.Contains(line, "DELCONSUMER") && g.settings["ACKWAIT"] == nil):
			g.done[id] = true
		case still && g.pending[id].owner == "" && (row.owner != "" || command == "XNACK" && slices.Contains(line, id)):
			g.free[id] = w.now
			if i := slices.Index(line, "DELAY"); i > 0 {
				g.free[id] += twinArgs(line).int(i + 1)
			}
		}
	}
	switch command {
	case "XQ.SET":
		set, _ := readTwinSettings(line[4:], twinGroupOptions)
		if !slices.Equal(set["ORDERBY"], g.settings["ORDERBY"]) {
			clear(g.ordered)
			clear(g.firsts)
		}
		g.settings = set
	case "XQ.TOUCH":
		for i, code := range parsed(reply) {
			if code == 1.0 {
				g.given[line[6+i]] = w.now
			}
		}
	case "XQ.REDRIVE":
		for id := range g.pending {
			if _, old := before[id]; !old {
				g.free[id], g.given[id], g.ordered[id] = w.now, w.now, g.settings["ORDERBY"] != nil
			}
		}
	}
	for _, id := range deliveredIDs(command, reply) {
		if wrong := w.deliver(g, id, command == "XREADGROUP", line[len(line)-1] == ">"); wrong != "" {
			return "entry " + id + wrong
		}
		if _, pending := g.pending[id]; !pending {
			g.done[id] = true // NOACK
		}
	}
	if limit := g.settings.number("MAXINFLIGHT", 0, math.MaxInt64); command == "XREADGROUP" && owned(g.pending) > max(limit, owned(before)) {
		return "more is in flight than MAXINFLIGHT allows"
	}
	return ""
}

func owned(rows map[string]witnessRow) (n int64) {
	for _, row := range rows {
		if row.owner != "" {
			n++
		}
	}
	return n
}

// deliver records that an entry was delivered to a consumer: by a read, as a new entry or a redelivery, or by a manual claim.
func (w *queueWitness) deliver(g *witnessGroup, id string, read, fresh bool) string {
	ackWait := g.settings.number("ACKWAIT", 0, 0)
	since, again := g.given[id]
	from, free := g.free[id]
	limit := g.settings.number("DEADLETTER", 0, math.MaxInt64)
	switch {
	case g.done[id]:
		return " was given after its XACK"
	case read && fresh && again && ackWait > 0 && !(free && from <= w.now) && (free || w.now-max(since, w.term) < ackWait):
		return " was given again though its owner had it"
	case read && g.pending[id].count > float64(limit):
		return " was given more often than DEADLETTER says"
	}
	if value := w.entries[id]; !again && (g.ordered[id] || !g.known[id]) && g.settings["ORDERBY"] != nil && value != "" {
		if twinID(id).Less(g.firsts[value]) {
			return " was given after a later one of its value"
		}
		g.firsts[value] = twinID(id)
	}
	g.given[id] = w.now
	delete(g.free, id)
	return ""
}

// check verifies the states of the group's entries.
func (w *queueWitness) check(g *witnessGroup, before map[string]witnessRow) string {
	maps.DeleteFunc(g.known, func(id string, _ bool) bool {
		_, there := w.entries[id]
		return !there // XQ.REDRIVE may restore the entry for another group only
	})
	flying := map[string]string{}
	for id, row := range g.pending {
		if !g.known[id] {
			g.ordered[id] = g.settings["ORDERBY"] != nil
		}
		if value := w.entries[id]; row.owner != "" && g.ordered[id] && value != "" {
			if flying[value] != "" {
				return fmt.Sprintf("%s and %s of the value %s are in flight", id, flying[value], value)
			}
			flying[value] = id
		}
	}
	for id := range w.entries {
		row, pending := g.pending[id]
		states := len(g.deadLetters[id])
		if pending {
			states++
		}
		if g.done[id] {
			states++
		}
		g.known[id] = g.known[id] || states > 0
		if g.known[id] && states != 1 {
			return fmt.Sprintf("%s is in %d places: pending %v, done %v, letters %v", id, states, row, g.done[id], g.deadLetters[id])
		}
	}
	for id, row := range before {
		if deadLetters := g.deadLetters[id]; len(deadLetters) == 1 && deadLetters[0] != row.count {
			return fmt.Sprintf("%s was given %v times, its letter says %v", id, row.count, deadLetters[0])
		}
	}
	return ""
}

// checkEntries verifies the entries that were added to or removed from the stream.
func (w *queueWitness) checkEntries(line []string, reply string, before map[string]string) string {
	if strings.HasPrefix(reply, "-FULL") && len(w.entries) != len(before) {
		return "an XADD that was refused has changed the stream"
	}
	if w.settings["ACKED"] == nil || slices.Contains([]string{"XDEL", "XTRIM", "XACKDEL", "XQ.REDRIVE"}, line[0]) {
		return ""
	}
	for id := range before {
		if _, still := w.entries[id]; still {
			continue
		}
		for _, g := range w.groups {
			if _, pending := g.pending[id]; !g.stranger && (pending || !g.done[id] && !g.passed[id] && len(g.deadLetters[id]) == 0) {
				return fmt.Sprintf("retention took %s, which group %s had not acknowledged", id, g.name)
			}
		}
	}
	return ""
}

// queueWitness is a black-box checker. It observes the commands for the stream s and the client-visible state after each, and reports
// any violation of the work queue guarantees.
type queueWitness struct {
	now      int64
	term     int64             // when the current leader's term began
	entries  map[string]string // the value of k, by ID; "" for none
	settings twinSettings      // of the stream
	groups   map[string]*witnessGroup
}

// witnessGroup is the history of a group. Its maps are keyed by entry ID.
type witnessGroup struct {
	name        string
	settings    twinSettings
	pending     map[string]witnessRow
	deadLetters map[string][]float64 // the delivery counts recorded in the entry's dead letters
	known       map[string]bool      // has ever been pending, delivered or dead-lettered
	done        map[string]bool      // acknowledged
	given       map[string]int64     // when the entry was last delivered or touched
	free        map[string]int64     // when the entry becomes available to other readers
	ordered     map[string]bool      // the entry is subject to ORDERBY
	firsts      map[string]streams.ID
	passed      map[string]bool // redriven for another group, at a position that this group has already passed
	stranger    bool            // an earlier group had the same name, and may have left dead letters
}

type witnessRow struct {
	owner string
	count float64
}

func newQueueWitness() *queueWitness {
	return &queueWitness{groups: map[string]*witnessGroup{}}
}

func newWitnessGroup(name string) *witnessGroup {
	return &witnessGroup{name: name, known: map[string]bool{}, done: map[string]bool{}, given: map[string]int64{},
		free: map[string]int64{}, ordered: map[string]bool{}, firsts: map[string]streams.ID{}, passed: map[string]bool{}}
}

// parsed decodes a reply as JSON.
func parsed(reply string) (list []any) {
	if strings.HasPrefix(reply, "[") {
		if err := json.Unmarshal([]byte(strings.ReplaceAll(reply, "nil[]", "null")), &list); err != nil {
			panic(fmt.Sprint(err, ": ", reply))
		}
	}
	return list
}

// deliveredIDs returns the IDs of the entries that a reply delivers to a consumer.
func deliveredIDs(command, reply string) (ids []string) {
	list := parsed(reply)
	switch command {
	case "XREADGROUP":
		if len(list) > 0 {
			list = list[0].([]any)[1].([]any)
		}
	case "XAUTOCLAIM":
		list = list[1].([]any)
	case "XCLAIM":
	default:
		return nil
	}
	for _, item := range list {
		if entry, ok := item.([]any); !ok {
			ids = append(ids, item.(string))
		} else if entry[1] != nil {
			ids = append(ids, entry[0].(string))
		}
	}
	return ids
}

// observe checks a command and its reply. It returns a description of any violation, or "".
func (w *queueWitness) observe(target queueTarget, line []string, reply string) string {
	before := w.entries
	w.entries = map[string]string{}
	for _, item := range parsed(target.do("XRANGE", "s", "-", "+")) {
		entry := item.([]any)
		value := ""
		if fields := entry[1].([]any); fields[0] == "k" {
			value = fields[1].(string)
		}
		w.entries[entry[0].(string)] = value
	}
	switch {
	case line[0] == "PASS":
		w.now += twinArgs(line).int(1)
	case line[0] == "OUTAGE":
		w.now += twinArgs(line).int(1)
		w.term = w.now
	case line[0] == "XQ.SET" && !slices.Contains(line, "GROUP"):
		w.settings, _ = readTwinSettings(line[2:], twinStreamOptions)
	}
	for _, name := range []string{"g", "h"} {
		if wrong := w.observeGroup(target, name, line, reply); wrong != "" {
			return "group " + name + ": " + wrong
		}
	}
	if line[0] == "XQ.REDRIVE" {
		w.noteReinserted(target, before)
	}
	return w.checkEntries(line, reply, before)
}

// noteReinserted records which groups will never receive the entries that were reinserted under their old IDs.
func (w *queueWitness) noteReinserted(target queueTarget, before map[string]string) {
	for _, item := range parsed(target.do("XINFO", "GROUPS", "s")) {
		row := item.([]any)
		g, last := w.groups[row[1].(string)], twinID(row[slices.Index(row, any("last-delivered-id"))+1].(string))
		for id := range w.entries {
			if _, there := before[id]; !there && g != nil && !last.Less(twinID(id)) {
				g.passed[id] = true
			}
		}
	}
}

func (w *queueWitness) observeGroup(target queueTarget, name string, line []string, reply string) string {
	rows := target.do("XPENDING", "s", name, "-", "+", "1000")
	g := w.groups[name]
	if strings.HasPrefix(rows, "-NOGROUP") {
		if g != nil {
			*g = *newWitnessGroup(name)
			g.stranger = true
		}
		return ""
	}
	if g == nil {
		g = newWitnessGroup(name)
		w.groups[name] = g
	}
	before := g.pending
	g.pending = map[string]witnessRow{}
	for _, item := range parsed(rows) {
		row := item.([]any)
		g.pending[row[0].(string)] = witnessRow{owner: row[1].(string), count: row[3].(float64)}
	}
	g.deadLetters = deadLettersOf(target, name)
	if g.stranger {
		return ""
	}
	if slices.Contains(line, name) {
		if wrong := w.follow(g, line, reply, before); wrong != "" {
			return wrong
		}
	}
	return w.check(g, before)
}

// deadLettersOf returns the delivery counts recorded in a group's dead letters.
func deadLettersOf(target queueTarget, group string) map[string][]float64 {
	deadLetters := map[string][]float64{}
	for _, item := range parsed(target.do("XRANGE", "{s}.dead", "-", "+")) {
		fields := item.([]any)[1].([]any)
		text := func(name string) string { return fields[slices.Index(fields, any(name))+1].(string) }
		if text("dead-group") == group {
			id := text("dead-id")
			deadLetters[id] = append(deadLetters[id], float64(twinArgs{text("dead-deliveries")}.int(0)))
		}
	}
	return deadLetters
}
