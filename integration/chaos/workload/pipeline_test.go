package workload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

func TestCheckOfPipelines(t *testing.T) {
	t.Parallel()
	plain := (*drawing).plainWrite
	twoWrites := []func(*drawing){plain, plain}
	transaction := []func(*drawing){(*drawing).commit}
	readBetween := []func(*drawing){plain, (*drawing).read, plain}
	uncertain, full := Error("UNCERTAIN no leader"), Error("MISCONF the disk is full")
	for _, row := range []struct {
		name    string
		units   []func(*drawing)
		replies []any
		journal []int // the indexes of the writes that have run, in order
		want    string
	}{
		{"correct", twoWrites, []any{"1-0", "2-0"}, []int{0, 1}, "<nil>"},
		{"lost", twoWrites, []any{"1-0", "2-0"}, []int{0}, "is lost"},
		{"rejected", twoWrites, []any{"1-0", full}, []int{0, 1}, "a rejected command ran"},
		{"uncertain", twoWrites, []any{uncertain}, []int{1}, "<nil>"},
		{"reordered", twoWrites, []any{uncertain, "1-0"}, []int{1, 0}, "reordered"},
		{"other database", twoWrites, []any{"1-0", nil}, []int{0}, "no SELECT has run"},
		{"committed", transaction, []any{"OK", "QUEUED", "QUEUED", []any{"1-0", "2-0"}}, []int{1, 2}, "<nil>"},
		{"split", transaction, []any{"OK", "QUEUED", "QUEUED", uncertain}, []int{1}, "was split"},
		{"rejected EXEC", transaction, []any{"OK", "QUEUED", "QUEUED", full}, []int{1, 2}, "a rejected command ran"},
		{"read in order", readBetween, []any{"1-0", "#p:0", "2-0"}, []int{0, 2}, "<nil>"},
		{"early read", readBetween, []any{"1-0", nil, "2-0"}, []int{0, 2}, "ran too early"},
		{"late read", readBetween, []any{"1-0", "#p:2", "2-0"}, []int{0, 2}, "ran before"},
	} {
		d := &drawing{pipeline: &pipeline{name: "p"}, journal: &journal{key: "j"}}
		for _, unit := range row.units {
			unit(d)
		}
		d.record(row.replies)
		ids := stored{}
		for i, index := range row.journal {
			ids[fmt.Sprint("#p:", index)] = history.ID{Ms: uint64(i + 1)}
		}
		if err := d.check(ids); !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s: got %v, want %q", row.name, err, row.want)
		}
	}
}
