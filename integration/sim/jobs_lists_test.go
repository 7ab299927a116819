package sim

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// checkLists compares the lists and counts of XQ.JOBS with XQ.JOB.
func (q *jobQueue) checkLists() {
	if !q.records || !q.rules.queue {
		return
	}
	before := q.statuses()
	counts, lists := fieldsOf(q.query("XQ.JOBS jobs g")), map[string][]map[string]any{}
	for state := range strings.FieldsSeq("waiting running retrying parked done dead cancelled") {
		lists[state] = q.list(state)
	}
	if !reflect.DeepEqual(before, q.statuses()) || q.elected.Load() { // in a cluster, commands take time
		return
	}
	for state, list := range lists {
		want := maps.Clone(before)
		maps.DeleteFunc(want, func(_ string, j map[string]any) bool { return j["state"] != state })
		for _, j := range list {
			id := j["id"].(string)
			q.require(reflect.DeepEqual(j, want[id]), "%v is listed as %s, but XQ.JOB returns %v", j, state, before[id])
			delete(want, id)
		}
		q.require(len(want) == 0, "the list of %s lacks %v", state, want)
		if counts[state] == nil { // the queue has no history
			q.require(slices.Contains([]string{"done", "dead", "cancelled"}, state), "the counts are %v", counts)
			continue
		}
		excess := counts[state].(int64) - int64(len(list))
		filters := state == "waiting" && slices.ContainsFunc(q.jobs, q.rules.skips)
		q.require(excess == 0 || excess > 0 && filters, "%d jobs are %s, but the counts are %v", len(list), state, counts)
		q.require(slices.IsSortedFunc(list, func(a, b map[string]any) int { return int(finishedAt(b) - finishedAt(a)) }), "%v is not newest first", list)
	}
}

func finishedAt(j map[string]any) int64 {
	at, _ := j["finished"].(int64)
	return at
}

func (q *jobQueue) statuses() map[string]map[string]any {
	all := map[string]map[string]any{}
	for _, j := range q.jobs {
		all[j.id.String()] = fieldsOf(q.query("XQ.JOB jobs g " + j.id.String()))
	}
	return all
}

// list returns the jobs in a state, with the fields of XQ.JOB.
func (q *jobQueue) list(state string) (all []map[string]any) {
	for cursor := any("0"); ; {
		page := listOf(q.query(fmt.Sprintf("XQ.JOBS jobs g %s COUNT 3 CURSOR %v", state, cursor)))
		for _, row := range listOf(page[1]) {
			j := fieldsOf(row)
			delete(j, "cursor")
			all = append(all, j)
		}
		if cursor = page[0]; cursor == "0" {
			return all
		}
	}
}
