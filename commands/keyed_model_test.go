package commands_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/streams"
)

// keyedRun is a machine with mostly cold entries, and what its clients have observed.
type keyedRun struct {
	*queueMachine
	t       *rapid.T
	pending map[string][]string // the IDs that each group has yet to acknowledge
}

// keyedEntry is an entry with the fields k, and v or deleted.
type keyedEntry struct{ id, key, field, value string }

var keyedEntryPattern = regexp.MustCompile(`\["(\d+-\d+)", \["k", "(\w+)", "(\w+)", "(\w+)"\]\]`)

func keyedEntriesIn(reply string) (all []keyedEntry) {
	for _, m := range keyedEntryPattern.FindAllStringSubmatch(reply, -1) {
		all = append(all, keyedEntry{m[1], m[2], m[3], m[4]})
	}
	return all
}

func newKeyedRun(t *rapid.T, settings string) *keyedRun {
	r := &keyedRun{queueMachine: &queueMachine{applier: newApplier().packing(1, 2)}, t: t, pending: map[string][]string{}}
	r.packer = commandstest.NewPacker(rapid.Uint64().Draw(t, "packs"))
	r.packer.Shared = true
	r.run("XQ.SET jobs %s", settings)
	r.run("XGROUP CREATE jobs g 0")
	r.run("XGROUP CREATE jobs h 0")
	return r
}

func (r *keyedRun) run(format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	reply := r.do(strings.Fields(line)...)
	r.t.Log(line, "=>", reply)
	if strings.HasPrefix(reply, "-") && !strings.Contains(reply, "TRYAGAIN") {
		r.t.Fatal("the command has failed")
	}
	return reply
}

func (r *keyedRun) pick(from ...string) string { return rapid.SampledFrom(from).Draw(r.t, "choice") }

func (r *keyedRun) read(group string, count int) []keyedEntry {
	all := keyedEntriesIn(r.run("XREADGROUP GROUP %s c COUNT %d STREAMS jobs >", group, count))
	for _, e := range all {
		r.pending[group] = append(r.pending[group], e.id)
	}
	return all
}

func (r *keyedRun) acknowledge(group string, count int) {
	for ; count > 0 && len(r.pending[group]) > 0; count-- {
		i := rapid.IntRange(0, len(r.pending[group])-1).Draw(r.t, "pending")
		r.run("XACK jobs %s %s", group, r.pending[group][i])
		r.pending[group] = slices.Delete(r.pending[group], i, i+1)
	}
}

// drain reads and acknowledges all entries of a group.
func (r *keyedRun) drain(group string, receive func(keyedEntry)) {
	for more := true; more; {
		r.acknowledge(group, len(r.pending[group]))
		all := r.read(group, 100)
		for _, e := range all {
			receive(e)
		}
		more = len(all) > 0
	}
}

func (r *keyedRun) stored() []keyedEntry { return keyedEntriesIn(r.do("XRANGE", "jobs", "-", "+")) }

// remove deletes or trims entries, and returns them.
func (r *keyedRun) remove() (removed []keyedEntry) {
	before := r.stored()
	if len(before) == 0 {
		return nil
	}
	id := rapid.SampledFrom(before).Draw(r.t, "entry").id
	r.run(r.pick("XDEL jobs %s", "XDEL jobs %s", "XTRIM jobs MINID %s", "XTRIM jobs MINID ~ %s", "XTRIM jobs MINID %s ACKED"), id)
	after := r.stored()
	return slices.DeleteFunc(before, func(e keyedEntry) bool { return slices.Contains(after, e) })
}

// repeat runs random actions, together with those that neither test observes.
func (r *keyedRun) repeat(actions map[string]func()) {
	actions["acknowledge"] = func() { r.acknowledge(r.pick("g", "h"), 3) }
	actions["wait"] = func() { r.pass(rapid.Int64Range(0, 1500).Draw(r.t, "ms")) }
	actions["restore"] = func() { r.restore(r.t) }
	names := slices.Sorted(maps.Keys(actions))
	for range 120 {
		actions[r.pick(names...)]()
		if err := r.machine.State().Check(); err != nil {
			r.t.Fatal(err)
		}
	}
}

const longWait = "ACKWAIT 1000000000 "

