package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// keyedStream drives a stream or topic with two groups. It uses only the nodes of its jobQueue.
type keyedStream struct {
	*jobQueue
	pending map[string][]string // by group
	receive func(group string, entry map[string]any)
}

var keyedGroups = []string{"g", "h"}

func simulateKeyed(t *testing.T, run func(s *keyedStream)) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		for _, kind := range []string{"stream", "topic"} {
			t.Run(kind, func(t *testing.T) {
				simulateWith(t, seed, func(w *world) []string {
					defer w.end()
					q := &jobQueue{w: w, topic: kind == "topic", cluster: seed%2 == 0}
					return q.catch(func() {
						q.start(4)
						q.do("XGROUP CREATE jobs h 0")
						run(&keyedStream{jobQueue: q, pending: map[string][]string{}})
					})
				})
			})
		}
	})
}

// repeat runs random actions on mostly cold entries, with restarts or failovers, and a split.
func (s *keyedStream) repeat(actions ...func()) {
	actions = append(actions, s.consume, s.consume, s.acknowledgeSome, s.acknowledgeSome, s.pass)
	samples := new(workload.Coldness)
	for step := range *jobSteps {
		oneOf(s.jobQueue, actions...)()
		if step%(*jobSteps/3) == *jobSteps/6 {
			s.restart()
		}
		if step == *jobSteps*2/3 && s.cluster {
			s.split()
		}
		if step%5 == 0 {
			s.query("DEBUG PACK ALL")
			samples.Add(s.query("MILLRACE STREAMS"))
		}
	}
	s.require(samples.Check() == nil, "only %v", samples)
}

func (s *keyedStream) pick(from ...string) string { return oneOf(s.jobQueue, from...) }

func (s *keyedStream) pass() {
	s.sleep(oneOf[time.Duration](s.jobQueue, 10, 300, 1200) * time.Millisecond)
}

func (s *keyedStream) consume() { s.readAs(s.pick(keyedGroups...), 3) }

// entryOf returns the fields of an entry, with its ID as one more.
func entryOf(raw any) map[string]any {
	entry := fieldsOf(listOf(raw)[1])
	entry["id"] = idOf(raw)
	return entry
}

func (s *keyedStream) readAs(group string, count int) (n int) {
	for _, raw := range entriesOfRead(s.do("XREADGROUP GROUP %s c COUNT %d STREAMS jobs >", group, count)) {
		s.pending[group] = append(s.pending[group], idOf(raw))
		s.receive(group, entryOf(raw))
		n++
	}
	return n
}

func (s *keyedStream) acknowledgeSome() {
	group := s.pick(keyedGroups...)
	s.w.rng.Shuffle(len(s.pending[group]), func(i, j int) {
		s.pending[group][i], s.pending[group][j] = s.pending[group][j], s.pending[group][i]
	})
	s.acknowledgeUntil(group, len(s.pending[group])/3)
}

// acknowledgeUntil leaves so many entries pending.
func (s *keyedStream) acknowledgeUntil(group string, left int) {
	if ids := s.pending[group][left:]; len(ids) > 0 {
		s.do("XACK jobs %s %s", group, strings.Join(ids, " "))
	}
	s.pending[group] = s.pending[group][:left]
}

func (s *keyedStream) catchUp(group string) {
	for more := true; more; more = s.readAs(group, 100) > 0 {
		s.acknowledgeUntil(group, 0)
	}
}

func (s *keyedStream) moveGroup(to string) (group string) {
	group = s.pick(keyedGroups...)
	s.acknowledgeUntil(group, 0)
	s.do("XGROUP SETID jobs %s %s", group, to)
	return group
}

// setRules gives a group an order by key, none, or one of some other rules.
func (s *keyedStream) setRules(others ...string) {
	s.do("XQ.SET jobs GROUP %s ACKWAIT 100000000 %s", s.pick(keyedGroups...), s.pick(append(others, "", "ORDERBY k", "ORDERBY k BATCH 3")...))
}

func (s *keyedStream) storedIDs() (ids []string) {
	for _, raw := range listOf(s.query("XRANGE jobs - +")) {
		ids = append(ids, idOf(raw))
	}
	return ids
}

// remove deletes or trims entries. It returns a test for their IDs.
func (s *keyedStream) remove() (removes func(id string) bool) {
	ids := s.storedIDs()
	if len(ids) == 0 || s.w.rng.IntN(3) > 0 {
		return func(string) bool { return false }
	}
	if at := s.pick(ids...); s.w.rng.IntN(3) > 0 {
		s.do("XDEL jobs %s", at)
		return func(id string) bool { return id == at }
	}
	first := ids[len(ids)/4]
	s.do("XTRIM jobs MINID %s", first)
	return func(id string) bool { return jobID(id).Less(jobID(first)) }
}

