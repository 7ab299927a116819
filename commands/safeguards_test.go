package commands_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
)

func TestOmittedSafeguardsStay(t *testing.T) {
	const group = "XQ.SET jobs GROUP g "
	for _, row := range []struct{ before, change, want, earlier string }{
		{"XQ.SET jobs MAXLEN 10 ACKED", "XQ.SET jobs MAXLEN 100", `["MAXLEN", "100", "ACKED"]`, `["MAXLEN", "100"]`},
		{"XQ.SET jobs MAXLEN 10 ACKED", "XQ.SET jobs REFUSE 5", `["ACKED", "REFUSE", "5"]`, `["REFUSE", "5"]`},
		{"XQ.SET jobs MAXLEN 10 ACKED UNIQUEBY k", "XQ.SET jobs", `["UNIQUEBY", "k"]`, ""},
		{"XQ.SET jobs MAXLEN 10 ACKED", "XQ.SET jobs PERSHARD", `"settings", []`, ""},
		{"XQ.SET jobs MAXLEN 10 ACKED", "XQ.ALTER jobs UNSET ACKED", `["MAXLEN", "10"]`, ""},
		{group + "ACKWAIT 500 ORDERBY k BATCH 5", group + "ACKWAIT 600", `["ACKWAIT", "600", "ORDERBY", "k"]`, `["ACKWAIT", "600"]`},
		{group + "ACKWAIT 500 ORDERBY k EXCLUSIVE", group + "ACKWAIT 600 ORDERBY j", `"ORDERBY", "j", "EXCLUSIVE"]`, `"ORDERBY", "j"]`},
		{group + "ACKWAIT 500 ORDERBY k EXCLUSIVE", group + "ACKWAIT 600 FAIRBY k", `["ACKWAIT", "600", "FAIRBY", "k"]`, ""},
		{group + "ACKWAIT 500 EXCLUSIVE", group + "ACKWAIT 600 PRIORITYBY k", `["ACKWAIT", "600", "PRIORITYBY", "k"]`, ""},
		{group + "ACKWAIT 500 ORDERBY k EXCLUSIVE", group + "FILTER k a", `["FILTER", "k", "a"]`, ""},
		{group + "ACKWAIT 500 FILTER k a", group + "ACKWAIT 600", `["ACKWAIT", "600"]`, ""},
		{group + "ACKWAIT 500 ORDERBY k EXCLUSIVE", "XQ.ALTER jobs GROUP g UNSET ORDERBY", `["ACKWAIT", "500", "EXCLUSIVE"]`, ""},
	} {
		queueWith(t, feature.KeptSafeguards, "", "").expect(t, row.before+"\n"+row.change+"\nXQ.INFO jobs => "+row.want)
		if row.earlier != "" {
			queueWith(t, feature.KeptSafeguards-1, "", "").expect(t, row.before+"\n"+row.change+"\nXQ.INFO jobs => "+row.earlier)
		}
	}
}

func TestOnlyATrueValueMarksATombstone(t *testing.T) {
	for value, deletes := range map[string]bool{
		"": false, "0": false, "false": false, "False": false, "null": false, "NULL": false, "f": false, "No": false, "0.0": false, " false": false,
		"t": true, "1": true, "true": true, "2027-01-05": true,
	} {
		for _, indexedLater := range []bool{false, true} {
			m := queueWith(t, feature.FalseAndNull, "", "")
			m.expect(t, "XGROUP DESTROY jobs g")
			if !indexedLater {
				m.expect(t, "XQ.SET jobs COMPACTBY k COMPACTAFTER 0 TOMBSTONE deleted")
			}
			m.do("XADD", "jobs", "1", "k", "a", "deleted", value)
			m.expect(t, "XQ.SET jobs COMPACTBY k COMPACTAFTER 0 TOMBSTONE deleted\n~\n~\n~")
			if gone := m.jobs().Len() == 0; gone != deletes {
				t.Errorf("value %q, indexed later %t: the key is deleted: %t", value, indexedLater, gone)
			}
		}
	}
}