// The model knows which job is open for each key, and which jobs each group owes.
func TestEachDuplicateIsCoveredByALaterDelivery(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newKeyedRun(t, "UNIQUEBY k")
		open, added := map[string]string{}, map[string]bool{}
		owed, skips := map[string]map[string]bool{"g": {}, "h": {}}, map[string]string{}
		receive := func(group string, e keyedEntry) {
			delete(owed[group], e.id)
			maps.DeleteFunc(open, func(_, id string) bool { return id == e.id })
		}
		add := func() {
			key := r.pick("a", "b", "c")
			id := strings.Trim(r.run("XADD jobs * k %s v 1", key), `"`)
			wanted := skips["g"] != key || skips["h"] != key
			if want := open[key]; added[id] && id != want || !added[id] && want != "" && wanted {
				t.Fatalf("the open job is %q", want)
			}
			for group := range owed {
				owed[group][id] = skips[group] != key
			}
			open[key], added[id] = id, true
		}
		r.repeat(map[string]func(){"add": add, "add more": add, "add again": add,
			"read": func() {
				group := r.pick("g", "h")
				for _, e := range r.read(group, 2) {
					receive(group, e)
				}
			},
			"remove": func() {
				for _, e := range r.remove() {
					receive("g", e)
					receive("h", e)
				}
			},
			"seek": func() {
				group := r.pick("g", "h")
				r.acknowledge(group, len(r.pending[group]))
				r.run("XGROUP SETID jobs %s %s", group, r.pick("0", "$"))
				clear(owed[group])
				clear(open)
			},
			"configure": func() {
				group, skipped := r.pick("g", "h"), r.pick("", "", "c")
				filter := map[string]string{"c": " FILTER k a FILTER k b"}[skipped]
				r.run("XQ.SET jobs GROUP %s %s", group, longWait+r.pick("", "ORDERBY k", "FAIRBY k")+filter)
				if skips[group] != skipped {
					clear(owed[group])
					clear(open)
				}
				skips[group] = skipped
			},
		})
		for _, group := range []string{"g", "h"} {
			r.drain(group, func(e keyedEntry) { receive(group, e) })
			if slices.Contains(slices.Collect(maps.Values(owed[group])), true) {
				t.Fatalf("group %s was not given all of %v", group, owed[group])
			}
		}
		r.pass(2000)
		if n := r.jobs().Index().Stats(r.jobs().Stream).Keys; n != 0 {
			t.Fatalf("the index has %d jobs after all were delivered", n)
		}
	})
}

// feed is the naive model of a compacted stream.
type feed struct {
	*keyedRun
	latest  map[string]keyedEntry
	removed map[string]bool                  // keys whose latest entry a deletion or trim has removed
	readers map[string]map[string]keyedEntry // what each group has rebuilt
	written int
}

func (f *feed) write() {
	f.written++
	e := keyedEntry{key: f.pick("a", "b", "c", "d"), field: f.pick("v", "v", "deleted"), value: fmt.Sprint(f.written)}
	e.id = strings.Trim(f.run("XADD jobs * k %s %s %s", e.key, e.field, e.value), `"`)
	f.latest[e.key] = e
	delete(f.removed, e.key)
}

func (f *feed) checkLatest() {
	for key, e := range f.latest {
		reply := f.do("XQ.LATEST", "jobs", key)
		var want []keyedEntry
		if e.field == "v" && !f.removed[key] {
			want = append(want, e)
		}
		if !slices.Equal(keyedEntriesIn(reply), want) && !strings.Contains(reply, "TRYAGAIN") {
			f.t.Fatalf("XQ.LATEST of %s returns %s, want %v", key, reply, want)
		}
	}
}

// checkReader compares what a group has rebuilt with the last writes.
func (f *feed) checkReader(group string) {
	f.drain(group, func(e keyedEntry) { f.readers[group][e.key] = e })
	for key, want := range f.latest {
		got, seen := f.readers[group][key]
		if got != want && !f.removed[key] && (seen || want.field == "v") {
			f.t.Fatalf("group %s has %v, want %v", group, got, want)
		}
	}
}

func TestReadersRebuildTheLastState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &feed{
			keyedRun: newKeyedRun(t, "COMPACTBY k COMPACTAFTER 500 TOMBSTONE deleted"),
			latest:   map[string]keyedEntry{}, removed: map[string]bool{}, readers: map[string]map[string]keyedEntry{"g": {}, "h": {}},
		}
		f.repeat(map[string]func(){"write": f.write, "write more": f.write, "write again": f.write, "get": f.checkLatest,
			"read": func() {
				group := f.pick("g", "h")
				for _, e := range f.read(group, 5) {
					f.readers[group][e.key] = e
				}
			},
			"catch up": func() { f.checkReader(f.pick("g", "h")) },
			"remove": func() {
				f.pass(0) // an entry that is deleted before it is indexed cannot replace others
				for _, e := range f.remove() {
					f.removed[e.key] = f.removed[e.key] || f.latest[e.key] == e
				}
			},
			"rebuild": func() {
				group := f.pick("g", "h")
				f.acknowledge(group, len(f.pending[group]))
				f.run("XGROUP SETID jobs %s 0", group)
				clear(f.readers[group])
			},
			"configure": func() {
				f.run("XQ.SET jobs GROUP %s %s", f.pick("g", "h"), longWait+f.pick("", "ORDERBY k", "EXCLUSIVE"))
				f.run("XQ.SET jobs COMPACTAFTER %s", f.pick("0", "500", "3000"))
			},
			"reindex": func() {
				if len(f.removed) == 0 {
					f.run("XQ.ALTER jobs %s", f.pick("UNSET COMPACTBY", "UNSET TOMBSTONE"))
					f.run("XQ.SET jobs COMPACTBY k COMPACTAFTER 500 TOMBSTONE deleted")
				}
			},
		})
		f.checkReader("g")
		f.checkReader("h")
		for range 4 {
			f.pass(4000)
		}
		f.checkLatest()
		f.checkCompacted()
	})
}

func (f *feed) checkCompacted() {
	var want []keyedEntry
	for key, e := range f.latest {
		if e.field == "v" && !f.removed[key] {
			want = append(want, e)
		}
	}
	slices.SortFunc(want, func(a, b keyedEntry) int {
		first, _ := streams.ParseID([]byte(a.id), 0)
		second, _ := streams.ParseID([]byte(b.id), 0)
		return first.Compare(second)
	})
	if got := f.stored(); !slices.Equal(got, want) {
		f.t.Fatalf("the stream has %v, want %v", got, want)
	}
}