func TestKeyedJobsRunAfterEachRequest(t *testing.T) {
	simulateKeyed(t, func(s *keyedStream) {
		s.do("XQ.SET jobs UNIQUEBY k")
		added, duplicates := map[string]bool{}, 0
		owed := map[string]map[string]bool{"g": {}, "h": {}}
		s.receive = func(group string, entry map[string]any) { delete(owed[group], entry["id"].(string)) }
		request := func() {
			id := s.do("XADD jobs * k %s", s.pick("a", "b", "c", "d", "e")).(string)
			if added[id] {
				duplicates++
			}
			added[id], owed["g"][id], owed["h"][id] = true, true, true
		}
		remove := func() {
			removes := s.remove()
			for _, ids := range owed {
				maps.DeleteFunc(ids, func(id string, _ bool) bool { return removes(id) })
			}
		}
		setRules := func() { s.setRules("FAIRBY k") }
		operate := func() {
			oneOf(s.jobQueue, setRules, setRules,
				func() { clear(owed[s.moveGroup(s.pick("0", "$"))]) },
				func() {
					s.do("XQ.SET jobs %s", s.pick("", "MAXLEN 0 ACKED", "MAXAGE 500 ACKED", "MAXLEN 1", "MAXAGE 500"))
				},
				func() {
					s.do("XQ.ALTER jobs ACKED UNSET UNIQUEBY") // or the plain groups would hold nothing
					request()
					s.do("XQ.ALTER jobs UNIQUEBY k")
				})()
		}
		s.repeat(request, request, request, request, request, remove, operate)
		for _, group := range keyedGroups {
			s.catchUp(group)
			s.require(len(owed[group]) == 0, "job %v was requested, but group %s was not given it afterwards", slices.Collect(maps.Keys(owed[group])), group)
		}
		s.sleep(2 * time.Second)
		info := fieldsOf(s.do("XQ.INFO jobs"))
		s.require(duplicates > 0 && info["keys"] == int64(0), "%d duplicates in all, and %v jobs are still open", duplicates, info["keys"])
	})
}

// changeFeed is what the producer and the readers of a compacted stream know.
type changeFeed struct {
	*keyedStream
	latest  map[any]map[string]any // the last entry for each key
	removed map[any]bool           // keys whose latest entry a deletion or a trim has removed
	rebuilt map[string]map[any]any // the value for each key, by group
}

const feedSettings = "XQ.SET jobs COMPACTBY k COMPACTAFTER 500 TOMBSTONE deleted"

func TestKeyedReadersRebuildTheLastState(t *testing.T) {
	simulateKeyed(t, func(s *keyedStream) {
		f := &changeFeed{keyedStream: s, latest: map[any]map[string]any{}, removed: map[any]bool{}, rebuilt: map[string]map[any]any{"g": {}, "h": {}}}
		s.receive = func(group string, entry map[string]any) { f.rebuilt[group][entry["k"]] = entry["v"] }
		for range 20 {
			f.write()
		}
		s.query("DEBUG PACK ALL")
		s.do(feedSettings)
		s.repeat(f.write, f.write, f.write, f.write, f.checkLatest, f.removeEntries, f.operate)
		for _, group := range keyedGroups {
			f.checkReader(group)
		}
		s.sleep(10 * time.Second)
		f.checkLatest()
		var want []string
		for key, entry := range f.latest {
			if entry["v"] != nil && !f.removed[key] {
				want = append(want, entry["id"].(string))
			}
		}
		got := slices.Sorted(slices.Values(s.storedIDs()))
		s.require(slices.Equal(got, slices.Sorted(slices.Values(want))), "the stream has %v, want %v", got, want)
	})
}

func (f *changeFeed) write() {
	key, field, value := fmt.Sprint("key", f.w.rng.IntN(12)), f.pick("v", "v", "v", "deleted"), fmt.Sprint(len(f.log))
	f.latest[key] = map[string]any{"id": f.do("XADD jobs * k %s %s %s", key, field, value), "k": key, field: value}
	delete(f.removed, key)
}

// checkLatest also waits for the index.
func (f *changeFeed) checkLatest() {
	line := "XQ.LATEST jobs"
	for i := range 12 {
		line += fmt.Sprint(" key", i)
	}
	reply, err := f.try(line)
	for tries := 0; err != nil; tries++ {
		f.require(tries < 100 && strings.Contains(err.Error(), "TRYAGAIN"), "the last command failed")
		f.sleep(10 * time.Millisecond)
		reply, err = f.try(line)
	}
	for i, raw := range listOf(reply) {
		key := fmt.Sprint("key", i)
		if want := f.latest[key]; want["v"] == nil || f.removed[key] {
			f.require(raw == nil, "%s has the latest entry %v, want none", key, raw)
		} else {
			f.require(raw != nil && maps.Equal(entryOf(raw), want), "%s has the latest entry %v, want %v", key, raw, want)
		}
	}
}

func (f *changeFeed) checkReader(group string) {
	f.catchUp(group)
	for key, want := range f.latest {
		f.require(f.removed[key] || f.rebuilt[group][key] == want["v"], "group %s has rebuilt %v for %v", group, f.rebuilt[group][key], want)
	}
}

func (f *changeFeed) removeEntries() {
	f.checkLatest() // an entry that is deleted before it is indexed cannot replace others
	removes := f.remove()
	for key, entry := range f.latest {
		f.removed[key] = f.removed[key] || removes(entry["id"].(string))
	}
}

func (f *changeFeed) operate() {
	oneOf(f.jobQueue, func() { f.setRules() },
		func() { clear(f.rebuilt[f.moveGroup("0")]) },
		func() { f.checkReader(f.pick(keyedGroups...)) },
		func() { f.checkReader(f.pick(keyedGroups...)) },
		func() { f.do("XQ.SET jobs COMPACTAFTER %s", f.pick("0", "500", "2000")) },
		f.reindex)()
}

func (f *changeFeed) reindex() {
	option := "TOMBSTONE"
	if !slices.Contains(slices.Collect(maps.Values(f.removed)), true) { // a new index would find older entries
		option = f.pick("TOMBSTONE", "COMPACTBY")
	}
	f.do("XQ.ALTER jobs UNSET %s", option)
	f.write()
	f.do(feedSettings)
}
