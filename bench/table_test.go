//go:build linux

package main

import (
	"strings"
	"testing"
)

func TestTableOmitsWhatWasNotMeasured(t *testing.T) {
	metrics := []metric{{unit: "units/s", goal: 0.9}, {name: "log", unit: "syncs"}}
	var got strings.Builder
	printTables(&got, []*result{{
		testCase: &testCase{name: "alone", table: "Heading", metrics: metrics[:1]},
		values:   map[kind][][]float64{millrace: {{300}}},
	}, {
		testCase: &testCase{name: "in no table", metrics: metrics},
	}, {
		testCase: &testCase{name: "compared", table: "Heading", metrics: metrics, peers: []kind{redis, valkey}},
		values:   map[kind][][]float64{millrace: {{100}, {2}}, redis: {{200}, nil}},
	}})
	want := `
Heading

| case | units/s | log, syncs |
|---|---|---|
| alone | 300 |  |
| compared | 100, redis 200, ratio 0.50: MISSED | 2.00 |
`
	if got.String() != want {
		t.Errorf("got %s\nwant %s", &got, want)
	}
}