func TestEmptyAndNullValuesAreNoKeys(t *testing.T) {
	for _, settings := range []string{"UNIQUEBY k", "COMPACTBY k COMPACTAFTER 0"} {
		for value, want := range map[string]string{"": "3", "null": "3", "Null": "1", "0": "1", "false": "1"} {
			m := queueWith(t, feature.FalseAndNull, "", "")
			m.expect(t, "XGROUP DESTROY jobs g\nXQ.SET jobs "+settings)
			for range 3 {
				m.do("XADD", "jobs", "*", "k", value)
			}
			m.expect(t, "~\n~\nXLEN jobs => "+want)
		}
	}
}

func TestIndexedEntriesKeepTheirMeaning(t *testing.T) {
	m := queueWith(t, feature.FalseAndNull-1, "", "")
	m.expect(t, `XQ.SET jobs COMPACTBY k TOMBSTONE deleted
		XADD jobs 1 k a deleted false
		XADD jobs 2 k null
		XQ.LATEST jobs a null => [nil, ["2-0"`)
	m.setLevel(feature.FalseAndNull)
	m.expectChecked(t, `XADD jobs 3 k b deleted false
		XADD jobs 4 k null
		XQ.LATEST jobs a b null => [nil, ["3-0", ["k", "b", "deleted", "false"]], nil]
		XQ.INFO jobs => "keys", 2, "tombstones", 1, "replaced", 0`)
}

func TestQueueOnACompactedStreamIsOrderedByItsKey(t *testing.T) {
	const compact, group = "XQ.SET jobs COMPACTBY k\n", "XQ.SET jobs GROUP g ACKWAIT 500 "
	const rejected = " => -ERR a work queue on a compacted stream is ordered by its COMPACTBY field 'k'"
	for name, row := range map[string]struct{ lines, want string }{
		"no order":               {compact + group, `["ACKWAIT", "500", "ORDERBY", "k"]`},
		"the libraries' default": {compact + group + "ORDERBY key BATCH 2", `"ORDERBY", "k", "BATCH", "2"]`},
		"compacted later":        {group + "ORDERBY key EXCLUSIVE\n" + compact, `"ORDERBY", "k", "EXCLUSIVE"]`},
		"another field later":    {compact + group + "\nXQ.ALTER jobs COMPACTBY j", `"ORDERBY", "j"]`},
		"order unset":            {compact + "XQ.ALTER jobs GROUP g UNSET ORDERBY", `"ORDERBY", "k"]`},
		"one consumer in order":  {group + "EXCLUSIVE\n" + compact, `["ACKWAIT", "500", "EXCLUSIVE"]`},
		"no longer a queue":      {compact + "XQ.ALTER jobs GROUP g UNSET ACKWAIT", `"consumers", 0, "settings", []`},
		"another order":          {compact + group + "ORDERBY j" + rejected + "\n" + group + "FAIRBY k" + rejected, `"ORDERBY", "k"]`},
		"a stored order":         {group + "PRIORITYBY p\n" + compact + group + "PRIORITYBY p\n" + group + "PRIORITYBY q" + rejected, `"PRIORITYBY", "p"]`},
	} {
		t.Run(name, func(t *testing.T) {
			m := queueWith(t, feature.OrderedByKey, "", "")
			m.expectChecked(t, row.lines)
			m.expect(t, "XQ.INFO jobs => "+row.want)
		})
	}
}

func TestStoredQueueIsOrderedOnceTheLevelRises(t *testing.T) {
	m := queueWith(t, feature.OrderedByKey-1, "BACKOFF 5000 5000", "a")
	m.expect(t, `XQ.SET jobs COMPACTBY k TOMBSTONE deleted
		R c
		XQ.NACK jobs g c FAIL IDS 1 1
		XADD jobs 2 k a deleted 1
		~
		~
		XQ.INFO jobs => "5000", "5000"]`)
	m.setLevel(feature.OrderedByKey)
	m.expect(t, `PASS 0
		XQ.INFO jobs => "ORDERBY", "k"]
		ALL c => ()
		PASS 9000
		ALL c => (1-0)
		XACK jobs g 1
		ALL c => (2-0)`)
}
