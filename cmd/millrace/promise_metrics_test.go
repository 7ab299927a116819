package main

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web"
)

var labelName = regexp.MustCompile(`(\w+)="`)

// metrics returns the /metrics output of a fully populated node, as one string per metric that starts with its name.
func metrics() []string {
	var faults overview.Faults
	fill(reflect.ValueOf(&faults).Elem())
	node := new(stats.Node)
	fill(reflect.ValueOf(node).Elem())
	node.Streams.Shown[0].Topic = nil
	node.Streams.Shown[1].Topic = &stats.Topic{Shards: 1, Found: make([]stats.Shard, 1)}
	all := strings.Split(string(web.Metrics(node, faults)), "# HELP ")[1:]
	node.Archive.Role = "follows" // a standby has metrics that other nodes lack
	for i, metric := range strings.Split(string(web.Metrics(node, faults)), "# HELP ")[1:] {
		if len(metric) > len(all[i]) {
			all[i] = metric
		}
	}
	return all
}

// The documentation mentions only metrics that exist.
func TestPagesNameMetrics(t *testing.T) {
	is := map[string]bool{}
	for _, metric := range metrics() {
		name, _, _ := strings.Cut(metric, " ")
		is[name] = true
	}
	const path = "../../docs/run/monitoring.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range regexp.MustCompile(`\b(?:millrace|redis)_[a-z]\w+`).FindAllString(string(page), -1) {
		if !is[name] && name != "redis_exporter" {
			t.Errorf("%s: no metric %s", path, name)
		}
	}
}

// metricNames lists the metrics of a fully populated node, with their types and labels. Adding a label is also a breaking change,
// because queries that join two metrics no longer match.
func metricNames(t *testing.T) (lines []string) {
	t.Helper()
	for _, metric := range metrics() {
		rows := strings.Split(strings.TrimSpace(metric), "\n")
		kind := rows[1][strings.LastIndexByte(rows[1], ' ')+1:]
		if len(rows) == 2 {
			t.Errorf("a metric has no value though all figures have one: %s", rows[0])
		}
		for _, sample := range rows[2:] {
			line := fmt.Sprintf("metric %s: %s", regexp.MustCompile(`^\w+`).FindString(sample), kind)
			for i, label := range labelName.FindAllStringSubmatch(sample, -1) {
				line += []string{" by ", ", "}[min(i, 1)] + label[1]
			}
			lines = append(lines, line)
		}
	}
	return slices.Compact(lines)
}

// fill sets every number to 1 and gives every list two elements, so that partition 1, which other fields refer to, exists.
func fill(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.CanInt():
		v.SetInt(1)
	case v.CanFloat():
		v.SetFloat(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			fill(v.Index(i))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	}
}
